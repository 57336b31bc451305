"""The programs in the pages of the SDK that need nodes with containers: today's and the released ones."""

from __future__ import annotations

import asyncio
from pathlib import Path

import pytest
import steersman
from steersman import until
from steersman.core.v1 import Pod, PodAttachRequest, PodExecRequest, PodLogsRequest, PodPortForwardRequest

from tests.docs.programs import Program, programs, run
from tests.e2e.cluster import World
from tests.support.released_programs import released_programs

PROGRAMS = [program for program in (*programs("docs"), *released_programs()) if program.needs == "cluster"]


@pytest.mark.parametrize("program", PROGRAMS, ids=str)
@pytest.mark.slow
def test_programs_of_the_documentation_print_the_documented_output(
    program: Program, cluster: World, tmp_path: Path
) -> None:
    assert run(program, cluster.config, tmp_path) == program.output


def test_the_streams_of_release_33aeb18_take_their_messages(cluster: World) -> None:
    script = "httpd -p 8080 -h /etc; while echo tick; do sleep 0.2; done"
    container = {"name": "main", "image": "steersman.local/busybox:1", "command": ["sh", "-c", script]}
    pod = Pod(metadata={"name": "old-streams"}, spec={"containers": [container], "termination_grace_period_seconds": 0})
    place = {"namespace": "default", "name": "old-streams"}
    logs = PodLogsRequest(**place, follow=True)
    calls = {
        "attach": ([PodAttachRequest(start=place)], "stdout", b"tick"),
        "exec": ([PodExecRequest(start={**place, "command": ["echo", "hello"]})], "stdout", b"hello"),
        "port_forward": (
            [
                PodPortForwardRequest(start={**place, "port": 8080}),
                PodPortForwardRequest(data=b"GET /hostname HTTP/1.0\r\n\r\n"),
            ],
            "data",
            b"HTTP/1.1 200",
        ),
    }

    async def stream(requests):
        for request in requests:
            yield request

    async def asynchronously():
        async with steersman.connect(cluster.config) as api:
            assert (await anext(api.pods.logs(logs))).startswith(b"tick")
            for method, (requests, field, expected) in calls.items():
                found = (getattr(each, field) async for each in getattr(api.pods, method)(stream(requests)))
                assert (await anext(data async for data in found if data)).startswith(expected)

    with (
        steersman.sync.connect(cluster.config) as api,
        pytest.warns(DeprecationWarning, match="api.pods.rpc") as caught,
    ):
        api.pods.wait(api.pods.create(pod), until.ready(), timeout_s=60)
        try:
            assert next(api.pods.logs(logs)).startswith(b"tick")
            for method, (requests, field, expected) in calls.items():
                found = (getattr(each, field) for each in getattr(api.pods, method)(requests))
                assert next(filter(None, found)).startswith(expected)
            asyncio.run(asynchronously())
        finally:
            api.pods.delete(pod)
    assert [each.filename for each in caught if each.category is DeprecationWarning] == [__file__] * 8
