"""A declarative apply gives an object what its manifest says, whatever happened before."""

import copy
import random

import pytest
from steersman import errors
from steersman.apps.v1 import Deployment
from steersman.autoscaling.v2 import HorizontalPodAutoscaler
from steersman.core.v1 import Secret
from steersman.messages import codec
from steersman.meta.v1 import MERGE_PATCH

from tests.apiserver.custom_resources.definitions import create, definition, version
from tests.support.apiserver.manifests import env, owners, spec_of, variables, web

HTTP = {"livenessProbe": {"httpGet": {"port": 80}}}
EXEC = {"livenessProbe": {"exec": {"command": ["true"]}}}
FROM_FIELD = {"env": [{"name": "A", "valueFrom": {"fieldRef": {"fieldPath": "metadata.name"}}}]}
# Manifests of one Deployment. From each, an apply must reach each other one.
VERSIONS = {
    "plain": web(),
    "zeros": web(
        {"env": [{"name": "A", "value": ""}], "args": []},
        {"hostNetwork": False, "tolerations": [], "nodeSelector": None},
        paused=False,
        minReadySeconds=0,
    ),
    "not zeros": web(
        {**env("A"), "args": ["-v"]},
        {"hostNetwork": True, "tolerations": [{"operator": "Exists"}], "nodeSelector": {"disk": "ssd"}},
        paused=True,
        minReadySeconds=5,
    ),
    "order": web(env("B", "A", "C"), {"initContainers": [{"name": n, "image": "a:1"} for n in ("one", "two")]}),
    "other order": web(env("C", "B"), {"initContainers": [{"name": n, "image": "a:1"} for n in ("new", "two", "one")]}),
    "a key twice": web({"env": [{"name": "A", "value": "1"}, {"name": "B", "value": ""}, {"name": "A", "value": "2"}]}),
    "valueFrom": web(FROM_FIELD),
    "recreate": web(strategy={"type": "Recreate"}),
    "rolling": web(strategy={"type": "RollingUpdate", "rollingUpdate": {"maxSurge": 3}}),
    "http probe": web(HTTP, {"volumes": [{"name": "v"}], "serviceAccountName": "robot"}),
    "exec probe": web(EXEC, {"volumes": [{"name": "v", "secret": {"secretName": "s"}}]}),
    "two protocols": web({"ports": [{"containerPort": 53, "protocol": "UDP"}, {"containerPort": 53}]}),
    "one protocol": web({"ports": [{"containerPort": 53}], "resources": {"limits": {"cpu": 0.5, "memory": "1024Mi"}}}),
}


def apply(client, manifest, **options):
    return client.apply(manifest, **{"field_manager": "file", "declarative": True, **options})


async def created(api, manifest):
    """Return the spec that a manifest gives a new object."""
    fresh = codec.decode(Deployment, {**manifest, "metadata": {"name": "fresh"}})
    return spec_of(await api.deployments.create(fresh, dry_run=True))


@pytest.mark.parametrize("first", VERSIONS)
async def test_an_object_becomes_what_a_create_of_the_manifest_would_be(api, first):
    for name, manifest in VERSIONS.items():
        await apply(api.deployments, VERSIONS[first])
        applied = await apply(api.deployments, manifest)
        assert spec_of(applied) == await created(api, manifest), name
        assert await apply(api.deployments, manifest) == applied, f"{name}: the same manifest writes nothing"


@pytest.mark.parametrize("seed", range(4))
async def test_updates_of_the_manifests_fields_leave_no_trace(api, seed):
    chance = random.Random(seed)
    for _ in range(15):
        manifest = chance.choice(list(VERSIONS.values()))
        applied = await apply(api.deployments, manifest)
        assert spec_of(applied) == await created(api, manifest)
        pod = applied.spec.template.spec
        for variable in pod.containers[0].env:
            variable.ClearField("value_from")
            variable.value = "edited"
        pod.containers[0].image = "edited:1"
        if "hostNetwork" in manifest["spec"]["template"]["spec"]:
            pod.host_network = not pod.host_network
        if pod.containers[0].HasField("liveness_probe"):
            pod.containers[0].liveness_probe.period_seconds = 77
            applied.spec.template.spec.containers[0].ClearField("liveness_probe")
        await api.deployments.update(applied, field_manager=chance.choice(["file", "editor"]))


