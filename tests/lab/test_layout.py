"""The pure functions of a lab: names, addresses, configuration."""

from __future__ import annotations

import configparser
import io
import shlex
from pathlib import Path

import pytest

from host.plan.cluster_settings import ClusterSettings
from host.runtime import containerd
from host.services import supervisor
from lab import services
from lab.layout import Lab, LayoutError


def test_names_and_addresses_follow_from_the_name() -> None:
    lab = Lab("a", 3, Path("/x"))
    assert [str(machine.address) for machine in lab.machines] == [
        "198.18.0.1",
        "198.18.0.11",
        "198.18.0.12",
        "198.18.0.13",
    ]
    assert [machine.namespace for machine in lab.machines] == [
        "steer-a.control",
        "steer-a.n1",
        "steer-a.n2",
        "steer-a.n3",
    ]
    assert not Lab("ab").control.namespace.startswith(lab.namespace_prefix)


@pytest.mark.parametrize("name", ["", "A", "a.b", "a/b", "-a", "a" * 30, "../x"])
def test_names_that_would_not_do_are_refused(name: str) -> None:
    with pytest.raises(LayoutError):
        Lab(name)


def test_a_lab_too_large_or_too_deep_is_refused() -> None:
    with pytest.raises(LayoutError, match="1 to 32"):
        Lab("a", 33)
    with pytest.raises(LayoutError, match="too long a path"):
        Lab("a", 1, Path("/" + "x" * 80))


def test_every_service_is_supervised_and_started_again() -> None:
    lab = Lab("a", 1, Path("/x"))
    for machine, programs in (
        (lab.control, services.control_programs(lab, lab.control, ClusterSettings())),
        (lab.nodes[0], services.node_programs(lab, lab.nodes[0], ClusterSettings())),
    ):
        parsed = configparser.RawConfigParser()
        parsed.read_file(io.StringIO(supervisor.configuration(machine, programs)))
        for program in programs:
            section = parsed[f"program:{program.name}"]
            assert section["autorestart"] == "true"
            words = shlex.split(section["command"].replace("%%", "%"))
            words = words[words.index(program.command[0]) :]
            assert words[: len(program.command)] == program.command
            assert words[len(program.command) :] in ([], ["--log-level=info"])
    names = [p.name for p in services.control_programs(lab, lab.control, ClusterSettings())]
    assert names == ["store", "apiserver", "scheduler", "controllers", "cloud-provider", "cloud-controllers"]


@pytest.mark.parametrize(
    ("lower", "text"), [(True, "restrict_oom_score_adj = false"), (False, "restrict_oom_score_adj = true")]
)
def test_containerd_is_told_what_the_machine_allows(lower: bool, text: str) -> None:
    import tomllib

    node = Lab("a", 1, Path("/x")).nodes[0]
    configuration = containerd.configuration(node, lower_oom_score=lower)
    assert text in configuration
    assert tomllib.loads(configuration)["grpc"]["address"] == str(node.containerd_socket)


@pytest.mark.needs("crun")
def test_containers_are_started_by_crun_unless_it_refuses_the_cgroups(tmp_path: Path) -> None:
    assert containerd.oci_runtime(has_own_cgroup_mounts=False, cgroups=tmp_path) == "crun"

    controllers = tmp_path / "unified" / "cgroup.controllers"
    controllers.parent.mkdir()
    controllers.write_text("\n")
    assert containerd.oci_runtime(has_own_cgroup_mounts=False, cgroups=tmp_path) == "crun"

    controllers.write_text("hugetlb\n")
    assert containerd.oci_runtime(has_own_cgroup_mounts=False, cgroups=tmp_path) == "runc"
    assert containerd.oci_runtime(has_own_cgroup_mounts=True, cgroups=tmp_path) == "crun"


@pytest.mark.parametrize(
    ("crun", "daemon", "expected"),
    [
        ("1.8.1", "1.6.20~ds1", "crun"),
        ("1.8.1", "v2.1.9", "runc"),
        ("1.14.1", "1.7.24", "runc"),
        ("1.21", "v2.1.9", "crun"),
    ],
)
def test_an_old_crun_is_not_used_with_a_new_containerd(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, crun: str, daemon: str, expected: str
) -> None:
    for name, line in (("crun", f"crun version {crun}"), ("containerd", f"containerd containerd/v2 {daemon}")):
        (tmp_path / name).write_text(f"#!/bin/sh\necho {line}\n")
        (tmp_path / name).chmod(0o755)
    monkeypatch.setenv("PATH", str(tmp_path))
    assert containerd.oci_runtime(has_own_cgroup_mounts=True) == expected
