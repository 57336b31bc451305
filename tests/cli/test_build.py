"""The parts of `steer build` that need no node. tests/e2e/test_build.py runs the images."""

import os
import re
import tarfile
import tomllib

import pytest
from steer.errors import CommandError
from steer.images import archives, directory, python_base, rollout
from steer.images.image import ImageName
from steer.images.node_images import NodeImages
from steersman.core.v1 import Node

from tests.docs.programs import REPOSITORY


def write(top, *names):
    for name in names:
        (top / name).parent.mkdir(parents=True, exist_ok=True)
        (top / name).write_text("text")


@pytest.mark.parametrize(
    ("patterns", "ignored", "kept"),
    [
        ("*.md", "a.md", "sub/a.md"),
        ("**/*.md", "a.md sub/deep/a.md", "a.txt"),
        ("**.md", "a.md sub/a.md", "amd"),
        ("/docs/ ./tmp", "docs/a/b tmp", "sub/docs/a"),
        ("* !src src/*.o", "a src/a.o", "src/a.c"),
        ("docs !docs/**/keep", "docs/a docs/b/c", "docs/keep docs/b/keep"),
        ("!a a", "a", "b"),
        (r"\* [^a]b #c", "* bb", "ab #c"),
        ("!.git", "sub/.a.swp a~ sub/__pycache__/a.pyc", ".git/HEAD"),
        ("*a" * 30 + "b", "", "a" * 200),
    ],
)
def test_dockerignore_decides_which_files_are_listed(tmp_path, patterns, ignored, kept):
    write(tmp_path, *ignored.split(), *kept.split())
    (tmp_path / ".dockerignore").write_text("\ufeff" + "\r\n".join([*patterns.split(), ".dockerignore"]))
    assert {name for name, path in directory.list_files(tmp_path).items() if path.is_file()} == {*kept.split()}


def test_only_a_change_of_the_image_changes_the_snapshot(tmp_path):
    def snapshot():
        return directory.take_snapshot(tmp_path, tmp_path / ".dockerignore", [])

    write(tmp_path, "src/a")
    (tmp_path / ".dockerignore").write_text(".dockerignore\nnode_modules")
    before = snapshot()
    write(tmp_path, "src/.a.swp", ".git/FETCH_HEAD", "node_modules/a/b")
    assert snapshot() == before
    (tmp_path / "src/a").rename(tmp_path / "src/b")
    assert snapshot() != before


def test_a_layer_follows_no_link_and_is_readable_for_every_user(tmp_path):
    write(tmp_path, "outside/secret", "app/private", "app/program")
    top = tmp_path / "app"
    (top / "private").chmod(0o600)
    (top / "program").chmod(0o4700)
    (top / "link").symlink_to("../outside")
    (top / "loop").symlink_to("loop")
    layer = archives.write_layer(directory.list_files(top), tmp_path / "layer")
    with tarfile.open(layer.source) as archive:
        found = {each.name: each.linkname or each.mode for each in archive}
    assert found == {"link": "../outside", "loop": "loop", "private": 0o644, "program": 0o755}
    assert archives.write_layer(directory.list_files(top), tmp_path / "again").digest == layer.digest
    os.mkfifo(top / "pipe")
    with pytest.raises(CommandError, match="pipe or device"):
        archives.write_layer(directory.list_files(top), tmp_path / "layer")


def test_the_python_image_has_the_dependencies_of_the_sdk():
    declared = tomllib.loads((REPOSITORY / "pyproject.toml").read_text())["project"]["dependencies"]
    names = {re.match(r"[\w-]+", each)[0] for each in declared}
    assert names - {"click", "types-protobuf", "tzdata"} == {*python_base.DISTRIBUTIONS}


def test_deploying_changes_only_the_workloads_that_run_the_image(cluster, namespace):
    def deploy(repository):
        async def work(api):
            api.namespace = namespace
            await rollout.deploy(api, ImageName(repository, "new"), None)

        cluster.do(work)

    for name, image in (("a", "shop"), ("b", "team/shop:1")):
        cluster.steer("create", "deployment", name, "--image", image, "-n", namespace)
    deploy("docker.io/library/shop")
    with pytest.raises(CommandError, match="deployment/b runs another image"):
        deploy("localhost/b")
    pods = [each["spec"]["template"]["spec"] for each in cluster.json("get", "deploy", "-n", namespace)["items"]]
    assert [(each["image"], each["imagePullPolicy"]) for pod in pods for each in pod["containers"]] == [
        ("docker.io/library/shop:new", "IfNotPresent"),
        ("team/shop:1", "IfNotPresent"),
    ]


def test_reading_the_images_of_a_node_does_not_allow_changing_them(cluster, namespace, tmp_path):
    cluster.create(Node(metadata={"name": namespace}, status={"conditions": [{"type": "Ready", "status": "True"}]}))
    cluster.steer("create", "clusterrole", namespace, "--verb=get,list", "--resource=nodes,nodes/images")
    cluster.steer("create", "clusterrolebinding", namespace, f"--clusterrole={namespace}", "--user=reader")

    def call(method, fields=""):
        data = f"{{name: {namespace}, image: a, {fields}}}"
        return cluster.run("--as=reader", "api", "call", "NodeImages", method, "-d", data).err

    async def load(api):
        api.metadata = (("impersonate-user", "reader"),)
        return await NodeImages(api, tmp_path).load_archive(REPOSITORY / "LICENSE", [])

    try:
        assert "address of its agent" in call("get")
        assert "create nodes/images" in call("get", "pull: true")
        assert "delete nodes/images" in call("delete")
        assert "create nodes/images" in cluster.do(load).failures[namespace]
    finally:
        cluster.steer("delete", "node", namespace)


@pytest.mark.parametrize(
    ("words", "message"),
    [
        ("", "has no Dockerfile; write one, or"),
        ("--base a -t Shop", "invalid image name 'Shop'"),
        ("--base a --port 80", "--port requires --deploy"),
        ("--base a --to www", "absolute path"),
        ("--base a --builder docker", "cannot be combined"),
    ],
)
def test_mistakes_in_the_command_line_name_the_remedy(cluster, tmp_path, words, message):
    done = cluster.run("build", str(tmp_path), *words.split())
    assert done.code == 2
    assert message in done.err


@pytest.mark.parametrize("command", ["apply", "create", "lint"])
def test_a_compose_file_is_recognised(cluster, command):
    file = REPOSITORY / "compose/compose.yaml"
    done = cluster.run(command, "-f", str(file))
    assert done.code == 1
    assert f"Docker Compose file, not a manifest; kompose converts it: kompose convert -f {file}" in done.err + done.out