@pytest.mark.parametrize(
    ("first", "then"),
    [("valueFrom", "zeros"), ("not zeros", "zeros"), ("rolling", "recreate"), ("not zeros", "valueFrom")],
)
async def test_a_manifest_displaces_the_choices_of_the_creator(api, first, then):
    await api.deployments.create(codec.decode(Deployment, VERSIONS[first]))
    applied, wanted = spec_of(await apply(api.deployments, VERSIONS[then])), await created(api, VERSIONS[then])
    assert applied["strategy"] == wanted["strategy"]
    containers = [each["template"]["spec"]["containers"][0] for each in (applied, wanted)]
    assert containers[0].get("env") == containers[1].get("env")
    assert then != "zeros" or applied == wanted


@pytest.mark.parametrize("kind", ["StatefulSet", "DaemonSet"])
async def test_on_delete_replaces_a_rolling_update(api, kind):
    client = getattr(api, f"{kind.lower()}s")
    await apply(client, {**web(), "kind": kind})
    applied = await apply(client, {**web(updateStrategy={"type": "OnDelete"}), "kind": kind})
    assert spec_of(applied)["updateStrategy"] == {"type": "OnDelete"}


async def test_additions_of_others_stay_unless_their_struct_has_left(api):
    labelled = {
        **web({**env("A"), **HTTP}),
        "metadata": {"name": "web", "labels": {"mine": "1"}, "finalizers": ["a/b"]},
    }
    await apply(api.deployments, labelled)
    more = web({**env("X"), "livenessProbe": {"httpGet": {"host": "db"}}})
    await api.deployments.patch("web", {**more, "metadata": {"labels": {"theirs": "1"}, "finalizers": ["c/d"]}})
    left = await apply(api.deployments, web())
    assert (variables(left), dict(left.metadata.labels), left.metadata.finalizers) == ("X", {"theirs": "1"}, ["c/d"])
    assert not left.spec.template.spec.containers[0].HasField("liveness_probe")


async def test_another_applier_keeps_its_fields_and_conflicts(api):
    await apply(api.deployments, web(env("A", "B"), replicas=2))
    await api.deployments.apply(web(env("B"), replicas=2), field_manager="operator")
    assert variables(await apply(api.deployments, web())) == "B"
    for manifest in (web(replicas=3), web({"env": None})):
        with pytest.raises(errors.Conflict) as caught:
            await apply(api.deployments, manifest)
        assert caught.value.facts.keys() == {"operator"}
    assert (await apply(api.deployments, web(replicas=3), force=True)).spec.replicas == 3


async def test_null_removes_an_entry_of_a_map_and_is_empty_in_a_new_object(api):
    manifest = {"metadata": {"name": "c", "labels": {"old": None}}, "data": {"unset": None}}
    made = await apply(api.configmaps, manifest)
    assert dict(made.data) == {"unset": ""} and await apply(api.configmaps, manifest) == made
    await api.configmaps.patch("c", {"metadata": {"labels": {"old": "yes"}}})
    applied = await apply(api.configmaps, manifest)
    assert not applied.metadata.labels and await apply(api.configmaps, manifest) == applied


async def test_equal_quantities_do_not_conflict(api):
    await api.deployments.apply(web({"resources": {"limits": {"cpu": "500m"}}}), field_manager="operator")
    applied = await apply(api.deployments, web({"resources": {"limits": {"cpu": 0.5}}}))
    assert owners(applied).keys() == {"operator/Apply", "file/Apply"}


async def test_keys_leave_a_secret_with_its_string_data(api):
    await apply(api.secrets, {"metadata": {"name": "s"}, "stringData": {"a": "1", "b": "2"}, "data": {"c": "Mw=="}})
    manifest = {"metadata": {"name": "s"}, "stringData": {"c": "4"}}
    applied = await apply(api.secrets, manifest)
    assert dict(applied.data) == {"c": b"4"}
    assert await apply(api.secrets, manifest) == applied


async def test_string_data_that_a_release_recorded_leaves_too(api):
    stored = await api.secrets.create(Secret(metadata={"name": "s"}, string_data={"a": "1", "b": "2"}))
    entry = stored.metadata.managed_fields[0]
    entry.manager, entry.operation, entry.fields_v1.raw = "file", "Apply", b'{"f:stringData":{"f:a":{},"f:b":{}}}'
    await api.secrets.update(stored)
    assert dict((await apply(api.secrets, {"metadata": {"name": "s"}, "stringData": {"a": "1"}})).data) == {"a": b"1"}


