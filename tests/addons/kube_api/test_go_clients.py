"""Objects that Go clients compare as bytes, or write back with zero values."""

from steersman.apps.v1 import DaemonSet
from steersman.messages import codec

from controllers.ownership.revisions import find, new_revision

VARIABLE = {"name": "A", "valueFrom": {"resourceFieldRef": {"resource": "limits.cpu"}}}
SPEC = {"containers": [{"name": "a", "image": "a:1", "args": ["ü&"], "env": [VARIABLE]}]}


async def test_a_revision_has_the_bytes_of_go_and_can_be_written_back(api, rest):
    owner = codec.decode(DaemonSet, {"metadata": {"name": "web"}, "spec": {"template": {"spec": SPEC}}})
    stored = await api.controllerrevisions.create(new_revision(owner, 1))
    path = f"/apis/apps/v1/namespaces/default/controllerrevisions/{stored.metadata.name}"
    expected = (
        '{"spec":{"template":{"$patch":"replace","metadata":{},"spec":{"containers":[{"args":["ü\\u0026"],'
        '"env":[{"name":"A","valueFrom":{"resourceFieldRef":{"divisor":"0","resource":"limits.cpu"}}}],'
        '"image":"a:1","name":"a","resources":{}}]}}}}'
    )
    for accept in ("application/json", "application/vnd.kubernetes.protobuf"):
        async with rest.request("GET", path, headers={"Accept": accept}) as response:
            assert expected.encode() in await response.read()
    assert (await rest("PUT", path, (await rest("GET", path))[1]))[0] == 200
    owner.spec.template.spec.containers[0].env[0].value_from.resource_field_ref.divisor.value = "0"
    assert find([stored], owner.spec.template) is stored


async def test_a_pod_can_be_written_back_with_a_divisor_of_zero(rest):
    path = "/api/v1/namespaces/default/pods"
    _, pod = await rest("POST", path, {"metadata": {"name": "web"}, "spec": SPEC})
    assert pod["spec"]["containers"][0]["env"][0]["valueFrom"]["resourceFieldRef"]["divisor"] == "0"
    assert (await rest("PUT", f"{path}/web", pod))[0] == 200
