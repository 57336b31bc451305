"""Results that are remembered by the content of a message."""

from __future__ import annotations

from steersman.core.v1 import Container, PodSpec, Volume
from steersman.messages.memo import MESSAGE_BYTES_MAX, by_content
from steersman.rules.defaults.pod import pod as set_defaults
from steersman.rules.validation import quantities
from steersman.rules.validation.pods.pod import of_spec


def test_a_function_runs_once_for_equal_small_messages_and_equal_arguments():
    calls = []

    @by_content
    def shout(message, end):
        calls.append(message.name[:5])
        message.name += end
        return message.name

    given, large = Container(name="web"), Container(name="x" * MESSAGE_BYTES_MAX)
    results = [shout(given, "!"), shout(Container(name="web"), "!"), shout(given, "?"), shout(Volume(name="web"), "!")]
    assert (results, given.name) == (["web!", "web!", "web?", "web!"], "web")
    assert shout(large, "!") == shout(large, "!")
    assert calls == ["web"] * 3 + ["xxxxx"] * 2


def test_a_container_that_was_valid_in_one_pod_is_checked_against_the_next():
    spec = PodSpec()
    spec.volumes.add(name="data")
    container = spec.containers.add(name="web", image="web:1")
    container.volume_mounts.add(name="data", mount_path="/data")
    container.ports.add(container_port=80, host_port=80)
    set_defaults(spec)
    assert of_spec(spec) == []
    spec.containers.add(name="other", image="web:1").ports.add(container_port=80, host_port=80)
    set_defaults(spec)
    assert [each.field for each in of_spec(spec)] == ["spec.containers[1].ports[0].hostPort"]
    del spec.containers[1], spec.volumes[0]
    assert [each.field for each in of_spec(spec)] == ["spec.containers[0].volumeMounts[0].name"]


def test_the_quantities_of_equal_containers_are_rewritten_each_time():
    for _ in range(2):
        spec = PodSpec()
        spec.containers.add().resources.limits["cpu"] = "0.5"
        assert quantities.canonicalize(spec).rewritten
        assert spec.containers[0].resources.limits["cpu"].value == "500m"
