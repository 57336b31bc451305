"""`python -m lab.compose.demo`: runs the example, gives it a load balancer, and prints its answers."""

from __future__ import annotations

import asyncio
import urllib.request

from steersman import config, until
from steersman.client import Api, connect
from steersman.core.v1 import Service
from steersman.manifests import files

from lab.commands.demo import MANIFEST

REQUESTS = 6
DEADLINE_S = 120.0


async def address(api: Api) -> str:
    """Apply the example with a load balancer; return its address once all pods are ready."""
    for manifest in files.read([str(MANIFEST)]):
        obj = manifest.obj
        if isinstance(obj, Service):
            obj.spec.type = "LoadBalancer"
        await api.resource(type(obj)).apply(obj, field_manager="demo", force=True)
    await api.deployments.wait("web", until.condition("Available"), namespace="default", timeout_s=DEADLINE_S)
    service = await api.services.wait(
        "web", lambda found: bool(found and found.status.load_balancer.ingress), namespace="default"
    )
    return str(service.status.load_balancer.ingress[0].ip)


async def main() -> None:
    """Apply the example, and send some requests."""
    async with connect(config.load(None)) as api:
        api.wait_for_server = True
        async with asyncio.timeout(DEADLINE_S):
            url = f"http://{await address(api)}/"
            print(f"The Service web answers at {url}")
            answered = 0
            while answered < REQUESTS:
                try:
                    answer = await asyncio.to_thread(urllib.request.urlopen, url, timeout=2)
                    print(f"  {answer.read().decode().strip()}")
                    answered += 1
                except OSError:
                    # A node begins to answer for a new address within a second.
                    await asyncio.sleep(0.2)


if __name__ == "__main__":
    asyncio.run(main())
