"""Aggregated APIs and `proxy`, from the addon through the apiserver to a server, with the controllers running."""

import asyncio
import base64
import json
import ssl
from dataclasses import dataclass, field

import aiohttp
import pytest
from aiohttp import web
from steersman import testing
from steersman.messages import codec
from steersman.rules.conditions import condition
from yarl import URL

from addons.kube_api.rest.discovery import AGGREGATED
from tests.support.apiserver.node_agent import agent as agent
from tests.support.apiserver.webhooks import configuration, enforce
from tests.support.controllers.manager import run_controllers
from tests.support.eventually import eventually
from tests.support.identity import create_identity
from tests.support.kube_api import account_token
from tests.support.webhook_server import denied, webhook_server

API = "/apis/example.test/v1"
FISH = f"{API}/namespaces/default/fish"
RESOURCES = [
    {"name": "fish/status", "namespaced": True, "kind": "Fish", "verbs": ["get"]},
    {"name": "fish", "namespaced": True, "kind": "Fish", "verbs": ["list", "delete"], "shortNames": ["f"]},
]


@dataclass
class Extension:
    """The server in the pod `fish`. `routes` has JSON or a handler for each path."""

    authority: bytes
    routes: dict = field(default_factory=lambda: {API: {"resources": RESOURCES}})

    async def handle(self, request):
        found = self.routes.get(request.path)
        if callable(found):
            return await found(request)
        return web.json_response(found, status=404 if found is None else 200)


async def echo(request):
    certificate = request.transport.get_extra_info("peercert") or {"subject": ()}
    headers = {name.lower(): request.headers.getall(name) for name in request.headers}
    client = dict(each[0] for each in certificate["subject"]).get("commonName")
    return web.json_response({"client": client, "url": request.raw_path, "body": await request.text(), **headers})


async def create(api, api_version, kind, name, labels=(), **fields):
    manifest = {"apiVersion": api_version, "kind": kind, "metadata": {"name": name, "labels": dict(labels)}, **fields}
    obj = codec.decode_object(manifest)
    return await api.resource(type(obj)).create(obj)


@pytest.fixture
async def extension(served, api, agent, tmp_path):
    identity = create_identity(tmp_path, "fish.default.svc")
    tls = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH, cafile=served.ca)
    tls.verify_mode = ssl.CERT_OPTIONAL
    tls.load_cert_chain(identity.certificate)
    made = Extension(identity.authority.read_bytes())
    server = web.Server(made.handle, handler_cancellation=True)
    listener = await asyncio.get_running_loop().create_server(server, "127.0.0.1", 0, ssl=tls)
    agent.port = listener.sockets[0].getsockname()[1]
    await create(api, "v1", "Service", "fish", spec={"ports": [{"port": 443}]})
    pod = {"kind": "Pod", "namespace": "default", "name": "fish"}
    endpoint = {"addresses": ["10.1.0.5"], "nodeName": "n1", "conditions": {"ready": True}, "targetRef": pod}
    content = {"addressType": "IPv4", "ports": [{"port": 8443}], "endpoints": [endpoint]}
    await create(api, "discovery.k8s.io/v1", "EndpointSlice", "fish", {"kubernetes.io/service-name": "fish"}, **content)
    yield made
    listener.close()
    await server.shutdown(0)


async def register(api, authority, name="v1.example.test", service="fish"):
    version, _, group = name.partition(".")
    spec = {"group": group, "version": version, "groupPriorityMinimum": 100, "versionPriority": 10}
    spec |= {"service": {"namespace": "default", "name": service}, "caBundle": base64.b64encode(authority).decode()}
    await create(api, "apiregistration.k8s.io/v1", "APIService", name, spec=spec)
    # A list waits for the cache.
    await api.apiservices.list()


async def client_with(api, rest, *, groups, resources, verbs):
    rule = {"apiGroups": groups, "resources": resources, "verbs": verbs}
    await create(api, "rbac.authorization.k8s.io/v1", "ClusterRole", "some", rules=[rule])
    return rest.with_token(await account_token(api, "some", "some"))


async def test_the_server_learns_the_caller_from_the_apiserver_alone(api, rest, extension):
    extension.routes[FISH] = echo
    assert (await rest("GET", FISH))[0] == 404
    await register(api, extension.authority)
    forged = {"X-Remote-User": "root", "x-remote-group": "system:masters", "X-Remote-Extra-a": "b"}
    code, seen = await rest("POST", f"{FISH}?dryRun=All", {"a": 1}, headers=forged)
    assert (code, seen["client"], seen["url"], seen["body"]) == (
        200,
        "kube-apiserver",
        f"{FISH}?dryRun=All",
        '{"a": 1}',
    )
    assert seen["x-remote-user"] == ["system:serviceaccount:default:admin"]
    assert "system:masters" not in seen["x-remote-group"]
    assert seen.keys().isdisjoint({"authorization", "x-remote-extra-a"})
    _, seen = await rest("GET", FISH, headers={"Impersonate-User": "ada", "Impersonate-Group": "system:masters"})
    assert (seen["x-remote-user"], seen.get("impersonate-user")) == (["ada"], None)