async def test_empty_values_leave_what_the_cluster_has_assigned(api):
    claim = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}
    claim |= {"volumeName": "", "storageClassName": None}
    service = {"type": "NodePort", "clusterIP": "", "ports": [{"port": 80, "nodePort": None}]}
    role = {"aggregationRule": {"clusterRoleSelectors": [{"matchLabels": {"a": "b"}}]}, "rules": []}
    rules = {"rules": [{"apiGroups": [""], "resources": ["pods"], "verbs": ["get"]}]}
    for client, fields, assigned in (
        (api.persistentvolumeclaims, {"spec": claim}, {"spec": {"volumeName": "v", "storageClassName": "fast"}}),
        (api.services, {"spec": service}, {}),
        (api.clusterroles, role, rules),
    ):
        manifest = {"metadata": {"name": "it", "annotations": None}, **fields}
        await apply(client, manifest)
        later = await client.patch("it", {**assigned, "metadata": {"annotations": {"by": "a controller"}}})
        assert await apply(client, manifest) == later


async def test_replicas_that_leave_the_manifest_stay_if_they_were_scaled(api):
    await apply(api.deployments, web(replicas=2))
    await api.deployments.scale("web", 5)
    for manifest, replicas in ((web(), 5), (web(), 5), (web(replicas=2), 2), (web(), 1)):
        assert (await apply(api.deployments, manifest)).spec.replicas == replicas


async def test_an_autoscaler_keeps_its_replicas(api, served):
    await apply(api.deployments, web(replicas=1))
    target = {"api_version": "apps/v1", "kind": "Deployment", "name": "web"}
    await api.horizontalpodautoscalers.create(
        HorizontalPodAutoscaler(metadata={"name": "auto"}, spec={"scale_target_ref": target, "max_replicas": 9})
    )
    scaled = await api.deployments.scale("web", 4)
    assert await apply(api.deployments, web(replicas=1)) == scaled
    assert served.warnings == [
        "spec.replicas stays 4: horizontalpodautoscaler/auto controls it; remove it from the manifest"
    ]
    changed = await apply(api.deployments, web({"image": "a:2"}, replicas=2))
    assert (changed.spec.replicas, changed.spec.template.spec.containers[0].image) == (4, "a:2")
    assert (await apply(api.deployments, web())).spec.replicas == 4
    assert (await apply(api.deployments, web(replicas=0), dry_run=True)).spec.replicas == 0
    await api.horizontalpodautoscalers.delete("auto")
    assert (await apply(api.deployments, web(replicas=2))).spec.replicas == 2


async def test_a_declarative_create_or_patch_counts_as_applied(api):
    await api.deployments.create(codec.decode(Deployment, web(env("A"))), field_manager="file", declarative=True)
    await api.deployments.patch("web", web(env("B")), field_manager="file", declarative=True)
    await api.deployments.patch("web", web(env("C")), field_manager="file")
    assert variables(await apply(api.deployments, web())) == "C"


async def test_preserved_fields_and_defaulted_keys_of_custom_resources_merge(api):
    route = {"name": {"type": "string"}, "kind": {"type": "string", "default": "Service"}, "port": {"type": "integer"}}
    routes = {"type": "array", "x-kubernetes-list-type": "map", "x-kubernetes-list-map-keys": ["name", "kind"]}
    routes["items"] = {"type": "object", "required": ["name"], "properties": route}
    values = {"type": "object", "x-kubernetes-preserve-unknown-fields": True}
    spec = {"type": "object", "properties": {"routes": routes, "values": values}}
    tabs = await create(api, definition(version(spec=spec)))
    manifest = {"metadata": {"name": "a"}, "spec": {"routes": [{"name": "r", "port": 1}], "values": {"db": {"a": 1}}}}
    await apply(tabs, manifest)
    await tabs.patch("a", {"spec": {"values": {"db": {"theirs": 2}}}}, type=MERGE_PATCH)
    manifest = copy.deepcopy(manifest)
    manifest["spec"] = {"routes": [{"name": "r", "port": 2}], "values": {"db": {"b": [], "c": False}}}
    applied = await apply(tabs, manifest)
    assert spec_of(applied) == {
        "routes": [{"name": "r", "kind": "Service", "port": 2}],
        "values": {"db": {"theirs": 2, "b": [], "c": False}},
    }
    assert await apply(tabs, manifest) == applied
