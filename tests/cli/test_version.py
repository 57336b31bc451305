"""`steer version`, and the modules that it must not import."""

from __future__ import annotations

import subprocess
import sys

import steersman

from tests.support.cli.cluster import Cluster


def test_versions(cluster: Cluster) -> None:
    own = steersman.__version__
    assert cluster.steer("version") == f"Client Version: {own}\nServer Version: {own}\n"
    assert cluster.steer("version", "--client", "--config", "/nowhere") == f"Client Version: {own}\n"
    assert cluster.steer("--version") == f"Client Version: {own}\n"
    data = cluster.json("version")
    assert data["serverVersion"]["version"] == data["clientVersion"]["version"] == own
    assert list(cluster.json("version", "--client")) == ["clientVersion"]
    done = cluster.run("version", "--config", "/nowhere")
    assert (done.code, done.out) == (3, f"Client Version: {own}\n")


def test_every_user_may_ask(cluster: Cluster) -> None:
    from steersman.client import connect
    from steersman.config import Context
    from steersman.meta.v1 import Version, VersionRequest

    async def ask() -> str:
        async with connect(Context("x", cluster.server, "", cluster.folder / "ca.crt")) as api:
            method = api.channel.unary_unary(
                "/steersman.meta.v1.Versions/Get",
                request_serializer=VersionRequest.SerializeToString,
                response_deserializer=Version.FromString,
            )
            return (await method(VersionRequest())).version  # type: ignore[no-any-return]

    import asyncio

    assert asyncio.run(ask()) == steersman.__version__


def test_offline_commands_do_not_import_the_client() -> None:
    """Importing any of these takes longer than the rest of the command."""
    code = (
        "import sys\n"
        "from steer.main import main\n"
        "try: main(['version', '--client'])\n"
        "except SystemExit: pass\n"
        "heavy = {'grpc', 'yaml', 'google.protobuf', 'cryptography', 'asyncio', 'steersman.client'}\n"
        "print(sorted(heavy & set(sys.modules)))"
    )
    done = subprocess.run([sys.executable, "-c", code], capture_output=True, text=True, check=True)
    assert done.stdout.splitlines()[-1] == "[]"
