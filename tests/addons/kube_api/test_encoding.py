"""Objects of every kind pass through both encodings unchanged."""

import json
import random
import struct
import zlib
from pathlib import Path

import pytest
from steersman import kinds
from steersman.apps.v1 import ControllerRevision
from steersman.core.v1 import Pod
from steersman.messages import codec

from addons.kube_api.encoding import bodies, go_structs, json_form, schema_props, wire
from addons.kube_api.encoding.status import BadRequest, Status
from addons.kube_api.openapi import v3
from addons.kube_api.rest import discovery
from addons.kube_api.rest.resources import Catalog
from component_base.spdy_dictionary import DICTIONARY
from tests.apiserver.objects import deployment
from tests.support.apiserver.fuzz import scramble

KUBERNETES = Path(__file__).parents[2] / "contract" / "proto" / "kubernetes.txt"


def without_empty(value):
    if isinstance(value, dict):
        return {
            name: inner for name, each in value.items() if (inner := without_empty(each)) not in ({}, [], "", 0, None)
        }
    return [without_empty(each) for each in value] if isinstance(value, list) else value


@pytest.mark.parametrize("kind", list(kinds.built_in()), ids=str)
def test_json_has_the_values_of_the_manifest_codec(kind):
    obj = kind.message()
    scramble(obj, random.Random(1), 0.6)
    if kind.kind == "CustomResourceDefinition":
        obj.ClearField("status")
    expected = codec.encode(obj)
    assert without_empty(codec.encode(codec.decode(kind.message, json_form.encode(obj)))) == without_empty(
        codec.encode(codec.decode(kind.message, expected))
    )


def test_the_times_with_microseconds_are_the_ones_of_kubernetes():
    rows = (line.split() for line in KUBERNETES.read_text().splitlines())
    assert {row[1] for row in rows if len(row) == 3 and row[2] == "meta.v1.MicroTime"} == json_form._MICRO_TIMES


def test_embedded_json_cannot_add_fields_to_its_object():
    revision = ControllerRevision(metadata={"name": "a"}, data={"raw": b'{}, "metadata": {"name": "b"}'})
    assert json_form.encode(revision)["data"] is None


async def test_an_object_that_a_client_writes_back_is_unchanged(rest, api):
    made = await api.deployments.create(deployment("web"))
    path = "/apis/apps/v1/namespaces/default/deployments/web"
    _, read = await rest("GET", path)
    assert read["status"] == {} and read["spec"]["template"]["spec"]["containers"][0]["resources"] == {}
    assert (await rest("PUT", path, read))[1]["metadata"]["resourceVersion"] == made.metadata.resource_version


def test_the_empty_values_that_go_writes_in_protobuf_mean_nothing():
    pod = Pod(metadata={"name": "a"})
    pod.spec.containers.add(name="main").readiness_probe.SetInParent()
    sent = Pod.FromString(pod.SerializeToString() + wire.field(2, wire.field(999, "")))
    for empty in (sent.status, sent.metadata.creation_timestamp, sent.spec.containers[0].readiness_probe.handler):
        empty.SetInParent()
    assert bodies.decode(Pod, "Pod", wire.wrap("v1", "Pod", sent.SerializeToString()), bodies.PROTOBUF, None) == pod


def test_an_empty_pointer_is_kept():
    pod = Pod()
    pod.spec.volumes.add(name="cache").volume_source.empty_dir.SetInParent()
    go_structs.drop_empty(pod)
    assert pod.spec.volumes[0].volume_source.HasField("empty_dir")


def test_a_schema_in_protobuf_becomes_json():
    number = wire.field(5, "integer") + wire.varint(11 << 3 | 1) + struct.pack("<d", 0) + wire.field(10, 0)
    number += wire.field(8, wire.field(1, "1"))
    names = wire.field(5, "array") + wire.field(24, wire.field(1, wire.field(5, "string")))
    entries = b"".join(
        wire.field(29, wire.field(1, key) + wire.field(2, each)) for key, each in (("n", number), ("s", names))
    )
    schema = (
        wire.field(1, "") + wire.field(5, "object") + entries + wire.field(30, wire.field(1, 0)) + wire.field(23, "n")
    )
    assert json.loads(schema_props.to_json(schema)) == {
        "type": "object",
        "properties": {
            "n": {"type": "integer", "minimum": 0, "default": 1},
            "s": {"type": "array", "items": {"type": "string"}},
        },
        "additionalProperties": False,
        "required": ["n"],
    }


def test_damaged_protobuf_is_a_bad_request_or_some_object():
    kind, chance = kinds.by_name("crd"), random.Random(1)
    schema = wire.field(5, "object") + wire.field(29, wire.field(1, "a") + wire.field(2, wire.field(13, 3)))
    whole = wire.wrap("v1", kind.kind, wire.field(2, wire.field(7, wire.field(4, wire.field(1, schema)))))
    refused = 0
    for _ in range(2000):
        body = bytearray(whole)
        body[chance.randrange(len(body))] = chance.randrange(256)
        try:
            bodies.decode(kind.message, kind.kind, bytes(body), bodies.PROTOBUF, None)
        except BadRequest:
            refused += 1
    assert refused > 100


def test_every_group_has_its_documents():
    groups = Catalog().groups
    listed = {
        each["metadata"].get("name", "")
        for core in (True, False)
        for each in discovery.aggregated(groups, is_core=core)["items"]
    }
    assert listed == set(groups)
    for versions in groups.values():
        for resources in versions.values():
            document = v3.document(resources.values())
            references = {part.partition('"')[0] for part in json.dumps(document).split("#/components/schemas/")[1:]}
            assert references <= document["components"]["schemas"].keys()


def test_the_exit_code_of_a_failed_command_is_a_failure():
    # Clients read no further after "Success".
    assert Status(200, "NonZeroExitCode").as_document()["status"] == "Failure"


def test_the_dictionary_of_spdy_has_the_checksum_that_clients_send():
    assert zlib.adler32(DICTIONARY) == 0xE3C6A7C2
