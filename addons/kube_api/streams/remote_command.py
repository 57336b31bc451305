"""The subresources `exec` and `attach`."""

from __future__ import annotations

import re
from contextlib import closing, suppress

import orjson
from aiohttp import web
from steersman import errors
from steersman.core.v1 import PodAttachRequest, PodAttachResponse, PodExecRequest, PodExecResponse, TerminalSize
from steersman.streams.duplex import Duplex

from addons.kube_api.encoding import status
from addons.kube_api.encoding.status import Cause, Status
from addons.kube_api.rest.call import Call, Responses
from addons.kube_api.streams import channels, upgrade
from addons.kube_api.streams.channels import ERROR, RESIZE, STDERR, STDIN, STDOUT, Channels, until_first_ends

# A message to the apiserver must stay below its limit, whatever the size of a client's.
STDIN_BYTES_MAX = 256 * 1024
_SIZE = re.compile(rb'"(width|height)"\s*:\s*(\d{1,5})', re.IGNORECASE)

Output = PodExecResponse | PodAttachResponse


async def execute(call: Call) -> web.StreamResponse:
    """Run a command in a container."""
    request = PodExecRequest()
    request.start.command.extend(call.query.getall("command", []))
    request.start.tty = call.flag("tty")
    return await _connect(call, "Exec", request, PodExecResponse)


async def attach(call: Call) -> web.StreamResponse:
    """Attach to a container."""
    return await _connect(call, "Attach", PodAttachRequest(), PodAttachResponse)


async def _connect(
    call: Call, rpc: str, request: PodExecRequest | PodAttachRequest, response: type[Output]
) -> web.StreamResponse:
    # Before the command starts.
    upgrade.is_websocket(call.request)
    start = request.start
    start.namespace, start.name = call.target.namespace, call.target.name
    start.container, start.stdin = call.query.get("container", ""), call.flag("stdin")
    has_terminal = call.flag("tty")
    wanted = {STDIN: start.stdin, STDOUT: call.flag("stdout"), RESIZE: has_terminal, ERROR: True}
    wanted[STDERR] = call.flag("stderr") and not has_terminal
    expected = {channel for channel, is_wanted in wanted.items() if is_wanted}
    with closing(call.pod_stream(rpc, request, response)) as remote, closing(Responses[Output](remote.read)) as output:
        await remote.open()
        await output.check()
        async with channels.accept(call.request, expected) as (client, answer):
            receiving = client.receive(lambda channel, data: _pass_on(remote, channel, data))
            await until_first_ends(_send_output(output, client, expected), receiving)
        return answer


async def _pass_on(remote: Duplex, channel: int, data: bytes) -> None:
    """Send input to the container. If the call has ended, its output says why."""
    with suppress(BrokenPipeError, errors.ApiError):
        if channel == STDIN and not data:
            await remote.send(remote.request(stdin_eof=True))
        elif channel == STDIN:
            for start in range(0, len(data), STDIN_BYTES_MAX):
                await remote.send(remote.request(stdin=data[start : start + STDIN_BYTES_MAX]))
        elif channel == RESIZE and (size := {name.decode().lower(): int(value) for name, value in _SIZE.findall(data)}):
            await remote.send(remote.request(resize=TerminalSize(**size)))


async def _send_output(output: Responses[Output], client: Channels, expected: set[int]) -> None:
    """Send the output, and then the outcome as a Status."""
    outcome = Status(200)
    try:
        while (message := await output.next()) is not None:
            for channel, data in ((STDOUT, message.stdout), (STDERR, message.stderr)):
                if data and channel in expected:
                    await client.send(channel, data)
            if isinstance(message, PodExecResponse) and (code := message.exit_code):
                text = f"command terminated with non-zero exit code {code}"
                outcome = Status(200, "NonZeroExitCode", text, causes=[Cause("ExitCode", str(code))])
    except errors.ApiError as error:
        outcome = status.of_error(error)
    await client.send(ERROR, orjson.dumps(outcome.as_document()))