async def test_requests_need_the_permissions_of_their_paths(api, rest, extension):
    extension.routes[FISH] = echo
    await register(api, extension.authority)
    lister = await client_with(api, rest, groups=["example.test", "test"], resources=["fish"], verbs=["list"])
    for method, path, code in (
        ("GET", API, 200),
        ("GET", FISH, 200),
        ("GET", f"{FISH}?watch=1&watch=0", 403),
        ("GET", f"{API}/watch/fish", 403),
        ("GET", f"{FISH}/a", 403),
        ("DELETE", FISH, 403),
        ("GET", f"{API}/namespaces/default%2Fsharks/fish", 400),
        ("GET", f"{API}/namespaces/%2e%2e/fish", 400),
    ):
        url = URL(f"https://localhost:{rest.port}{path}", encoded=True)
        async with rest.session.request(method, url, headers={"Authorization": f"Bearer {lister.token}"}) as response:
            assert response.status == code, path
    extension.routes["/apis/test/v1.example/fish"] = echo
    assert (await lister("GET", "/apis/test/v1.example/fish"))[0] == 404


async def test_discovery_lists_an_api_whose_server_is_down_as_stale(api, rest, extension):
    await register(api, extension.authority)
    await register(api, extension.authority, "v2.example.test", service="absent")
    _, group = await rest("GET", "/apis/example.test")
    assert [each["version"] for each in group["versions"]] == ["v2", "v1"]
    _, listed = await rest("GET", "/apis", headers={"Accept": f"application/json;{AGGREGATED}"})
    down, up = listed["items"][-1]["versions"]
    assert (down["freshness"], up["freshness"]) == ("Stale", "Current")
    [fish] = up["resources"]
    assert (fish["shortNames"], fish["subresources"][0]["subresource"]) == (["f"], "status")
    assert (await rest("GET", "/apis/example.test/v2/fish"))[0] == 503
    assert "apis/example.test/v1" not in (await rest("GET", "/openapi/v3"))[1]["paths"]


async def test_a_wrong_certificate_and_a_redirect_are_refused(served, api, rest, extension):
    async def redirect(_):
        return web.Response(status=302, headers={"Location": "/version"})

    extension.routes[FISH] = redirect
    await register(api, extension.authority)
    await register(api, served.ca.read_bytes(), "v2.example.test")
    await register(api, b"no certificate", "v3.example.test")
    for path, cause in ((FISH, "redirect"), ("/apis/example.test/v2", "verify failed"), ("/apis/example.test/v3", "")):
        code, status = await rest("GET", path)
        assert code == 503
        assert cause in status["message"]


async def test_a_watch_arrives_in_parts_and_does_not_end_as_complete_when_its_server_dies(api, rest, extension):
    has_read = asyncio.Event()

    async def watch(request):
        response = web.StreamResponse()
        await response.prepare(request)
        await response.write(b"first\n")
        await has_read.wait()
        request.transport.abort()
        return response

    extension.routes[FISH] = watch
    await register(api, extension.authority)
    async with rest.request("GET", f"{FISH}?watch=1") as response:
        assert await response.content.readline() == b"first\n"
        has_read.set()
        with pytest.raises(aiohttp.ClientPayloadError):
            await response.read()


async def test_a_metrics_server_replaces_the_built_in_metrics_but_no_server_replaces_a_stored_kind(
    api, rest, extension
):
    nodes = "/apis/metrics.k8s.io/v1beta1/nodes"
    extension.routes |= {nodes: {"kind": "Theirs"}, "/apis/apps/v1/deployments": {"kind": "Theirs"}}
    await register(api, extension.authority, "v1beta1.metrics.k8s.io")
    await register(api, extension.authority, "v1.apps")
    assert (await rest("GET", nodes))[1]["kind"] == "Theirs"
    assert (await rest("GET", "/apis/apps/v1/deployments"))[1]["kind"] == "DeploymentList"


async def test_a_namespace_goes_after_its_objects_and_waits_for_no_server_of_metrics(served, api, extension):
    async def reason(name):
        return getattr(condition(await api.apiservices.get(name), "Available"), "reason", "")

    async def obstacles():
        return " ".join(each.message for each in (await api.namespaces.get("pond")).status.conditions)

    async def is_gone():
        return not await api.namespaces.list(field_selector="metadata.name=pond")

    async def delete(_):
        return web.json_response(stored.pop())

    stored = [{"metadata": {"name": "a"}}]
    extension.routes |= {f"{API}/namespaces/pond/fish": {"items": stored}, f"{API}/namespaces/pond/fish/a": delete}
    await register(api, extension.authority)
    await register(api, extension.authority, "v2.example.test")
    await register(api, extension.authority, "v1beta1.external.metrics.k8s.io", service="absent")
    await create(api, "v1", "Namespace", "pond")
    async with run_controllers(served, monitor_grace_s=3600):
        assert await eventually(lambda: reason("v1.example.test"), 60) == "Passed"
        assert await eventually(lambda: reason("v2.example.test"), 60) == "FailedDiscoveryCheck"
        assert await eventually(lambda: reason("v1beta1.external.metrics.k8s.io"), 60) == "ServiceNotFound"
        await api.namespaces.delete("pond")
        assert "APIService v2.example.test is unavailable" in await eventually(obstacles, 60)
        await api.apiservices.delete("v2.example.test")
        await eventually(is_gone, 60)
    assert not stored


