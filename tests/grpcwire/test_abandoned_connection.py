"""A connection that is lost after its caller has given up."""

import asyncio
import gc
import socket

from grpcwire.client.client_call import ClientConnection


async def test_its_error_is_not_logged():
    loop = asyncio.get_running_loop()
    logged = []
    loop.set_exception_handler(lambda _, context: logged.append(context["message"]))
    lost = asyncio.Event()
    ours, theirs = socket.socketpair()
    with theirs:
        await loop.create_connection(lambda: ClientConnection(loop, 1024, lambda _: lost.set()), sock=ours)
    await lost.wait()
    await asyncio.sleep(0)
    gc.collect()
    assert not logged
