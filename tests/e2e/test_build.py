"""From a directory to a pod, in an offline lab: `steer build` and `steer operator`."""

import os
import re
import secrets
import shlex
import signal
import subprocess
import zipfile
from contextlib import ExitStack, contextmanager

import pytest
from steer.images.directory import list_files

from host.runtime import containerd, images
from tests.e2e.cluster import REPOSITORY, STEER, world
from tests.support.cli.cluster import INTERRUPTIBLE
from tests.support.docker import Docker
from tests.support.eventually import eventually_sync
from tests.support.steer_command import Done

pytestmark = [pytest.mark.root, pytest.mark.e2e]

BASE = ("--base", images.BUSYBOX)
SERVE = ("--port", "8080", "--", "sh", "-c", "cat index.html; exec httpd -f -p 8080")


class Project:
    """An empty directory and a namespace."""

    def __init__(self, lab, top):
        self.lab = lab
        self.name = f"p{secrets.token_hex(3)}"
        self.directory = top / self.name
        self.directory.mkdir()
        self.environment = {**lab.environment, "XDG_CACHE_HOME": str(lab.folder / "cache")}
        self.prefix = ()
        lab.steer("create", "namespace", self.name)

    def write(self, name, text):
        (self.directory / name).parent.mkdir(parents=True, exist_ok=True)
        (self.directory / name).write_text(text)

    def run(self, *words):
        command = [*self.prefix, STEER, "-n", self.name, *words]
        done = subprocess.run(command, cwd=self.directory, env=self.environment, capture_output=True, text=True)
        return Done(done.returncode, done.stdout, done.stderr)

    def succeed(self, *words):
        done = self.run(*words)
        assert done.code == 0, done.out + done.err
        return done.out

    def steer(self, *words):
        return self.lab.steer("-n", self.name, *words)

    def page(self, path=""):
        address = self.lab.json("service", self.name, "-n", self.name)["spec"]["clusterIP"]
        fetch = ("timeout", "3", "busybox", "wget", "-Y", "off", "-qO-", f"http://{address}:8080/{path}")
        return self.lab.inside(self.lab.lab.nodes[0], *fetch).out

    def images_on(self, node):
        return [each for each in ctr(node, "images", "list", "-q").split() if f"/{self.name}:" in each]

    @contextmanager
    def watching(self, *words):
        """Yield a function that waits for a text in the output."""
        log = self.directory.with_suffix(".log")
        command = [*INTERRUPTIBLE, STEER, "-n", self.name, *words]

        def wait_for(text, count=1):
            eventually_sync(lambda: log.read_text().count(text) >= count or process.poll() is not None, 120)
            assert process.poll() is None

        with log.open("w") as output:
            process = subprocess.Popen(command, cwd=self.directory, env=self.environment, stdout=output, stderr=output)
        try:
            yield wait_for
        finally:
            process.send_signal(signal.SIGINT)
            process.wait()
            print(log.read_text())


def ctr(node, *words):
    command = ["ctr", "--address", node.containerd_socket, "--namespace", "k8s.io", *words]
    return subprocess.run(command, capture_output=True, text=True, check=True).stdout


@pytest.fixture
def project(started, tmp_path):
    made = Project(started[0], tmp_path)
    yield made
    made.lab.steer("delete", "namespace", made.name)


@pytest.fixture
def operator_project(project):
    project.steer("label", "namespace", project.name, "pod-security.kubernetes.io/enforce=restricted")
    yield project
    project.steer("operator", "delete", "greeting-operator")
    project.steer("delete", "crd", "greetings.example.com")


def test_the_three_commands_of_the_manual_run_an_operator(operator_project):
    commands = re.findall(r"^\$ steer (.*)", (REPOSITORY / "docs/operators.md").read_text(), re.M)
    for line in commands[:3]:
        operator_project.succeed(*shlex.split(line))
    eventually_sync(lambda: "Hello, Ada!" in operator_project.steer("get", "greetings"), 60)
    assert "missing permission" not in operator_project.steer("why", "deploy/greeting-operator")


