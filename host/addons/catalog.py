"""The addons, for clusters of every kind."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from steersman._client import xds

from host import requirements
from host.addons import backup, dashboard, kube_api
from host.errors import ClusterError
from host.plan import control_plane
from host.plan.common_flags import python, tls
from host.plan.control_plane import ControlPlane
from host.services.program import Program


@dataclass(frozen=True)
class AddonSettings:
    """Settings of a cluster that its addons depend on.

    Attributes:
        cluster: name of the cluster.
        enabled: names of the enabled addons.
        has_cloud: whether the control planes have a cloud-controller-manager.
        has_balancers: whether load balancers can reach the services of addons, because these are pods.
    """

    cluster: str
    enabled: Sequence[str] = ()
    has_cloud: bool = False
    has_balancers: bool = False


@dataclass(frozen=True)
class Addon:
    """An addon.

    Attributes:
        name: its name, also of its services.
        summary: its purpose.
        requirement: a file that it needs.
        installation: the commands that install it on Debian.
        ports: the ports of a control plane that its services listen at.
        related: other addons that change the command lines of its services.
        control_programs: returns its services on a machine with a control plane.
        objects: returns its objects in the cluster.
        initial_objects: returns objects that are created if they are missing. Users may replace them, and they stay.
    """

    name: str
    summary: str
    requirement: Path = Path("/")
    installation: str = ""
    ports: Sequence[int] = ()
    related: Sequence[str] = ()
    control_programs: Callable[[ControlPlane, AddonSettings], list[Program]] = lambda *_: []
    objects: Callable[[AddonSettings], list[dict[str, Any]]] = lambda _: []
    initial_objects: Callable[[AddonSettings], list[dict[str, Any]]] = lambda _: []


def _metrics(control: ControlPlane, settings: AddonSettings) -> list[Program]:
    """Return the database of metrics. Each control plane has its own with all metrics, so the loss of one is no gap."""
    command = python(
        "addons.metrics",
        f"--data-dir={control.home / 'metrics'}",
        f"--certificates-dir={control.pki}",
        f"--controllers={control.address}:10252",
        *(["--cloud"] if settings.has_cloud else []),
        *(["--ingress"] if "ingress" in settings.enabled else []),
    )
    return [Program("metrics", command, niceness=10)]


def _ingress(control: ControlPlane, _settings: AddonSettings) -> list[Program]:
    """Return the ingress controller, which is reached at the address of each control plane."""
    address, pki = control.address, control.pki
    command = python(
        "addons.ingress",
        f"--config={pki / 'ingress'}.config",
        f"--data-dir={control.home / 'ingress'}",
        f"--metrics-address={address}:10254",
        f"--xds-address={address}:{xds.PORT}",
        *tls(pki / "ingress.pem", pki / "ca.crt"),
        *([f"--workers={control.workers}"] if control.workers else []),
        # A node has them from its proxy.
        *([] if control.is_node else ["--set-routes"]),
    )
    return [Program("ingress", command, niceness=5)]


def _balancer(settings: AddonSettings) -> list[dict[str, Any]]:
    """Return the Service that gives all ingress controllers one address, which outlives any of them."""
    if not settings.has_balancers:
        return []
    spec = {
        "type": "LoadBalancer",
        "selector": {"app": "ingress"},
        "ports": [{"name": "http", "port": 80}, {"name": "https", "port": 443}],
        # Otherwise the controllers would not see the addresses of clients.
        "externalTrafficPolicy": "Local",
    }
    # The controllers look for this name.
    metadata = {"name": "ingress", "namespace": "kube-system", "labels": {"app": "ingress"}}
    return [{"apiVersion": "v1", "kind": "Service", "metadata": metadata, "spec": spec}]


ADDONS = {
    addon.name: addon
    for addon in (
        Addon(
            backup.NAME,
            "Backups of objects and volumes with restic, by schedule, and their restore",
            Path("/usr/bin/restic"),
            "apt install restic",
            objects=lambda _: backup.objects(),
        ),
        Addon(
            "dashboard",
            "The cluster in a web browser, for users with tokens",
            objects=lambda settings: dashboard.objects(settings.cluster, has_ingress="ingress" in settings.enabled),
            initial_objects=lambda settings: [dashboard.certificate(settings.cluster)],
        ),
        Addon(
            "ingress",
            "Ingresses: requests from outside, by host name and path",
            Path("/usr/lib/nginx/modules/ngx_http_lua_module.so"),
            # Debian starts a server on port 80 of this computer, which the cluster does not need.
            "apt install nginx-light libnginx-mod-http-lua lua-cjson && systemctl disable --now nginx",
            (80, 443, 10254, xds.PORT),
            control_programs=_ingress,
            objects=_balancer,
        ),
        Addon(
            kube_api.NAME,
            "Kubernetes' REST API at kubernetes.default:443, for operators and other programs in pods",
            ports=(kube_api.PORT,),
            control_programs=lambda control, _: [control_plane.kube_api(control, f":{kube_api.PORT}")],
        ),
        Addon(
            "metrics",
            "Metrics of the last 7 days, for steer top pods --since and PromQL",
            Path("/usr/bin/victoria-metrics"),
            "apt install victoria-metrics && systemctl disable --now victoria-metrics",
            (8428,),
            ("ingress",),
            _metrics,
        ),
    )
}
# The other services of `addons/`, which need no switch.
BUILT_IN = {
    "dns": "Names of Services and pods, on each node",
    "image-cache": "Pull-through cache of images, in labs of steer up that have a registry",
    "local-volumes": "Storage driver of the default class, on each node",
    "nfs-volumes": "Storage driver for NFS servers, in the process of local-volumes",
}


class AddonError(ClusterError):
    """An addon does not exist, or did not start; the message says which, and what to do."""


def check_names(names: Sequence[str]) -> None:
    """Check that addons exist. Raises AddonError."""
    for name in names:
        if name in BUILT_IN:
            raise AddonError(f"the addon {name!r} is built in, and cannot be enabled or disabled")
        if name not in ADDONS:
            raise AddonError(f"there is no addon {name!r}; steer addons list shows all")


def missing_packages(names: Sequence[str]) -> list[str]:
    """Return what this computer lacks for addons, with the commands that install it on Debian."""
    return [
        f"packages of the addon {name}; on Debian: {ADDONS[name].installation}"
        for name in names
        if not ADDONS[name].requirement.exists()
    ]


def missing(names: Sequence[str], address: str) -> list[str]:
    """Return what a control plane at an address lacks for addons that do not run yet: packages and free ports."""
    ports = {port: f"addon {name}" for name in names for port in ADDONS[name].ports}
    return [*missing_packages(names), *requirements.used_ports(address, ports)]


def enabled(settings: AddonSettings) -> list[Addon]:
    """Return the enabled addons."""
    # A later version may lack an addon that was enabled.
    return [ADDONS[name] for name in settings.enabled if name in ADDONS]


def control_programs(control: ControlPlane, settings: AddonSettings) -> list[Program]:
    """Return the services of the enabled addons on a machine with a control plane."""
    return [program for addon in enabled(settings) for program in addon.control_programs(control, settings)]


def objects(settings: AddonSettings) -> list[dict[str, Any]]:
    """Return the objects of the enabled addons."""
    return [each for addon in enabled(settings) for each in addon.objects(settings)]


def initial_objects(settings: AddonSettings) -> list[dict[str, Any]]:
    """Return the objects that are created if they are missing."""
    return [each for addon in enabled(settings) for each in addon.initial_objects(settings)]
