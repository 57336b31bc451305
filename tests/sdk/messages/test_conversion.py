"""Messages take what people write."""

from __future__ import annotations

import operator
from collections.abc import Callable
from datetime import UTC, datetime, timedelta
from decimal import Decimal
from pathlib import Path
from typing import Any

import pytest
import yaml
from steersman import kinds
from steersman.apps.v1 import DeploymentSpec
from steersman.core.v1 import Container, Pod, ResourceRequirements, ServicePort, Volume
from steersman.messages import codec
from steersman.meta.v1 import LabelSelector, ObjectMeta

ROOT = Path(__file__).resolve().parents[3]


def test_fields_of_inlined_messages_are_written_and_read_as_in_manifests() -> None:
    volume = Volume(name="settings", config_map={"name": "web"})
    assert codec.encode(volume) == {"name": "settings", "configMap": {"name": "web"}}
    assert volume.config_map.name == volume.volume_source.config_map.local_object_reference.name == "web"
    volume.config_map.name = "other"
    assert volume.config_map.name == "other"


def test_an_inlined_message_and_its_fields_exclude_each_other() -> None:
    source = {"empty_dir": {}}
    with pytest.raises(TypeError, match="config_map is a part of volume_source: give only one of them"):
        Volume(volume_source=source, config_map={"name": "web"})
    with pytest.raises(TypeError, match="volume_source is given beside its own fields"):
        Volume(config_map={"name": "web"}, volume_source=source)
    assert source == {"empty_dir": {}}


def test_messages_lists_and_maps_can_be_assigned() -> None:
    container = Container(name="web", ports=[{"containerPort": 80}])
    container.resources = {"requests": {"cpu": "250m", "memory": 1024}, "limits": {"cpu": Decimal("0.5")}}
    container.env = [{"name": "A", "value": "1"}]
    container.ports.append({"name": "https", "container_port": 443})
    container.ports.extend([{"container_port": 1}, container.ports[0]])
    container.resources.requests["example.com/gpu"] = 2
    assert codec.encode(container) == {
        "name": "web",
        "ports": [
            {"containerPort": 80},
            {"name": "https", "containerPort": 443},
            {"containerPort": 1},
            {"containerPort": 80},
        ],
        "resources": {
            "requests": {"cpu": "250m", "example.com/gpu": "2", "memory": "1024"},
            "limits": {"cpu": "0.5"},
        },
        "env": [{"name": "A", "value": "1"}],
    }
    container.resources, container.ports = None, []
    assert not container.HasField("resources")
    assert len(container.ports) == 0


def test_assigning_a_message_copies_it() -> None:
    first, second = Container(resources={"limits": {"cpu": "1"}}), Container()
    second.resources = first.resources
    second.resources = second.resources
    second.resources.limits["cpu"] = "2"
    assert first.resources.limits["cpu"] == 1
    assert second.resources.limits["cpu"] == 2


def test_ports_and_limits_take_an_integer_or_a_string() -> None:
    port = ServicePort(port=80, target_port=8080)
    assert port.target_port == 8080
    assert operator.ne(port.target_port, 8080) is False
    port.target_port = "http"
    assert port.target_port == "http"
    assert port.target_port != 0
    spec = DeploymentSpec(strategy={"rollingUpdate": {"maxSurge": "50%", "max_unavailable": 0}})
    assert codec.encode(spec)["strategy"] == {"rollingUpdate": {"maxSurge": "50%", "maxUnavailable": 0}}


def test_dictionaries_have_the_names_of_manifests_or_of_python() -> None:
    wanted = LabelSelector(match_labels={"app": "web"})
    assert DeploymentSpec(selector={"matchLabels": {"app": "web"}}).selector == wanted
    assert DeploymentSpec(selector={"match_labels": {"app": "web"}}).selector == wanted


def test_times_are_datetimes() -> None:
    moment = datetime(2026, 1, 31, 12, tzinfo=UTC)
    assert ObjectMeta(creation_timestamp=moment).creation_timestamp.ToDatetime(UTC) == moment


def test_the_dictionaries_of_manifests_make_the_same_objects() -> None:
    documents = [each for each in yaml.safe_load_all((ROOT / "examples/web.yaml").read_text()) if each]
    assert documents
    for document in documents:
        kind = kinds.by_api(document.pop("apiVersion"), document.pop("kind"))
        assert kind.message(**document) == codec.decode(kind.message, document)


