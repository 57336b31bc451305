"""`python -m apiserver`."""

from __future__ import annotations

import asyncio

from steersman.server import logs
from steersman.server.imports import without_collector
from steersman.server.run import StartError, run

from apiserver import flags


def main() -> None:
    """Parse the flags and serve until SIGTERM."""
    arguments = flags.parser().parse_args()
    logs.configure("apiserver", level=arguments.log_level, fmt=arguments.log_format)

    # Imported late, so that --help and usage errors are fast.
    with without_collector():
        from apiserver.audit.policy import PolicyFileError
        from apiserver.authn.jwt import KeyFileError
        from apiserver.bootstrap import serve
        from apiserver.generation_fence import GenerationFence
        from apiserver.storage.encryption_config import EncryptionFileError
        from apiserver.workers import supervise

    settings, store_tls = flags.settings_of(arguments), flags.store_tls(arguments)
    count = flags.workers_of(arguments)
    fence = None
    if arguments.peer_config is not None and settings.tls is not None:
        authority = settings.tls.authority
        fence = GenerationFence(arguments.generation, arguments.peer_config, authority, arguments.bind_address)
        fence.hold()
    # Returns in the workers only.
    worker = supervise(count, settings) if count > 1 else None

    async def start(stop: asyncio.Event) -> None:
        is_first = worker is None or worker.number == 0
        comparing = asyncio.create_task(fence.run()) if fence is not None and is_first else None
        try:
            await serve(settings, arguments.etcd_servers.split(","), store_tls, stop, worker)
        except (ValueError, OSError, KeyFileError, EncryptionFileError, PolicyFileError) as error:
            raise StartError(str(error)) from error
        finally:
            if comparing is not None:
                comparing.cancel()

    run(start)


if __name__ == "__main__":
    main()
