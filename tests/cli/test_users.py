"""`steer users`."""

import asyncio
import stat
from dataclasses import replace
from datetime import UTC, datetime, timedelta

import pytest
import yaml
from steer.credential_checks import token_end
from steer.users import NAMESPACE, USER_PREFIX
from steer.users.files import addresses
from steersman import config, errors
from steersman.client import connect
from steersman.config import Context

from tests.support.eventually import eventually_sync
from tests.support.steer_command import run_steer

# Without controllers, the role `edit` has no rules.
EDIT = "system:aggregate-to-edit"


@pytest.fixture(autouse=True)
def directory(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


@pytest.fixture
def steer(cluster):
    return lambda line: cluster.steer(*line.split())


@pytest.fixture
def refusal(cluster):
    def run(line):
        done = cluster.run(*line.split())
        assert done.code, done.out
        return done.err

    return run


def as_person(file, line):
    return run_steer(file, *line.split())


def works(file):
    return eventually_sync(lambda: as_person(file, "get secrets").code == 0, 30)


def is_revoked(file):
    return eventually_sync(lambda: "service account" in as_person(file, "auth whoami").err, 30)


def names(cluster):
    return {each["name"] for each in cluster.json("users", "list")}


def test_a_class_gets_namespaces_with_limits_and_files_that_work_alone(steer, cluster, tmp_path):
    steer(f"users add ann bob --role {EDIT} --own-namespace --quota cpu=2,limits.memory=4Gi,pods=1 --expires 7d")
    for file in (tmp_path / "ann.config", tmp_path / "ann.kubeconfig"):
        assert stat.S_IMODE(file.stat().st_mode) == 0o600
        assert str(cluster.folder) not in file.read_text() and "client-key" not in file.read_text()
    token = config.load(tmp_path / "ann.config").token
    assert yaml.safe_load((tmp_path / "ann.kubeconfig").read_text())["users"][0]["user"]["token"] == token
    assert abs(token_end(token) - datetime.now(UTC) - timedelta(days=7)) < timedelta(hours=1)
    assert works("ann.config")
    for line in ("get secrets -n bob", f"create token ann -n {NAMESPACE}", "delete quota users"):
        assert "may not" in as_person("ann.config", line).err
    steer("create serviceaccount default -n ann")
    assert "baseline" in as_person("ann.config", "run root --image a --privileged").err
    assert as_person("ann.config", "run one --image a").err == ""
    assert "quota" in as_person("ann.config", "run two --image a").err
    resources = cluster.json("get", "pod", "one", "-n", "ann")["spec"]["containers"][0]["resources"]
    assert resources == {"requests": {"cpu": "250m", "memory": "512Mi"}, "limits": {"memory": "512Mi"}}
    assert f"{EDIT} in bob" in steer("users list")


def test_the_next_person_with_a_name_inherits_neither_files_nor_roles_nor_data(steer, refusal, cluster, namespace):
    steer(f"users add eve --role {EDIT} --own-namespace --directory old")
    steer(f"create rolebinding team -n {namespace} --clusterrole {EDIT} --user max --serviceaccount {NAMESPACE}:eve")
    steer(f"create clusterrolebinding eve --clusterrole {EDIT} --user {USER_PREFIX}eve")
    steer("create secret generic homework -n eve")
    steer("users remove eve")
    assert "eve" not in names(cluster)
    assert "homework" in steer("get secrets -n eve")
    assert steer(f"get rolebinding team -n {namespace} -o jsonpath={{.subjects[*].name}}").strip() == "max"
    assert "use -n eve" in refusal(f"users add eve --role {EDIT} --own-namespace")
    steer(f"users add eve --role {EDIT} -n eve-2")
    assert works("eve.config") and is_revoked("old/eve.config")
    assert "may not" in as_person("eve.config", f"get secrets -n {namespace}").err


@pytest.mark.parametrize("command", ["remove", "renew"])
def test_open_streams_end_with_the_file(steer, namespace, tmp_path, command):
    steer(f"users add {namespace} --role {EDIT} -n {namespace}")
    assert works(f"{namespace}.config")

    async def watch():
        async with connect(tmp_path / f"{namespace}.config") as api:
            events = api.secrets.watch(namespace=namespace)
            await anext(events)
            await asyncio.to_thread(steer, f"users {command} {namespace}")
            async for _ in events:
                pass

    with pytest.raises(errors.Unauthenticated):
        asyncio.run(watch())
    assert command == "remove" or works(f"{namespace}.config")


def test_an_undo_of_a_removal_does_not_revive_the_file(steer, namespace):
    steer(f"users add ida --role {EDIT} -n {namespace}")
    steer("users remove ida")
    steer(f"undo serviceaccount/ida -n {NAMESPACE} -y")
    assert is_revoked("ida.config")


def test_an_interrupted_removal_is_shown_and_finished(steer, refusal, cluster, namespace):
    steer(f"users add joe --role {EDIT} -n {namespace} --directory old")
    steer(f"delete serviceaccount joe -n {NAMESPACE}")
    assert "Revoked" in steer("users list")
    assert "steer users remove joe" in refusal("users add joe --role view -A")
    steer("users remove joe")
    assert "joe" not in names(cluster)


def test_finalizers_keep_no_role_in_force_and_fail_the_removal(steer, refusal, namespace):
    steer(f"users add kim --role {EDIT} -n {namespace}")
    assert works("kim.config")
    for held in (f"serviceaccount kim -n {NAMESPACE}", f"rolebinding user:kim -n {namespace}"):
        steer(f'patch {held} -p {{"metadata":{{"finalizers":["example.com/hold"]}}}}')
    assert "example.com/hold" in refusal("users remove kim")
    assert eventually_sync(lambda: "may not" in as_person("kim.config", "get secrets").err, 30)


def test_a_removal_names_the_accounts_whose_tokens_the_person_could_keep(steer, cluster, namespace):
    steer(f"users add lea --role admin -n {namespace}")
    steer(f"create rolebinding spare -n {namespace} --clusterrole edit --serviceaccount {namespace}:spare")
    assert "which have roles: spare" in cluster.run("users", "renew", "lea", "--directory", "new").err
    steer(f"create rolebinding all -n default --clusterrole edit --group system:serviceaccounts:{namespace}")
    assert "which have roles: all" in cluster.run("users", "remove", "lea").err


def test_people_cannot_remove_themselves(steer):
    steer("users add boss --role cluster-admin -A")
    assert works("boss.config")
    assert "another administrator" in as_person("boss.config", "users remove boss").err
    assert works("boss.config")


def test_a_refused_person_leaves_nothing_and_the_others_are_added(steer, refusal, cluster, namespace, tmp_path):
    steer(f"create quota users -n {namespace} --hard pods=1")
    (tmp_path / "taken.kubeconfig").write_text("mine")
    for flags, message in {
        "--role edit": "where the role applies",
        "--role edti -n fresh": "no role edti",
        "--role edit -n fresh --quota cpu=much": "much",
        "--role edit -n fresh --quota cpus=1": "cpus",
        "--role edit -n fresh --expires 5s": "10m",
        "--role edit -n fresh --server a:b": "invalid server",
        "--role edit -n fresh --directory taken.kubeconfig/below": "cannot write",
        "--role edit -n Fresh": "Fresh",
        "../up --role edit -A": "invalid name",
        f"--role edit -n {NAMESPACE}": "all people",
        f"--role edit -n {namespace} --pod-security restricted --quota pods=2": "another quota",
    }.items():
        assert message in refusal(f"users add tom {flags}"), flags
    assert "fresh" not in steer("get namespaces")
    assert "pod-security" not in steer(f"get namespace {namespace} --show-labels")
    assert "taken.kubeconfig exists" in refusal("users add taken uma --role view -A")
    assert names(cluster) & {"tom", "taken", "uma"} == {"uma"}
    assert {each.name for each in tmp_path.iterdir()} == {"taken.kubeconfig", "uma.config", "uma.kubeconfig"}
    (tmp_path / "uma.config").write_text("mine")
    assert "uma.config exists" in refusal("users renew uma")
    assert "no user tom" in refusal("users remove tom")


def test_files_have_addresses_that_other_people_can_reach():
    def found(context, given=""):
        result = addresses(context, given, 0)
        return ",".join(map(str, result.apiservers)), result.server_name, str(result.kube_api)

    lab = Context("lab", "unix:/a.sock", "apiserver")
    with pytest.raises(Exception, match="steer up --name lab --listen"):
        found(lab)
    assert found(replace(lab, gateway="lab:7000")) == ("lab:7000", "apiserver", "lab:7000")
    assert found(Context("c", "127.0.0.1:6443,a:6443,b:6443")) == ("a:6443,b:6443", "", "a:6445")
    assert found(Context("c", "127.0.0.1:20000"))[2] == "127.0.0.1:20002"
    assert found(Context("c", "a:6443"), "[fd00::1]") == ("[fd00::1]:6443", "a", "[fd00::1]:6445")