@pytest.mark.long
def test_an_operator_with_a_requirement_gets_the_permission_that_why_names(operator_project):
    project = operator_project
    project.succeed("operator", "init")
    with zipfile.ZipFile(project.directory / "words-1-py3-none-any.whl", "w") as wheel:
        wheel.writestr("words.py", "")
        wheel.writestr("words-1.dist-info/METADATA", "Metadata-Version: 2.1\nName: words\nVersion: 1\n")
        wheel.writestr("words-1.dist-info/WHEEL", "Wheel-Version: 1.0\nRoot-Is-Purelib: true\nTag: py3-none-any\n")
        wheel.writestr("words-1.dist-info/RECORD", "")
    project.write("requirements.txt", "--no-index\n./words-1-py3-none-any.whl\n")
    program = "import words\n" + (project.directory / "controller.py").read_text()
    program = program.replace("obj.status.text =", "await manager.api.secrets.list(); obj.status.text =")
    project.write("controller.py", program)
    with project.watching("operator", "deploy", "--watch", "--", "--salutation", "Hi") as wait_for:
        wait_for("is ready")
        project.succeed("apply", "-f", "example.yaml")
        advice = eventually_sync(
            lambda: re.search(r"manager.allow\(.*\)", project.steer("why", "deploy/greeting-operator")), 60
        )
        project.write("controller.py", program.replace("    @manager", f"    {advice[0]}\n    @manager"))
        wait_for("is ready", 2)
    eventually_sync(lambda: "Hi, Ada!" in project.steer("get", "greetings"), 60)


def test_a_watch_serves_each_change_with_logs_and_survives_a_failed_build(project):
    project.write("index.html", "first\n")
    project.write("secret", "hidden")
    with project.watching("build", *BASE, "--watch", *SERVE) as wait_for:
        wait_for("] first\n")
        eventually_sync(lambda: project.page("secret") == "hidden", 60)
        project.write(".dockerignore", "[")
        wait_for("[ is not closed")
        project.write(".dockerignore", "secret")
        project.write("index.html", "second\n")
        wait_for("] second\n")
        eventually_sync(lambda: project.page() == "second\n" and not project.page("secret"), 60)
    assert all(len(project.images_on(node)) >= 2 for node in project.lab.lab.nodes)


def test_the_files_of_a_person_do_not_get_into_an_image(project):
    for name in ("ann.config", "ann.kubeconfig"):
        project.write(name, "token: secret")
    done = project.run("build", *BASE)
    assert done.code == 1 and "token of a person" in done.err


@pytest.mark.long
def test_a_watch_removes_its_older_images(project):
    project.write("index.html", "0\n")
    with project.watching("build", *BASE, "--watch", *SERVE) as wait_for:
        for number in range(1, 6):
            wait_for("is ready", number)
            eventually_sync(lambda: len(project.lab.items("pods", "-n", project.name)) == 1, 60)
            project.write("index.html", f"{number}\n")
        wait_for("is ready", 6)
        eventually_sync(lambda: all(len(project.images_on(node)) == 4 for node in project.lab.lab.nodes), 60)


@pytest.mark.long
def test_a_program_that_crashes_fails_the_command_with_its_output(project):
    project.write("run", "echo no database; exit 3")
    done = project.run("build", *BASE, "--deploy", "--", "sh", "run")
    assert done.code == 1
    assert "exited with code 3" in done.err
    assert "  no database" in done.err


@pytest.mark.long
def test_a_tag_moves_while_a_pod_uses_it_and_a_base_of_one_node_reaches_all(project, tmp_path):
    first, *_, last = project.lab.lab.nodes
    base = f"localhost/base-{project.name}:1"
    files = {"bin/busybox": images.File(images.busybox_program().read_bytes(), 0o755), project.name: images.Folder()}
    (tmp_path / "base.tar").write_bytes(images.layout(base, [images.layer(files)], images.ImageConfig()))
    ctr(last, "images", "import", tmp_path / "base.tar")
    name = f"localhost/{project.name}:1"
    placed = f'{{"spec": {{"nodeName": "{first.name}", "terminationGracePeriodSeconds": 0}}}}'
    for text in ("old", "new"):
        project.write("text", text)
        words = ("build", str(project.directory), "-t", name, "--base", base, "--", "busybox", "sleep", "inf")
        assert project.steer(*words) == f"{name}\n"
        project.steer("run", text, "--image", name, "--overrides", placed)
        project.steer("wait", f"pod/{text}", "--for=condition=Ready", "--timeout=60s")
        assert project.steer("exec", text, "--", "busybox", "cat", "text") == text


