"""`steer apply` sends what the file says, and takes exports."""

import json

import pytest
from steersman import errors
from steersman.resource import ResourceClient

from tests.support.apiserver.manifests import env, variables, web
from tests.support.eventually import eventually

JOB = {
    "apiVersion": "batch/v1",
    "kind": "Job",
    "metadata": {"name": "web"},
    "spec": {"template": {"spec": {"restartPolicy": "Never", "containers": [{"name": "main", "image": "a:1"}]}}},
}
POD = {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "web"}, "spec": JOB["spec"]["template"]["spec"]}


def apply(steer, manifest, *flags):
    return steer("apply", "-f", "-", *flags, stdin=json.dumps(manifest))


async def verb(steer, manifest, *flags):
    done = await apply(steer, manifest, *flags)
    assert done.code == 0, done
    return done.out.split()[1]


async def test_diff_and_apply_see_zeros_and_order(api, steer):
    manifest = web(env("A", "B"), {"hostNetwork": False})
    await verb(steer, manifest)
    for drift in (web(pod={"hostNetwork": True}), web(env("B", "A"))):
        await api.deployments.patch("web", drift, field_manager="someone")
        assert (await steer("diff", "-f", "-", stdin=json.dumps(manifest))).code == 1
        assert await verb(steer, manifest, "--dry-run=client") == "configured"
        assert [await verb(steer, manifest), await verb(steer, manifest)] == ["configured", "unchanged"]
        assert (await steer("diff", "-f", "-", stdin=json.dumps(manifest))).code == 0
        assert await verb(steer, manifest, "--dry-run=client") == "unchanged"


@pytest.mark.parametrize("flag", ["--server-side", "--overwrite=false"])
async def test_updates_of_others_can_be_conflicts(api, steer, flag):
    await verb(steer, web(replicas=1), flag)
    await api.deployments.scale("web", 3)
    done = await apply(steer, web(replicas=1), flag)
    assert done.code == 1 and "spec.replicas" in done.err and "--force-conflicts" in done.err
    assert await verb(steer, web(replicas=1)) == "configured"


@pytest.mark.parametrize(("flags", "left"), [([], "A"), (["--save-config"], "")])
async def test_apply_removes_the_fields_of_a_create_that_saved_its_config(api, steer, flags, left):
    await steer.ok("create", "-f", "-", *flags, stdin=json.dumps(web(env("A"))))
    await verb(steer, web())
    assert variables(await api.deployments.get("web")) == left


async def test_fields_that_a_rollback_brought_back_leave_again(running, steer):
    async def has_revisions(count):
        return len(await running.replicasets.list(namespace="default")) == count

    for count, manifest in enumerate((web(env("DEBUG")), web()), 1):
        await verb(steer, manifest)
        await eventually(lambda count=count: has_revisions(count))
    await steer.ok("rollout", "undo", "deploy/web")
    assert variables(await running.deployments.get("web")) == "DEBUG"
    assert await verb(steer, web()) == "configured"
    assert variables(await running.deployments.get("web")) == ""


@pytest.mark.parametrize("manifest", [web(), JOB], ids=["deployment", "job"])
@pytest.mark.parametrize("command", ["apply", "create"])
async def test_an_export_brings_its_object_back(steer, manifest, command):
    await verb(steer, manifest)
    name = f"{manifest['kind'].lower()}/web"
    export = await steer.json("get", name, "--show-managed-fields")
    export["metadata"]["annotations"] = {"kubectl.kubernetes.io/last-applied-configuration": "{}"}
    await steer.ok("delete", name)
    await steer.ok(command, "-f", "-", stdin=json.dumps(export))
    await verb(steer, export)
    assert await verb(steer, export) == "unchanged"
    assert (await steer.json("get", name))["metadata"]["uid"] != export["metadata"]["uid"]


async def test_an_exported_claim_names_its_volume_and_does_not_count_as_bound(steer):
    metadata = {"name": "data", "uid": "old", "annotations": {"pv.kubernetes.io/bind-completed": "yes"}}
    spec = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}, "volumeName": "disk"}
    await verb(steer, {"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": metadata, "spec": spec})
    created = await steer.json("get", "pvc/data")
    assert (created["spec"]["volumeName"], "annotations" in created["metadata"]) == ("disk", False)


async def test_an_outdated_export_does_not_undo_later_changes(api, steer):
    await verb(steer, web())
    export = await steer.json("get", "deploy/web")
    await api.deployments.scale("web", 3)
    done = await apply(steer, export)
    assert done.code == 1 and "resource version" in done.err


async def test_force_recreates_only_with_a_valid_manifest(api, steer):
    await verb(steer, JOB)
    uid = (await api.jobs.get("web")).metadata.uid
    changed = json.loads(json.dumps(JOB).replace("a:1", "a:2"))
    assert "immutable" in (await apply(steer, changed)).err
    invalid = json.loads(json.dumps(changed).replace("Never", "Always"))
    assert "restartPolicy" in (await apply(steer, invalid, "--force")).err
    assert (await api.jobs.get("web")).metadata.uid == uid
    assert await verb(steer, changed, "--force") == "configured"
    assert (await api.jobs.get("web")).spec.template.spec.containers[0].image == "a:2"


@pytest.mark.parametrize("command", ["apply", "replace"])
async def test_force_deletes_nothing_if_admission_denies_the_new_object(api, steer, command):
    await verb(steer, POD)
    uid = (await api.pods.get("web")).metadata.uid
    await steer.ok("label", "namespace", "default", "pod-security.kubernetes.io/enforce=baseline")
    changed = {**POD, "spec": {**POD["spec"], "hostNetwork": True}}
    done = await steer(command, "-f", "-", "--force", stdin=json.dumps(changed))
    assert done.code == 1 and "baseline" in done.err
    assert (await api.pods.get("web")).metadata.uid == uid


async def test_force_brings_the_old_object_back_if_the_new_one_is_refused_in_the_end(api, steer):
    def service(name, port):
        spec = {"type": "NodePort", "ports": [{"port": 80, "nodePort": port}]}
        return {"apiVersion": "v1", "kind": "Service", "metadata": {"name": name}, "spec": spec}

    await verb(steer, service("web", 30001))
    await verb(steer, service("other", 30002))
    before = await api.services.get("web")
    done = await steer("replace", "-f", "-", "--force", stdin=json.dumps(service("web", 30002)))
    assert done.code == 1 and "30002" in done.err and "created again in its earlier version" in done.err
    assert (await api.services.get("web")).spec == before.spec


async def test_a_subresource_is_applied_alone(api, steer):
    await verb(steer, web())
    manifest = {**web(env("A"), replicas=4), "status": {"collisionCount": 2}}
    for subresource in ("status", "scale"):
        assert await verb(steer, manifest, "--subresource", subresource) == "configured"
    found = await api.deployments.get("web")
    assert (found.spec.replicas, found.status.collision_count, variables(found)) == (4, 2, "")


async def test_an_apiserver_without_manifests_gets_the_message(api, steer, monkeypatch):
    call = ResourceClient._call

    async def as_released(self, rpc, request, *more, **options):
        if rpc == "Patch":
            # The field is unknown to it.
            request.ClearField("manifest")
        return await call(self, rpc, request, *more, **options)

    monkeypatch.setattr(ResourceClient, "_call", as_released)
    with pytest.raises(errors.Unsupported, match="upgrade the cluster"):
        await api.deployments.apply(web(), field_manager="m")
    assert await verb(steer, web(env("A"))) == "created"
    assert variables(await api.deployments.get("web")) == "A"