@pytest.mark.parametrize("kind", ["External", "Object"])
async def test_an_autoscaler_reads_the_metrics_of_an_adapter(served, api, extension, kind):
    async def values(request):
        assert request.query["labelSelector" if kind == "External" else "metricLabelSelector"] == "queue=mail"
        return web.json_response({"items": [{"value": "20"}, {"value": "9500m"}]})

    async def new_replicas():
        return {(await api.deployments.get("web")).spec.replicas} - {1}

    extension.routes["/apis/external.metrics.k8s.io/v1beta1/namespaces/default/length"] = values
    extension.routes["/apis/custom.metrics.k8s.io/v1beta2/namespaces/default/deployments.apps/web/length"] = values
    await register(api, extension.authority, "v1beta1.external.metrics.k8s.io")
    await register(api, extension.authority, "v1beta2.custom.metrics.k8s.io")
    template = {"metadata": {"labels": {"a": "b"}}, "spec": {"containers": [{"name": "a", "image": "a"}]}}
    await create(
        api, "apps/v1", "Deployment", "web", spec={"selector": {"matchLabels": {"a": "b"}}, "template": template}
    )
    target = {"apiVersion": "apps/v1", "kind": "Deployment", "name": "web"}
    source = {
        "metric": {"name": "length", "selector": {"matchLabels": {"queue": "mail"}}},
        "target": {"type": "AverageValue", "averageValue": "10"},
        **({"describedObject": target} if kind == "Object" else {}),
    }
    spec = {"scaleTargetRef": target, "maxReplicas": 9, "metrics": [{"type": kind, kind.lower(): source}]}
    await create(api, "autoscaling/v2", "HorizontalPodAutoscaler", "web", spec=spec)
    async with run_controllers(served, monitor_grace_s=3600):
        assert await eventually(new_replicas, 60) == {3}


async def test_servers_can_read_how_to_recognise_the_apiserver():
    name = "extension-apiserver-authentication"
    async with testing.control_plane("controllers") as plane:
        selected = {"namespace": "kube-system", "field_selector": f"metadata.name={name}"}
        [found] = await eventually(lambda: plane.api.configmaps.list(**selected), 60)
        assert json.loads(found.data["requestheader-allowed-names"]) == ["kube-apiserver"]
        assert "BEGIN CERTIFICATE" in found.data["requestheader-client-ca-file"]
        assert (await plane.api.roles.get(f"{name}-reader", namespace="kube-system")).rules[0].resource_names == [name]


@pytest.mark.parametrize("target", ["pods/https:fish:8443", "services/https:fish:443"])
async def test_the_permission_for_proxy_is_enough(served, api, rest, extension, agent, target, tmp_path):
    async def page(_):
        return web.Response(text='<a href="/b"> src=/c <img src=//d/e>', content_type="text/html")

    extension.routes |= {"/echo": echo, "/": page}
    await create(api, "v1", "Pod", "fish", spec={"nodeName": "n1", "containers": [{"name": "a", "image": "a"}]})
    reader = await client_with(api, rest, groups=[""], resources=["pods/proxy", "services/proxy"], verbs=["get"])
    prefix = f"/api/v1/namespaces/default/{target}/proxy"
    _, seen = await reader("GET", f"{prefix}/echo?a=b")
    assert (seen["url"], seen["client"], agent.asked) == ("/echo?a=b", None, [("default", "fish", 8443)])
    assert seen.keys().isdisjoint({"authorization", "x-remote-user"})
    assert (await reader("POST", f"{prefix}/echo"))[0] == 403
    for client in (reader, rest):
        async with client.request("GET", f"{prefix}/") as response:
            assert await response.text() == f'<a href="{prefix}/b"> src=/c <img src=//d/e>'
    rule = {"apiGroups": [""], "apiVersions": ["v1"], "operations": ["CONNECT"], "resources": ["*/proxy"]}
    async with webhook_server(tmp_path, lambda request: denied(request["object"]["path"])) as server:
        await enforce(served, api, configuration("Validating", server.client_config(), rules=[rule]))
        assert (await reader("GET", f"{prefix}/echo"))[1]["message"].endswith("denied the request: /echo")
