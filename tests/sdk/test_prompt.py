"""Objects at a Python prompt and in notebooks."""

from __future__ import annotations

import inspect
from datetime import UTC, datetime

import steersman
from steersman._client.object_list import ROWS_MAX, ObjectList
from steersman.coordination.v1 import Lease
from steersman.core.v1 import ConfigMap, Container, Pod, ServicePort, Volume
from steersman.meta.v1 import ManagedFieldsEntry, ObjectMeta


def pod(name: str) -> Pod:
    return Pod(metadata={"name": name, "namespace": "default"}, status={"phase": "Running"})


def test_objects_look_like_manifests() -> None:
    made = ConfigMap(metadata={"name": "it"}, data={"a": "1"})
    assert repr(made) == "apiVersion: v1\nkind: ConfigMap\nmetadata:\n  name: it\ndata:\n  a: '1'\n"
    assert str(Container(name="web", resources={"limits": {"cpu": "1"}})).startswith("name: web\nresources:\n")
    # Values that are no JSON are shown as protobuf does.
    assert "no JSON" in repr(ManagedFieldsEntry(fields_v1={"raw": b"no JSON"}))


def test_parts_of_objects_look_like_those_of_manifests() -> None:
    made = Container(ports=[{"name": "http", "container_port": 80}], resources={"limits": {"cpu": "250m"}})
    assert repr(made.ports) == "- containerPort: 80\n  name: http\n"
    assert repr(made.resources.limits) == "{'cpu': '250m'}"
    assert f"{made.resources.limits['cpu']:>6}" == "  250m"
    port = ServicePort(port=80, target_port=8080)
    assert f"{port.target_port}" == "8080"
    port.target_port = "http"
    assert repr(port.target_port) == "'http'"
    meta = ObjectMeta(creation_timestamp=datetime(2026, 1, 31, 12, tzinfo=UTC))
    assert str(meta.creation_timestamp) == "2026-01-31T12:00:00Z"
    assert str(meta.deletion_timestamp) == ""
    # Values that are no JSON are shown as protobuf does.
    entries = Lease(metadata={"managed_fields": [{"fields_v1": {"raw": b"no JSON"}}]}).metadata.managed_fields
    assert "no JSON" in repr(entries)


def test_lists_look_like_tables() -> None:
    lines = repr(ObjectList([pod("web-0"), pod("a")])).splitlines()
    assert lines[0].split() == ["NAMESPACE", "NAME", "STATUS", "CREATED"]
    assert lines[1].split() == ["default", "web-0", "Running"]
    assert repr(ObjectList([pod("a")] * (ROWS_MAX + 5))).endswith("... and 5 more")
    assert "<td>web-0</td>" in ObjectList([pod("web-0")])._repr_html_()


def test_classes_have_the_documentation_of_their_fields() -> None:
    text = inspect.getdoc(Container)
    assert text is not None
    assert "image_pull_policy: " in text
    # Also those of inlined messages.
    assert "\nconfig_map: " in (inspect.getdoc(Volume) or "")


def test_constructors_have_a_signature_for_completion() -> None:
    assert str(inspect.signature(Pod)) == "(*, metadata=None, spec=None, status=None)"
    # As in manifests, with the fields of inlined messages.
    assert {"name", "config_map"} <= set(inspect.signature(Volume).parameters)
    assert inspect.getdoc(vars(Volume)["config_map"]) == "The field volume_source.config_map."


def test_the_names_of_the_package_are_those_for_its_users() -> None:
    names = dir(steersman)
    assert {"connect", "Manager", "core", "until"} <= set(names)
    assert not [name for name in names if name.startswith("_") and name != "__version__"]
    assert not {"importlib", "Any", "annotations"} & set(names)
    for name in names:
        getattr(steersman, name)
