"""Every write records its manager; manifests and subresources can be applied."""

import pytest
from steersman import errors
from steersman.core.v1 import ConfigMap, Pod
from steersman.meta.v1 import JSON_PATCH, WARN, ManagedFieldsEntry

from tests.apiserver.access import binding, role
from tests.apiserver.objects import config_map, deployment, pod
from tests.support.apiserver.manifests import env, owners, variables, web

REPLICAS = {"f:spec": {"f:replicas": {}}}


async def test_each_verb_records_its_manager_and_subresource(api):
    made = await api.deployments.create(deployment("web"), field_manager="creator")
    assert "f:replicas" in owners(made)["creator/Update"]["f:spec"]
    await api.deployments.scale("web", 3)
    await api.deployments.patch("web", {"metadata": {"labels": {"a": "1"}}}, field_manager="labeller")
    found = await api.deployments.patch("web", {"status": {"replicas": 3}}, subresource="status", field_manager="ctl")
    recorded = owners(found)
    assert "f:replicas" not in recorded.pop("creator/Update")["f:spec"]
    assert recorded == {
        "admin/Update/scale": REPLICAS,
        "labeller/Update": {"f:metadata": {"f:labels": {"f:a": {}}}},
        "ctl/Update/status": {"f:status": {"f:replicas": {}}},
    }


async def test_pods_with_one_spec_have_their_own_metadata_recorded(api):
    made = [await api.pods.create(pod(name, **{name: "1"}), field_manager="m") for name in ("a", "b")]
    first, second = (owners(each)["m/Update"] for each in made)
    assert first["f:spec"] == second["f:spec"]
    assert first["f:spec"]["f:containers"]['k:{"name":"c"}'].keys() >= {".", "f:name", "f:image"}
    assert second["f:metadata"] == {"f:labels": {"f:b": {}}}


async def test_a_manifest_conflicts_with_the_creator_and_a_message_adopts_its_fields(api):
    await api.configmaps.create(config_map(a="1", b="2"), field_manager="creator")
    with pytest.raises(errors.Conflict, match=r"data\.a .* 'creator'"):
        await api.configmaps.apply({"metadata": {"name": "c"}, "data": {"a": "9"}}, field_manager="one")
    await api.configmaps.apply(config_map(a="9"), field_manager="one")
    assert dict((await api.configmaps.apply(config_map(a="9", b="9"), field_manager="one")).data) == {
        "a": "9",
        "b": "9",
    }


async def test_an_updated_field_stays_when_it_leaves_a_manifest_that_is_not_declarative(api):
    await api.deployments.apply(web(replicas=2, paused=False), field_manager="one")
    scaled = await api.deployments.scale("web", 5)
    assert "f:replicas" not in owners(scaled)["one/Apply"]["f:spec"]
    assert "f:paused" in owners(scaled)["one/Apply"]["f:spec"]
    assert (await api.deployments.apply(web(), field_manager="one")).spec.replicas == 5


async def test_status_and_scale_can_be_applied(api):
    await api.deployments.apply(web(), field_manager="one")
    for manager in ("A", "B"):
        manifest = {**web(env("X")), "status": {"conditions": [{"type": manager, "status": "True"}]}}
        found = await api.deployments.apply(manifest, field_manager=manager, subresource="status")
    assert ([each.type for each in found.status.conditions], variables(found)) == (["A", "B"], "")
    found = await api.deployments.apply({"metadata": {"name": "web"}}, field_manager="A", subresource="status")
    assert [each.type for each in found.status.conditions] == ["B"]
    found = await api.deployments.apply(deployment("web", 7), field_manager="scaler", subresource="scale")
    assert (found.spec.replicas, owners(found)["scaler/Apply/scale"]) == (7, REPLICAS)
    with pytest.raises(errors.NotFound):
        await api.deployments.apply(deployment("other"), field_manager="A", subresource="status")


async def test_a_manifest_needs_the_permissions_of_its_subresource_and_of_a_create(api, served):
    await api.roles.create(role("r", "patch", "deployments", group="apps"))
    await api.rolebindings.create(binding("b", "r", "ann"))
    ann = served.as_user("ann").deployments
    with pytest.raises(errors.Forbidden, match="create"):
        await ann.apply(web(), field_manager="ann")
    await api.deployments.apply(web(), field_manager="one")
    assert variables(await ann.apply(web(env("A")), field_manager="ann")) == "A"
    with pytest.raises(errors.Forbidden, match="apps/status"):
        await ann.apply(web(), field_manager="ann", subresource="status")


