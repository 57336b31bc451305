"""Tables and OpenAPI documents of the addon kube-api, against kube-apiserver's for the same objects."""

import json
import os
import random
from contextlib import closing
from datetime import UTC, datetime
from pathlib import Path

import pytest
from steersman import kinds
from steersman.custom_resources.kind import kinds_of
from steersman.messages import codec

from addons.kube_api.encoding import tables
from addons.kube_api.openapi import schemas, v2, v3
from addons.kube_api.rest.resources import Catalog
from tests.sdk import manifests
from tests.support.apiserver.server import api as api
from tests.support.apiserver.server import identities as identities
from tests.support.apiserver.server import served as served
from tests.support.eventually import eventually_sync
from tests.support.kubernetes import KubernetesPlane

pytestmark = pytest.mark.timeout(600)

CONSTRAINTS = Path(schemas.__file__).with_name("constraints.json")
# The sample manifests name objects and webhooks that do not exist.
NO_ADMISSION = (
    "ServiceAccount,MutatingAdmissionWebhook,ValidatingAdmissionWebhook,ValidatingAdmissionPolicy,ResourceQuota,"
    "LimitRanger,Priority,RuntimeClass,NamespaceLifecycle"
)
LONG_AGO = "2001-01-01T00:00:00Z"
FIELDS = {
    "count": {"type": "integer", "minimum": 1, "default": 2},
    "port": {"x-kubernetes-int-or-string": True, "anyOf": [{"type": "integer"}, {"type": "string"}]},
    "maybe": {"type": "object", "nullable": True, "properties": {"a": {"type": "string"}}},
    "free": {"type": "object", "x-kubernetes-preserve-unknown-fields": True, "properties": {"a": {"type": "string"}}},
    "tags": {"type": "array", "items": {"type": "string", "enum": ["a", "b"]}, "x-kubernetes-list-type": "set"},
    "sizes": {"type": "object", "additionalProperties": {"type": "number", "nullable": True}},
    "since": {"type": "string", "format": "date-time"},
    "on": {"type": "boolean"},
}
COLUMNS = [
    {"name": f"{path} as {kind}", "type": kind, "jsonPath": f".spec.{path}"}
    for kind in ("string", "integer", "number", "boolean", "date")
    for path in ("count", "tags", "tags[*]", "sizes.a", "since", "on", "free")
]
SPEC = {"type": "object", "required": ["count", "maybe"], "properties": FIELDS}
DEFINITION = {
    "apiVersion": "apiextensions.k8s.io/v1",
    "kind": "CustomResourceDefinition",
    "metadata": {"name": "samples.example.test"},
    "spec": {
        "group": "example.test",
        "scope": "Cluster",
        "names": {"kind": "Sample", "plural": "samples"},
        "versions": [
            {
                "name": "v1",
                "served": True,
                "storage": True,
                "additionalPrinterColumns": COLUMNS,
                "schema": {"openAPIV3Schema": {"type": "object", "properties": {"spec": SPEC}}},
            }
        ],
    },
}


@pytest.fixture(scope="module")
def kubernetes(tmp_path_factory):
    """Yield a function that returns the JSON of a response of kube-apiserver; None for an error."""

    def request(path, method="GET", body=None, **headers):
        text = body and json.dumps(body, default=str)
        connection.request(method, path, text, {"Content-Type": "application/json", **headers})
        response = connection.getresponse()
        data = response.read()
        return json.loads(data) if response.status < 300 else None

    with closing(KubernetesPlane(tmp_path_factory.mktemp("kubernetes"))) as plane:
        plane.start(f"--disable-admission-plugins={NO_ADMISSION}")
        with closing(plane.connect()) as connection:
            eventually_sync(lambda: request("/openapi/v3/apis/apiregistration.k8s.io/v1"), 60)
            yield request


def collection(kind, namespace=""):
    root = f"/apis/{kind.api_version}" if kind.group else "/api/v1"
    return f"{root}/namespaces/{namespace}/{kind.plural}" if kind.namespaced and namespace else f"{root}/{kind.plural}"


def table_differences(kubernetes, kind):
    table = kubernetes(
        f"{collection(kind)}?includeObject=Object", Accept="application/json;as=Table;v=v1;g=meta.k8s.io"
    )
    columns = tables.columns(kind)
    assert [each.definition for each in columns] == [{**each, "description": ""} for each in table["columnDefinitions"]]
    for row in table["rows"]:
        fields = {name: value for name, value in row["object"].items() if name not in ("apiVersion", "kind")}
        obj = codec.decode(kind.message, fields)
        for column, theirs in zip(columns, row["cells"], strict=True):
            ours = column.cell(obj, datetime.now(UTC))
            if ours != theirs and column.definition["name"] != "Age":
                yield f"{kind.kind}, {column.definition['name']}: {ours!r} for {theirs!r}: {fields.get('status')}"


def test_the_tables_of_built_in_kinds(kubernetes):
    for manifest in manifests.documents():
        kind = kinds.by_api(manifest["apiVersion"], manifest["kind"])
        kubernetes(collection(kind, manifest["metadata"].get("namespace", "default")), "POST", manifest)
    common = [kind for kind in kinds.built_in() if kubernetes(collection(kind))]
    assert len(common) > 40
    assert not "\n".join(each for kind in common for each in table_differences(kubernetes, kind))


