"""The document of OpenAPI v2. tests/parity/test_documents.py compares its content with Kubernetes'."""

from addons.kube_api.openapi.v2 import PROTOBUF
from tests.apiserver.custom_resources.definitions import definition, version
from tests.support.eventually import eventually


async def test_the_document_follows_definitions_even_with_keywords_of_wrong_types(api, rest):
    async def read(etag=""):
        async with rest.request("GET", "/openapi/v2", headers={"Accept": PROTOBUF, "If-None-Match": etag}) as response:
            return None if response.status == 304 else (response.headers["ETag"], await response.read())

    etag, body = await read()
    assert b"io.k8s.api.apps.v1.Deployment" in body
    assert await read(etag) is None
    odd = {"type": "object", "description": ["a"], "title": 1.5, "properties": {"oddField": {"type": "string"}}}
    await api.customresourcedefinitions.create(definition(version(spec=odd)))
    assert b"oddField" in (await eventually(lambda: read(etag), 60))[1]