@pytest.mark.parametrize(
    ("fields", "options", "error"),
    [
        ({"kind": "Secret"}, {}, "kind: expected 'ConfigMap'"),
        ({"data": {"a": 1}}, {}, r"data\.a: expected a string"),
        ({"date": {}}, {}, "did you mean 'data'"),
        ({}, {"subresource": "status"}, "no subresource 'status'"),
        ({}, {"field_manager": "x" * 129}, "at most 128"),
    ],
)
async def test_an_invalid_manifest_is_refused(api, fields, options, error):
    with pytest.raises(errors.Invalid, match=error):
        await api.configmaps.apply({"metadata": {"name": "c"}, **fields}, **{"field_manager": "m", **options})


async def test_an_unknown_field_that_is_dropped_has_no_owner(api):
    manifest = {"metadata": {"name": "c"}, "date": {"a": "1"}, "data": {"b": "2"}}
    made = await api.configmaps.apply(manifest, field_manager="m", field_validation=WARN)
    assert owners(made) == {"m/Apply": {"f:data": {"f:b": {}}}}


async def test_a_client_can_rewrite_or_reset_the_entries(api):
    await api.configmaps.create(config_map(a="1"), field_manager="old")
    rename = [{"op": "replace", "path": "/metadata/managedFields/0/manager", "value": "new"}]
    found = await api.configmaps.patch("c", rename, type=JSON_PATCH)
    assert owners(found).keys() == {"new/Update"}
    found.metadata.managed_fields[0].fields_v1.raw = b"[damaged"
    found = await api.configmaps.update(found)
    assert owners(found).keys() == {"new/Update"}
    found.metadata.managed_fields[0].CopyFrom(ManagedFieldsEntry())
    assert owners(await api.configmaps.update(found)) == {}


async def test_the_entries_of_updates_are_bounded(api):
    await api.configmaps.apply(config_map(a="1"), field_manager="applier")
    for number in range(15):
        found = await api.configmaps.patch("c", {"data": {f"k{number}": "1"}}, field_manager=f"m{number}")
    recorded = owners(found)
    assert len(recorded) == 11 and {"applier/Apply", "m14/Update", "ancient-changes/Update"} <= recorded.keys()
    assert sum(len(each["f:data"]) for each in recorded.values()) == 16


async def test_an_object_that_fits_only_without_its_entries_is_stored(api):
    made = await api.configmaps.create(ConfigMap(metadata={"name": "c"}, data={f"{n:0250}": "" for n in range(3500)}))
    assert (len(made.data), owners(made)) == (3500, {})


@pytest.mark.parametrize(
    ("plural", "made", "labels"), [("pods", pod("it"), True), ("deployments", deployment("it"), False)]
)
async def test_a_status_write_changes_the_metadata_that_it_changes_in_kubernetes(api, plural, made, labels):
    client = getattr(api, plural)
    found = await client.create(made)
    found.metadata.labels["a"] = found.metadata.annotations["a"] = "1"
    await client.update_status(found)
    found = await client.patch(
        "it", {"metadata": {"labels": {"b": "1"}, "annotations": {"b": "1"}}}, subresource="status"
    )
    assert found.metadata.annotations.keys() == {"a", "b"}
    assert found.metadata.labels.keys() == ({"a", "b"} if labels else set())
    with pytest.raises(errors.Invalid, match="annotations"):
        await client.patch("it", {"metadata": {"annotations": {"not a name": "1"}}}, subresource="status")


async def test_a_status_without_metadata_removes_no_labels(api):
    made = await api.pods.create(pod(app="web"))
    bare = Pod(metadata={"name": "p", "resource_version": made.metadata.resource_version}, status={"phase": "Running"})
    assert dict((await api.pods.update_status(bare)).metadata.labels) == {"app": "web"}


async def test_a_node_cannot_label_its_pods_through_their_status(api, served):
    await api.pods.create(pod(node="n1"))
    node = served.as_user("system:node:n1", "system:nodes")
    for metadata in ({"labels": {"app": "web"}}, {"annotations": {"kubernetes.io/config.mirror": "x"}}):
        with pytest.raises(errors.Forbidden, match="a node may not change"):
            await node.pods.patch("p", {"metadata": metadata}, subresource="status")
