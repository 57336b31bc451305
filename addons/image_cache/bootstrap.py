"""Wiring of the image cache: its storage, its registries and its server."""

from __future__ import annotations

import argparse
import asyncio
import threading

from steersman.server import flags
from steersman.server.run import StartError
from steersman.server.tls import server_context

from addons.image_cache.images import Images
from addons.image_cache.pushed import PushedImages
from addons.image_cache.server import ImageServer
from addons.image_cache.upstream import Upstream
from component_base.registries import Registries, RegistriesError, read

GIGABYTE = 1 << 30


async def serve(given: argparse.Namespace, stop: asyncio.Event) -> None:
    """Serve until `stop` is set.

    Raises:
        StartError: a flag or a file is invalid, or the address is in use.
    """
    files = flags.serving_tls(given)
    if files is None:
        raise StartError("the cache needs a certificate: --tls-cert-file, --tls-private-key-file, --client-ca-file")
    try:
        registries = read(given.registries) if given.registries else Registries()
        pushed = PushedImages(given.pushed_images or given.data_dir / "pushed")
        images = Images(given.data_dir, int(given.max_size * GIGABYTE), Upstream(registries), pushed)
        context = server_context(files, require_client=True, protocol="http/1.1")
        server = ImageServer(flags.split_host_port(given.bind_address), context, images)
    except (OSError, ValueError, RegistriesError) as error:
        raise StartError(f"cannot serve images on {given.bind_address}: {error}") from error
    threading.Thread(target=server.serve_forever, daemon=True).start()
    await stop.wait()
