"""`steer undo` against a store, an apiserver and the controllers."""

from __future__ import annotations

import asyncio
import itertools
import json
import subprocess
import sys
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import pytest
from steersman.messages import codec

from tests.apiserver.custom_resources.definitions import definition, version
from tests.scheduler.control_plane import ControlPlane
from tests.support.eventually import eventually_sync
from tests.support.steer_command import Done, run_steer

_numbers = itertools.count(1)
POD = "{metadata: {labels: {app: a}}, spec: {containers: [{name: c, image: 'a:1'}]}}"
CLAIM = "{accessModes: [ReadWriteOnce], storageClassName: '', resources: {requests: {storage: 1Gi}}}"
DATABASE = f"""
apiVersion: apps/v1
kind: StatefulSet
metadata: {{name: db}}
spec:
  selector: {{matchLabels: {{app: a}}}}
  persistentVolumeClaimRetentionPolicy: {{whenDeleted: Delete}}
  template: {POD}
  volumeClaimTemplates: [{{metadata: {{name: data}}, spec: {CLAIM}}}]
"""


@dataclass
class Shop:
    """A namespace of a test's own."""

    config: Path
    name: str

    def run(self, *words: str, stdin: str = "") -> Done:
        return run_steer(self.config, "-n", self.name, *words, stdin=stdin)

    def steer(self, *words: str, stdin: str = "") -> str:
        done = self.run(*words, stdin=stdin)
        assert done.code == 0, f"{words}: {done.out}{done.err}"
        return done.out

    def apply(self, manifest: object) -> None:
        self.steer("apply", "-f", "-", stdin=manifest if isinstance(manifest, str) else json.dumps(manifest))

    def get(self, what: str) -> Any:
        """Return an object; None if it does not exist."""
        done = self.run("get", what, "-o", "json")
        return json.loads(done.out) if done.code == 0 else None

    def settings(self, **data: str) -> None:
        self.apply({"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "c"}, "data": data})

    def latest_change(self) -> str:
        return str(json.loads(self.steer("undo", "-o", "json"))[0]["number"])

    def database(self) -> None:
        """Run a StatefulSet whose claim is bound to a volume that is retained."""
        spec = {"capacity": {"storage": "1Gi"}, "accessModes": ["ReadWriteOnce"], "hostPath": {"path": "/data"}}
        spec["claimRef"] = {"namespace": self.name, "name": "data-db-0"}
        self.apply({"apiVersion": "v1", "kind": "PersistentVolume", "metadata": {"name": self.name}, "spec": spec})
        self.apply(DATABASE)
        eventually_sync(lambda: (self.get("pvc/data-db-0") or {}).get("status", {}).get("phase") == "Bound")


@pytest.fixture(scope="module")
def config(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Path]:
    """Run the services as processes. In this one they would share the custom kinds with `steer`."""
    plane = ControlPlane(tmp_path_factory.mktemp("undo"))
    asyncio.run(plane.__aenter__())
    try:
        identity = plane.identity("controllers", "system:kube-controller-manager")
        addresses = (f"--bind-address=unix:{plane.folder / 'controllers.sock'}", "--metrics-address=")
        plane.start("controllers", f"--config={identity}", *addresses, *plane.tls("controllers"))
        yield plane.admin
    finally:
        plane.close()


@pytest.fixture
def shop(config: Path) -> Shop:
    made = Shop(config, f"shop{next(_numbers)}")
    made.steer("create", "namespace", made.name)
    eventually_sync(lambda: made.get("sa/default"), 60)
    return made


def steps(output: str) -> dict[str, str]:
    """Return the step for each object of a plan, in their order."""
    rows = [line.split() for line in output.partition("DETAILS\n")[2].partition("\n\n")[0].splitlines()]
    return {row[2]: row[0] for row in rows if row[0] in ("restore", "revert", "done", "skip", "conflict")}


def test_a_deleted_object_comes_back_after_a_confirmation(shop: Shop) -> None:
    shop.settings(a="1", b="2")
    shop.steer("delete", "cm/c")
    assert shop.steer("undo").splitlines()[1].split()[2:] == ["kubernetes-admin", "deleted", shop.name, "configmaps/c"]
    assert shop.run("undo", "cm/c", stdin="n\n").code == 1
    assert "--yes" in shop.run("undo", "cm/c").err
    assert steps(shop.steer("undo", "cm/c", "--dry-run")) == {"configmaps/c": "restore"}
    assert shop.get("cm/c") is None
    shop.steer("undo", "cm/c", stdin="y\n")
    assert shop.get("cm/c")["data"] == {"a": "1", "b": "2"}
    assert steps(shop.steer("undo", "cm", "c")) == {"configmaps/c": "done"}
    # Its fields belong to the manifest again.
    shop.settings(a="1")
    assert shop.get("cm/c")["data"] == {"a": "1"}


def test_a_change_is_taken_back_unless_a_later_one_conflicts(shop: Shop) -> None:
    shop.settings(a="1", b="1")
    shop.settings(a="2", b="1")
    first = shop.latest_change()
    shop.settings(a="3", b="1")
    second = shop.latest_change()
    refused = shop.run("undo", first, "--yes")
    assert refused.code == 1
    assert f"changed again since: data.a; the latest change is {second}, by kubernetes-admin" in refused.out
    shop.settings(a="3", b="2")
    assert "data.a 3 → 1" in shop.steer("undo", f"{first}-{second}", "--yes")
    assert shop.get("cm/c")["data"] == {"a": "1", "b": "2"}


def test_the_values_of_a_secret_are_not_printed(shop: Shop) -> None:
    for value in ("b2xk", "bmV3"):
        shop.apply({"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "s"}, "data": {"key": value}})
    output = shop.steer("undo", "secret/s", "--yes")
    assert "data.key differs" in output
    assert "b2xk" not in output
    assert shop.get("secret/s")["data"] == {"key": "b2xk"}
    assert shop.steer("undo", "--purge", "secret/s", "--yes") == "2 changes purged\n"
    assert shop.run("undo", "secret/s").code == 4


def test_a_namespace_comes_back_with_its_objects_and_claims(shop: Shop) -> None:
    shop.database()
    shop.steer("create", "configmap", "unwanted")
    shop.steer("delete", "cm/unwanted")
    shop.steer("create", "service", "nodeport", "web", "--tcp=80")
    shop.steer("patch", "sa/default", "-p", '{"imagePullSecrets": [{"name": "registry"}]}')
    for name in ("finished", "unfinished"):
        shop.steer("create", "job", name, "--image=a:1")
    [pod] = eventually_sync(lambda: shop.steer("get", "pods", "-l", "job-name=finished", "-o", "name").split())
    shop.steer("patch", pod, "--subresource=status", "--type=merge", "-p", '{"status": {"phase": "Succeeded"}}')
    shop.steer("wait", "job/finished", "--for=condition=Complete")
    shop.steer("run", "bare", "--image=a:1")
    service = shop.get("svc/web")["spec"]
    shop.steer("delete", "namespace", shop.name)
    assert f"steer undo namespaces/{shop.name} brings it back" in shop.run("undo", "svc/web").out

    output = shop.steer("undo", f"ns/{shop.name}", "--yes")

    assert [name for name, step in steps(output).items() if step == "restore"] == [
        *(f"namespaces/{shop.name}", "serviceaccounts/default", "persistentvolumeclaims/data-db-0"),
        *("services/web", "pods/bare", "statefulsets.apps/db", "jobs.batch/unfinished"),
    ]
    assert steps(output)["jobs.batch/finished"] == "skip"
    assert f"with its data: volume {shop.name} was retained" in output
    assert f"data-db-0 has its data, in volume {shop.name}" in output
    assert shop.get("svc/web")["spec"] == service
    assert shop.get("sa/default")["imagePullSecrets"] == [{"name": "registry"}]
    [owner] = shop.get("pvc/data-db-0")["metadata"]["ownerReferences"]
    assert owner["uid"] == shop.get("sts/db")["metadata"]["uid"]


def test_a_stateful_set_comes_back_after_the_claims_that_were_deleted_apart(shop: Shop) -> None:
    shop.database()
    shop.steer("patch", "sts/db", "-p", '{"spec": {"persistentVolumeClaimRetentionPolicy": {"whenDeleted": "Retain"}}}')
    eventually_sync(lambda: "ownerReferences" not in shop.get("pvc/data-db-0")["metadata"])
    shop.steer("delete", "sts/db")
    shop.steer("delete", "pvc/data-db-0")
    shop.steer("delete", "pv", shop.name)
    done = shop.run("undo", "sts/db", "--yes")
    assert list(steps(done.out)) == ["persistentvolumeclaims/data-db-0", "statefulsets.apps/db"]
    assert "NO DATA" in done.out
    assert "data-db-0 has no data: " in done.out
    assert done.code == 1


def test_a_run_that_stopped_is_continued(shop: Shop) -> None:
    uid = shop.get(f"ns/{shop.name}")["metadata"]["uid"]
    shop.database()
    shop.settings(a="1")
    shop.steer("delete", "namespace", shop.name)
    [deletion] = json.loads(shop.steer("undo", "--list", f"ns/{shop.name}", "-o", "json"))
    shop.steer("create", "namespace", shop.name)
    quota = {"hard": {"persistentvolumeclaims": "0"}}
    shop.apply({"apiVersion": "v1", "kind": "ResourceQuota", "metadata": {"name": "q"}, "spec": quota})
    refused = ("create", "-f", "-", "--dry-run=server")
    claim = f"{{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {{name: a}}, spec: {CLAIM}}}"
    eventually_sync(lambda: "exceeds quota" in shop.run(*refused, stdin=claim).err)
    assert "--skip-conflicts undoes the rest" in shop.run("undo", f"ns/{shop.name}", "--yes").err
    assert shop.get("cm/c") is None
    command = ("undo", str(deletion["number"]), "--yes", "--skip-conflicts")
    assert "statefulsets.apps/db: it could start without the data" in shop.run(*command).err
    # It would have made an empty claim.
    assert shop.get("sts/db") is None
    shop.steer("delete", "quota/q")
    shop.steer("annotate", f"ns/{shop.name}", f"steersman.io/restored-from={uid}")
    eventually_sync(lambda: shop.run(*refused, stdin=claim).code == 0)
    output = shop.steer(*command)
    assert (steps(output)["configmaps/c"], steps(output)["statefulsets.apps/db"]) == ("done", "restore")
    assert "has its data" in output
    shop.settings()
    assert "data" not in shop.get("cm/c")


def test_a_service_whose_address_was_taken_gets_another(shop: Shop) -> None:
    shop.steer("create", "service", "nodeport", "web", "--tcp=80")
    old = shop.get("svc/web")["spec"]
    shop.steer("delete", "svc/web")
    shop.steer("create", "service", "clusterip", "other", "--tcp=80", f"--clusterip={old['clusterIP']}")
    assert "it got a new one" in shop.run("undo", "svc/web", "--yes").err
    new = shop.get("svc/web")["spec"]
    assert (new["clusterIP"] != old["clusterIP"], new["ports"]) == (True, old["ports"])


def test_a_user_who_may_only_read_cannot_undo(shop: Shop) -> None:
    shop.steer("create", "role", "reader", "--verb=get,list", "--resource=configmaps")
    shop.steer("create", "rolebinding", "bob", "--role=reader", "--user=bob")
    shop.settings(a="1")
    shop.steer("delete", "cm/c")
    eventually_sync(lambda: shop.run("get", "cm", "--as=bob").code == 0)
    done = shop.run("undo", "cm/c", "--yes", "--as=bob")
    assert (done.code, "you may not create it" in done.out) == (1, True)
    assert shop.get("cm/c") is None


def test_a_definition_comes_back_with_its_objects_although_fields_are_numbered_anew(shop: Shop) -> None:
    def steer(*words: str, stdin: str = "") -> str:
        """Run a process of its own. This one would remember the kind."""
        command = [sys.executable, "-m", "steer.main", "--config", str(shop.config), "-n", shop.name, *words]
        return subprocess.check_output(command, input=stdin, text=True, timeout=60)

    manifests = []
    for names in (["zone"], ["area", "zone"]):
        spec = {"type": "object", "properties": {name: {"type": "string"} for name in names}}
        manifests.append(codec.encode_object(definition(version(spec=spec), kind="Plot")))
    fields = {"area": "a", "zone": "z"}
    manifests.append({"apiVersion": "stable.example.com/v1", "kind": "Plot", "metadata": {"name": "p"}, "spec": fields})
    for manifest in manifests:
        steer("apply", "-f", "-", stdin=json.dumps(manifest))
    steer("delete", "crd/plots.stable.example.com")
    steer("undo", "crd/plots.stable.example.com", "--yes")
    assert json.loads(steer("get", "plot/p", "-o", "json"))["spec"] == fields


@pytest.mark.parametrize("words", [["--purge"], ["--purge", "-A", "cm/c"], ["cm/c", "-o", "json"], ["configmaps"]])
def test_an_ambiguous_command_is_refused(config: Path, words: list[str]) -> None:
    assert run_steer(config, "undo", *words).code == 2