def test_times_compare_and_subtract() -> None:
    noon = datetime(2026, 1, 31, 12, tzinfo=UTC)
    older, newer = (ObjectMeta(creation_timestamp=noon + timedelta(hours=hours)) for hours in (0, 1))
    assert max([older, newer], key=lambda each: each.creation_timestamp) is newer
    assert older.creation_timestamp == noon
    assert older.creation_timestamp != newer.creation_timestamp > noon
    assert older.creation_timestamp <= datetime(2026, 1, 31, 12)
    hour = timedelta(hours=1)
    assert newer.creation_timestamp - older.creation_timestamp == hour
    assert newer.creation_timestamp - noon == hour
    assert noon + 2 * hour - newer.creation_timestamp == hour
    with pytest.raises(TypeError):
        assert older.creation_timestamp < 5  # type: ignore[operator]


def test_quantities_calculate() -> None:
    asked = ResourceRequirements(requests={"cpu": "250m", "memory": "1Gi"}).requests
    assert 4 - asked["cpu"] == Decimal("3.75")
    assert asked["memory"] - asked["memory"] / 2 == 2**29
    assert 2 * asked["cpu"] == asked["cpu"] * "2"
    assert (float(asked["cpu"]), int(asked["memory"])) == (0.25, 2**30)
    with pytest.raises(TypeError):
        asked["cpu"] * []  # type: ignore[operator]


def test_quantities_add_up() -> None:
    containers = [Container(resources={"requests": {"cpu": cpu}}) for cpu in ("250m", "1")]
    asked = sum(container.resources.requests["cpu"] for container in containers)
    assert Container(resources={"requests": {"cpu": 2 * asked}}).resources.requests["cpu"] == "2500m"


def test_quantities_compare_by_value() -> None:
    asked = ResourceRequirements(requests={"cpu": "250m", "memory": "1Gi"}).requests
    assert asked["cpu"] == "0.25"
    assert operator.ne(asked["cpu"], "0.25") is False
    assert asked["cpu"] == ResourceRequirements(requests={"cpu": "0.25"}).requests["cpu"]
    assert asked["cpu"] != "250"
    assert asked["cpu"] != "much"
    assert asked["memory"] == 2**30
    assert "100m" < asked["cpu"] < 1 <= asked["memory"]
    assert asked["cpu"] < asked["memory"]


@pytest.mark.parametrize(
    ("wrong", "text"),
    [
        (lambda: Pod(spec={"containers": [{"name": 5}]}), r"Pod: spec.containers\[0\].name: expected a string, got 5"),
        (lambda: Pod(spec={"containers": [{"nam": "a"}]}), r"containers\[0\].nam: unknown field; did you mean 'name'"),
        (lambda: Pod(spec={"containers": {"name": "a"}}), "spec.containers: expected a list"),
        (lambda: Container(command="sleep 5"), "Container: command: expected a list, got 'sleep 5'"),
        (lambda: Pod(spec={"containers": [{"args": "-v"}]}), r"Pod: spec.containers\[0\].args: expected a list"),
        (lambda: setattr(Container(), "args", "-v"), "Container: args: expected a list, got '-v'"),
        (lambda: Container({"name": "web"}), r"Container.__init__\(\) takes 1 positional argument"),  # type: ignore[misc]
        (lambda: Pod(metadata="web"), "metadata: expected a ObjectMeta or a dictionary, got 'web'"),
        (lambda: ServicePort(port="80"), "ServicePort: port: expected an integer"),
        (lambda: Container().ports.add(container_port="a"), "ContainerPort: container_port: expected an integer"),
        (lambda: setattr(Container(), "resources", {"requests": 5}), "resources.requests: expected a dictionary"),
        (lambda: setattr(Container(), "image", 5), "image: expected a string, got 5"),
        (lambda: setattr(Container(), "imagePullPolicy", ""), "Container: .* imagePullPolicy is image_pull_policy in"),
    ],
)
def test_errors_name_the_field_and_its_type(wrong: Callable[[], Any], text: str) -> None:
    with pytest.raises((AttributeError, TypeError, ValueError), match=text):
        wrong()


def test_a_failed_change_changes_nothing() -> None:
    container = Container(name="web", ports=[{"container_port": 80}], resources={"limits": {"cpu": "1"}})
    before = Container()
    before.CopyFrom(container)
    with pytest.raises(TypeError):
        container.resources = {"limits": {"cpu": []}}
    with pytest.raises(TypeError):
        container.ports.add(container_port="a")
    with pytest.raises(TypeError):
        container.resources.limits["cpu"] = []
    assert container == before