@pytest.mark.long
def test_a_node_that_is_down_fails_the_command_and_the_others_get_the_image(tmp_path):
    with world(2) as lab:
        lab.up("--nodes", "2")
        project = Project(lab, tmp_path)
        project.write("file", "")
        (tmp_path / "image.tar").write_bytes(images.busybox(name=f"localhost/{project.name}:1"))
        lab.steer("node", "stop", "n2", "--name", lab.name)
        for words in (("build", *BASE), ("image", "load", str(tmp_path / "image.tar"))):
            done = project.run(*words)
            assert done.code == 1
            assert "1 of 2 nodes did not get the image:\n  n2: " in done.err
            assert done.out.strip() in project.images_on(lab.lab.nodes[0])

        deploy = ("build", *BASE, "--deploy", "--", "sleep", "inf")
        eventually_sync(lambda: "NotReady" in lab.steer("get", "nodes"), 120, poll_s=0.5)
        done = project.run(*deploy)
        assert (done.code, "is ready" in done.err) == (1, True), done.err
        lab.steer("node", "start", "n2", "--name", lab.name)
        lab.steer("cordon", "n1")
        project.steer("scale", f"deploy/{project.name}", "--replicas=2")
        eventually_sync(lambda: "repeat steer build" in project.steer("why", f"deploy/{project.name}"), 120, poll_s=0.5)
        project.succeed(*deploy)


@pytest.fixture(params=["buildah", "podman", "docker"])
def builder(request, project, tmp_path):
    """A builder with a storage of its own, in a network without a way out. The apiserver has a unix socket."""
    project.prefix = ("unshare", "--net", "--mount")
    with ExitStack() as stack:
        top = project.lab.folder / request.param
        top.mkdir()
        if request.param == "docker":
            docker = Docker(top, (), "")
            stack.enter_context(docker.running(*project.prefix, flags=["--bridge=none", "--iptables=false"]))
            project.environment |= {key: value for key, value in docker.environment.items() if "DOCKER" in key}
        else:
            (top / "storage.conf").write_text(f'[storage]\ndriver="vfs"\ngraphroot="{top}/data"\nrunroot="{top}/run"\n')
            project.environment |= {"CONTAINERS_STORAGE_CONF": str(top / "storage.conf")}
        yield request.param


IGNORED = ("*.md", "!README.md", "/docs", "!docs/**/keep*", "**/*.log", "tmp?/", "#a", " spaced ", "[^a]b", "cache/**")
FILES = (
    *("a.md", "README.md", "sub/b.md", "docs/a", "docs/keep1", "sub/docs/a", "x.log", "sub/deep/y.log", "tmp1/a"),
    *("tmp12/a", "#a", "spaced", "ab", "bb", "cache/a/b"),
)


@pytest.mark.long
def test_a_dockerfile_builds_on_a_built_in_image_and_ignores_the_same_files(project, builder):
    for name in FILES:
        project.write(name, "")
    project.write(".dockerignore", "\n".join(IGNORED))
    steps = f"FROM {images.BUSYBOX}\nCOPY . /src\nRUN cd /src && find . -type f >/index.html\n"
    project.write("Dockerfile", f'{steps}CMD ["httpd", "-f", "-p", "8080"]\n')
    words = ("build", "--builder", builder, "--builder-flag=--network=host", "--deploy", "--port", "8080")
    if builder != "docker":
        # As for nodes: crun refuses a machine with both versions of cgroups.
        words += (f"--builder-flag=--runtime={containerd.oci_runtime(has_own_cgroup_mounts=False)}",)
    project.succeed(*words)
    copied = {os.path.normpath(each) for each in eventually_sync(project.page, 60).split()}
    assert copied == {name for name, path in list_files(project.directory).items() if path.is_file()}
    project.write("Dockerfile", f"{steps}RUN exit 7\n")
    done = project.run(*words)
    assert (done.code, done.out) == (1, "")
    assert f"error: {builder} build failed" in done.err
