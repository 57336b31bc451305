"""`python -m addons.kube_api.personal.server DIRECTORY`: the server of a profile, which `credential.py` starts.

It ends when it has been idle for ten minutes, or when its context or its profile changes.
"""

from __future__ import annotations

import asyncio
import sys
import time
from contextlib import suppress
from pathlib import Path

from steersman import config
from steersman.client import connect
from steersman.config import ConfigError, Context
from steersman.server import logs
from steersman.server.run import StartError, run
from steersman.server.tls import browser_context

from addons.kube_api import bootstrap, listener
from addons.kube_api.personal.owner import Owner
from addons.kube_api.personal.profile import HOST, Profile

IDLE_S, CHECK_S = 600.0, 1.0


async def serve(directory: Path, stop: asyncio.Event) -> None:
    """Serve until `stop` is set, or there is no more need. Raises StartError."""
    profile = Profile.read(directory)
    if profile is None:
        raise StartError(f"{directory} is missing or damaged")
    try:
        context = config.load(profile.config, profile.context)
    except ConfigError as error:
        raise StartError(str(error)) from error
    tls, listening = browser_context(profile.identity, profile.identity), listener.bind(f"{HOST}:{profile.port}")
    async with connect(context) as api, bootstrap.serving(api, Owner(api, profile.token), listening, tls=tls) as server:
        while not stop.is_set() and _is_current(profile, context):
            if server.idle_since_s is not None and time.monotonic() - server.idle_since_s > IDLE_S:
                return
            with suppress(TimeoutError):
                async with asyncio.timeout(CHECK_S):
                    await stop.wait()


def _is_current(profile: Profile, context: Context) -> bool:
    try:
        return Profile.read(profile.directory) == profile and config.load(profile.config, profile.context) == context
    except ConfigError:
        return False


if __name__ == "__main__":
    logs.configure("kube-api", level="warning")
    run(lambda stop: serve(Path(sys.argv[1]), stop))
