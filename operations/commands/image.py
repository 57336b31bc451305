"""`steer image`: images of this machine for the nodes of a cluster."""

from __future__ import annotations

import shutil
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from datetime import datetime
from pathlib import Path

import click
from steer import session
from steer.errors import CommandError
from steer.images.image import split_name
from steer.images.node_images import Delivery, NodeImages, list_nodes
from steersman._base import file_tree
from steersman.config import ConfigError

from host.commands.errors import explained
from host.machine import Machine
from host.plan.cluster_settings import ClusterSettings
from host.progress import Progress
from host.runtime import archives, containerd
from host.runtime.containerd import LOAD_TIMEOUT_S
from host.services import supervisor
from host.subprocesses import run
from lab.layout import Lab
from operations.choice import Effect, Kind
from operations.commands.options import name_option
from operations.namespace_lab import NamespaceLab
from operations.resolution import resolve, resolve_if_here


@click.group()
def image() -> None:
    """Give the nodes of a cluster images of this machine. steer build makes one from a directory."""


@image.command(
    epilog="""\b
Examples:
  steer image load app.tar              an archive: docker save, podman save, buildah, or an OCI layout
  steer image load registry.me/app:1    an image from the local Docker
"""
)
@click.argument("source", metavar="ARCHIVE|IMAGE")
@name_option()
@click.pass_context
def load(ctx: click.Context, source: str, name: str | None) -> None:
    """Load a local image into every node, without a registry. The exit code is not 0 if a node is left out."""
    with explained():
        if name is None and _has_context(ctx) and not isinstance(resolve_if_here(ctx), NamespaceLab):
            loaded, delivery = _load_through_api(ctx, source)
        else:
            loaded, delivery = _load_into_lab(_lab(ctx, name)[0], source)
    if not delivery.loaded:
        delivery.check_complete()
    if not loaded:
        raise CommandError(f"the images in {source} have no names; give docker save a name and not an id")
    for each in loaded:
        click.echo(each)
        if each.endswith(":latest"):
            click.echo(
                "  (pods pull the tag 'latest' each time, unless they set imagePullPolicy: IfNotPresent)", err=True
            )
    delivery.check_complete()


def _has_context(ctx: click.Context) -> bool:
    try:
        session.load_context(ctx, None)
    except ConfigError:
        return False
    return True


def _load_into_lab(lab: Lab, source: str) -> tuple[list[str], Delivery]:
    """Load through the sockets of the runtimes, which needs no control plane."""
    nodes = _running_nodes(lab)
    names = [node.name for node in nodes]
    progress = Progress()
    with _archive(source, lab.home, progress) as archive, progress.step(f"loading into {', '.join(names)}"):
        loaded = _load(nodes, archive)
    stopped = {
        node.name: "the node is stopped; start it, and repeat the command" for node in lab.nodes if node not in nodes
    }
    return loaded, Delivery(names, stopped)


def _load_through_api(ctx: click.Context, source: str) -> tuple[list[str], Delivery]:
    # Fail before a long export.
    session.run(ctx, None, list_nodes)
    with _archive(source, None, Progress()) as archive:
        try:
            names = archives.image_names(archive, datetime.now().astimezone().date())
        except archives.ArchiveError as error:
            raise CommandError(f"{source}: {error}") from error
        # CRI does not find a name without a registry, which an OCI layout can have.
        usable = [each for each in names if str(split_name(each)) == each]
        return names, session.run(ctx, None, lambda api: NodeImages(api, archive.parent).load_archive(archive, usable))


@image.command(
    epilog="""\b
Examples:
  steer image push app:1                an image from the local Docker
  steer image push app.tar              an archive: docker save, podman save, buildah, or an OCI layout
  docker push localhost:5000/app:1      the same without steer, for an image that has this name
"""
)
@click.argument("source", metavar="ARCHIVE|IMAGE")
@name_option()
@click.pass_context
def push(ctx: click.Context, source: str, name: str | None) -> None:
    """Push a local image to the cluster's registry, from which every node can pull it.

    Prints the name of the image for manifests, such as localhost:5000/app:1.
    """
    with explained():
        lab, settings = _lab(ctx, name)
        if not settings.registry_port:
            raise CommandError(f"the cluster {lab.name!r} has no registry; steer up --registry-port 5000 adds one")
        [node, *_], progress = _running_nodes(lab), Progress()
        registry = f"localhost:{settings.registry_port}"
        with _archive(source, lab.home, progress) as archive, progress.step(f"pushing to {registry}"):
            pushed = containerd.push_archive(node, archive, registry)
    for each in pushed:
        click.echo(each)


def _lab(ctx: click.Context, name: str | None) -> tuple[Lab, ClusterSettings]:
    cluster = resolve(ctx, name, Effect.CHANGES, [Kind.NAMESPACES])
    assert isinstance(cluster, NamespaceLab)
    return cluster.lab, cluster.settings


def _running_nodes(lab: Lab) -> list[Machine]:
    nodes = [node for node in lab.nodes if supervisor.is_running(node)]
    if not nodes:
        raise CommandError(f"no node of the cluster {lab.name!r} is running; steer up starts them")
    return nodes


@contextmanager
def _archive(source: str, parent: Path | None, progress: Progress) -> Iterator[Path]:
    """Yield an archive as it is, and an image of Docker as an archive."""
    if Path(source).is_file():
        yield Path(source)
        return
    with file_tree.temporary_directory(parent=parent) as folder:
        archive = Path(folder) / "image.tar"
        with progress.step(f"exporting {source} from Docker"):
            _save(source, archive)
        yield archive


def _save(source: str, archive: Path) -> None:
    if shutil.which("docker") is None:
        raise CommandError(f"{source!r} is not a file, and Docker is not installed")
    run("docker", "save", "--output", archive, "--", source, timeout_s=LOAD_TIMEOUT_S)


def _load(nodes: list[Machine], archive: Path) -> list[str]:
    with ThreadPoolExecutor(max_workers=len(nodes)) as pool:
        names = list(pool.map(lambda node: containerd.load_archive(node, archive), nodes))
    return sorted({name for found in names for name in found})
