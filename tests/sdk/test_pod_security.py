"""The checks of the pod security standards, one by one."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

import pytest
from steersman.core.v1 import Pod
from steersman.rules.pods import pod_security

from tests.support.messages import fill

CHECKS = (*pod_security._BASELINE, *pod_security._RESTRICTED)


@pytest.mark.parametrize("check", CHECKS, ids=lambda check: check.__name__.strip("_"))
def test_a_check_reads_pods_that_have_every_field(check: Callable[[Any, Any], Any]) -> None:
    pod = fill(Pod())
    list(check(pod.metadata, pod.spec))


def _container(pod: Any, kind: str) -> Any:
    made = getattr(pod.spec, kind).add()
    return made.ephemeral_container_common if kind == "ephemeral_containers" else made


def _host_probe(name: str) -> Callable[[Any], None]:
    def change(container: Any) -> None:
        getattr(container, name).handler.http_get.host = "192.0.2.1"

    return change


def _host_hook(container: Any) -> None:
    container.lifecycle.pre_stop.tcp_socket.host = "192.0.2.1"


def _set(**values: Any) -> Callable[[Any], None]:
    def change(container: Any) -> None:
        for name, value in values.items():
            here: Any = container.security_context
            *way, last = name.split("__")
            for part in way:
                here = getattr(here, part)
            if isinstance(value, list):
                getattr(here, last).extend(value)
            else:
                setattr(here, last, value)

    return change


@pytest.mark.parametrize("kind", ["containers", "init_containers", "ephemeral_containers"])
@pytest.mark.parametrize(
    ("change", "told"),
    [
        (_host_probe("liveness_probe"), "name a host"),
        (_host_probe("readiness_probe"), "name a host"),
        (_host_probe("startup_probe"), "name a host"),
        (_host_hook, "name a host"),
        (_set(privileged=True), "privileged"),
        (_set(capabilities__add=["NET_ADMIN"]), "capability NET_ADMIN"),
        (_set(windows_options__host_process=True), "hostProcess"),
        (_set(app_armor_profile__type="Unconfined"), "appArmorProfile"),
        (_set(se_linux_options__type="spc_t"), "seLinuxOptions.type"),
        (_set(se_linux_options__user="u"), "seLinuxOptions.user"),
        (_set(proc_mount="Unmasked"), "procMount"),
        (_set(seccomp_profile__type="Unconfined"), "seccompProfile"),
        (lambda container: container.ports.add(host_port=80), "hostPort"),
    ],
)
def test_the_baseline_level_checks_every_container(kind: str, change: Callable[[Any], None], told: str) -> None:
    pod = Pod()
    container = _container(pod, kind)
    assert pod_security.violations("baseline", pod.metadata, pod.spec) == []
    change(container)
    (found,) = pod_security.violations("baseline", pod.metadata, pod.spec)
    assert told in found


def test_a_pod_with_ordinary_probes_and_hooks_passes() -> None:
    pod = Pod()
    container = _container(pod, "containers")
    for name in ("liveness_probe", "readiness_probe", "startup_probe"):
        getattr(container, name).handler.http_get.path = "/healthz"
    container.lifecycle.pre_stop.exec.command.append("sync")
    assert pod_security.violations("baseline", pod.metadata, pod.spec) == []