def container_status(chance, name):
    state = chance.choice(
        [
            *[{"running": {}}, {"terminated": {"exitCode": 0, "reason": "Completed"}}] * 3,
            *({"waiting": {"reason": reason}} for reason in ("PodInitializing", "CrashLoopBackOff")),
            *({"terminated": {"exitCode": 1, **more}} for more in ({}, {"reason": "Error"}, {"signal": 9})),
        ]
    )
    return {
        "name": name,
        "state": state,
        "started": "running" in state,
        "ready": "running" in state and chance.random() < 0.7,
        "restartCount": chance.randrange(3),
        "lastState": chance.choice([{}, {"terminated": {"exitCode": 1, "finishedAt": LONG_AGO}}]),
    }


def test_the_cells_of_pods_in_random_states(kubernetes):
    chance = random.Random(1)
    kind = kinds.by_api("v1", "Pod")
    for number in range(200):
        path = f"{collection(kind, 'default')}/p{number}"
        first = [{"name": name, "image": "i", "restartPolicy": chance.choice([None, "Always"])} for name in "ab"]
        spec = {"initContainers": first[: number % 3], "containers": [{"name": name, "image": "i"} for name in "cd"]}
        metadata = {"name": f"p{number}", "finalizers": ["example.test/keep"]}
        pod = kubernetes(collection(kind, "default"), "POST", {"metadata": metadata, "spec": spec})
        pod["status"] |= {
            "phase": chance.choice(["Pending", "Running", "Failed"]),
            "conditions": [{"type": name, "status": str(chance.random() < 0.5)} for name in ("Initialized", "Ready")],
            "initContainerStatuses": [container_status(chance, each["name"]) for each in spec["initContainers"]],
            "containerStatuses": [container_status(chance, name) for name in "cd"],
        }
        assert kubernetes(f"{path}/status", "PUT", pod)
        assert number % 10 or kubernetes(path, "DELETE")
    assert not "\n".join(table_differences(kubernetes, kind))


async def test_the_table_and_the_schema_of_a_custom_kind(kubernetes, api):
    assert kubernetes("/apis/apiextensions.k8s.io/v1/customresourcedefinitions", "POST", DEFINITION)
    definition = await api.customresourcedefinitions.create(codec.decode_object(DEFINITION))
    spec = {"maybe": {}, "tags": ["a", "b"], "sizes": {"a": 1.5}, "since": LONG_AGO, "on": False}
    sample = {"apiVersion": "example.test/v1", "kind": "Sample", "metadata": {"name": "a"}, "spec": spec}
    eventually_sync(lambda: kubernetes("/apis/example.test/v1/samples", "POST", sample), 60)
    assert not "\n".join(table_differences(kubernetes, *kinds_of(definition)))
    catalog = Catalog()
    catalog.on_definition(None, definition)
    name = "test.example.v1.Sample"
    theirs = eventually_sync(lambda: kubernetes("/openapi/v2")["definitions"].get(name), 60)
    assert v2.document(catalog.groups)["definitions"][name]["properties"]["spec"] == theirs["properties"]["spec"]


def flattened(by_name):
    """Return schemas and their fields by name."""
    fields = {f"{name}.{key}": it for name, each in by_name.items() for key, it in each.get("properties", {}).items()}
    return by_name | fields


def test_required_fields_enums_and_defaults(kubernetes):
    found = {}
    for group, versions in Catalog().groups.items():
        for version, resources in versions.items():
            document = kubernetes(f"/openapi/v3/apis/{group}/{version}" if group else "/openapi/v3/api/v1")
            ours = flattened(v3.document(resources.values())["components"]["schemas"])
            for name, theirs in flattened(document["components"]["schemas"] if document else {}).items():
                facts = {
                    key: theirs[key]
                    for key in ("required", "enum", "default", "x-kubernetes-map-type")
                    if theirs.get(key)
                }
                if facts and name in ours and not name.endswith("List"):
                    found[name] = facts
                    assert os.environ.get("STEER_REWRITE") or facts.items() <= ours[name].items(), name
    text = "{\n" + ",\n".join(f'"{name}": {json.dumps(found[name])}' for name in sorted(found)) + "\n}\n"
    if os.environ.get("STEER_REWRITE"):
        CONSTRAINTS.write_text(text)
    assert CONSTRAINTS.read_text() == text


def merge_rules(schema):
    """Return the part of a schema that decides how a client validates and merges a value."""
    kept = {key: value for key, value in schema.items() if key not in ("description", "enum", "properties")}
    kept.pop("x-kubernetes-unions", None)
    if schema.get("type") != "array":
        kept.pop("x-kubernetes-list-type", None)
    if "$ref" in kept:
        # One message here has both precisions, and the schema in a definition is plain JSON.
        kept["$ref"] = (
            kept["$ref"].replace("MicroTime", "Time").replace("JSONSchemaProps", "RawExtension").split(".")[-1]
        )
    return {key: merge_rules(value) if isinstance(value, dict) else value for key, value in kept.items()}


def test_every_field_has_the_type_and_the_merge_rules_of_kubernetes(kubernetes):
    ours = v2.document(Catalog().groups)["definitions"]
    common = {name: each for name, each in kubernetes("/openapi/v2")["definitions"].items() if name in ours}
    assert len(common) > 450
    ours = flattened(ours)
    pairs = {name: (merge_rules(ours[name]), merge_rules(each)) for name, each in flattened(common).items()}
    assert not "\n".join(f"{name}: {one} for {other}" for name, (one, other) in pairs.items() if one != other)
