"""The registry of a lab: a target for pushes, and a pull-through cache for the nodes.

    docker push localhost:5000/app:1 -> docker-registry on the computer's loopback -> registry/pushed
    n1, n2, n3 -> image cache in the fabric -> registry/pushed, registry/cache, or other registries through the uplink

The nodes cannot reach the computer, nor the computer the fabric, so files connect the two. An image has the same name
for `docker push` and in manifests: on nodes, the cache is the server of localhost:5000.
"""

from __future__ import annotations

import json
import socket
from dataclasses import replace
from pathlib import Path

from steersman.server.pki import write_private

from component_base import registries
from component_base.registries import Registries, Tls
from host.machine import Machine
from host.plan.cluster_settings import ClusterSettings
from host.plan.common_flags import python, tls
from host.services import unapplied
from host.services.program import Program
from lab.layout import Lab

PROGRAM = "docker-registry"
CACHE = "image-cache"
CACHE_PORT = 5000
# Ports of the loopback, from which the first free one is taken.
PORTS = range(5000, 5100)


def with_port(settings: ClusterSettings) -> ClusterSettings:
    """Return the settings with a port for the registry, if the lab has one."""
    if settings.registry_port is not None or not settings.has_registry:
        return settings
    return replace(settings, registry_port=next(filter(is_free, PORTS), PORTS[0]))


def is_free(port: int) -> bool:
    """Return whether a program can listen on a port of the computer's loopback."""
    with socket.socket() as trial:
        trial.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        try:
            trial.bind(("127.0.0.1", port))
        except OSError:
            return False
    return True


def configuration(lab: Lab) -> str:
    """Return the configuration of docker-registry: JSON, which is YAML."""
    return json.dumps(
        {
            "version": 0.1,
            "log": {"level": "error", "accesslog": {"disabled": True}},
            "storage": {"filesystem": {"rootdirectory": str(lab.registry / "pushed")}, "delete": {"enabled": True}},
        }
    )


def cache_file(lab: Lab) -> Path:
    """Return the file with the mirrors and credentials that the cache uses."""
    return lab.registry / "registries.yaml"


def write_files(lab: Lab, settings: ClusterSettings) -> bool:
    """Write the configuration files of the registry; return whether a running cache has to be restarted."""
    lab.registry.mkdir(exist_ok=True)
    (lab.registry / "config.yaml").write_text(configuration(lab))
    path = cache_file(lab)
    if path.exists() and path.read_text() == settings.registries:
        return False
    unapplied.mark(path)
    write_private(path, settings.registries.encode())
    return True


def push_programs(lab: Lab, settings: ClusterSettings) -> list[Program]:
    """Return the registry for pushes, which runs in the computer's network."""
    if not settings.registry_port:
        return []
    address = f"REGISTRY_HTTP_ADDR=127.0.0.1:{settings.registry_port}"
    return [Program("registry", ["env", address, PROGRAM, "serve", str(lab.registry / "config.yaml")], niceness=5)]


def cache_programs(lab: Lab, settings: ClusterSettings) -> list[Program]:
    """Return the cache, which runs in the fabric."""
    if not settings.registry_port:
        return []
    command = python(
        "addons.image_cache",
        f"--bind-address={lab.control.address}:{CACHE_PORT}",
        f"--data-dir={lab.registry / 'cache'}",
        f"--pushed-images={lab.registry / 'pushed'}",
        f"--registries={cache_file(lab)}",
        *tls(lab.pki / f"{CACHE}.pem", lab.pki / "ca.crt"),
    )
    # No node waits for it while the cluster starts.
    return [Program(CACHE, command, niceness=5)]


def of_node(lab: Lab, node: Machine, settings: ClusterSettings) -> Registries:
    """Return the registries of a node: the configured ones behind the cache."""
    found = registries.parse(settings.registries)
    if settings.registry_port:
        url, identity = f"https://{lab.control.address}:{CACHE_PORT}", node.pki / "nodeagent.pem"
        own = Tls(lab.pki / "ca.crt", identity, identity)
        found = found.with_mirror(f"localhost:{settings.registry_port}", url, own)
        if not settings.offline:
            found = found.with_mirror(registries.ALL, url, own)
    return found
