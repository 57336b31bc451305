"""A JSON patch sees the document that clients see."""

import pytest
from steersman import errors
from steersman.meta.v1 import JSON_PATCH

from tests.apiserver.objects import deployment

VERSION = "/metadata/resourceVersion"


@pytest.mark.parametrize("subresource", ["", "status", "scale"])
async def test_an_outdated_version_is_a_conflict(api, subresource):
    old = (await api.deployments.create(deployment())).metadata.resource_version
    current = (await api.deployments.scale("d", 2)).metadata.resource_version

    def patch(op, version):
        operations = [{"op": op, "path": VERSION, "value": version}]
        return api.deployments.patch("d", operations, type=JSON_PATCH, subresource=subresource)

    for op in ("test", "replace"):
        assert (await patch(op, current)).metadata.resource_version == current
    with pytest.raises(errors.Conflict, match=f"made for {old}"):
        await patch("replace", old)


async def test_the_type_and_the_structs_that_kubernetes_always_writes_are_there(api):
    made = await api.deployments.create(deployment())
    tests = [{"op": "test", "path": path, "value": value} for path, value in (("/kind", "Deployment"), ("/status", {}))]
    # As kopf checks before it adds its finalizer.
    tests.append({"op": "test", "path": "/metadata/finalizers", "value": None})
    assert await api.deployments.patch("d", tests, type=JSON_PATCH) == made
    limit = {"op": "add", "path": "/spec/template/spec/containers/0/resources/limits", "value": {"cpu": "1"}}
    patched = await api.deployments.patch("d", [limit], type=JSON_PATCH)
    assert "cpu" in patched.spec.template.spec.containers[0].resources.limits
