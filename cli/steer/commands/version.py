"""`steer version`."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

import click
import steersman

if TYPE_CHECKING:
    from steersman.client import Api

EPILOG = """\b
Examples:
  steer version
  steer version --client         client version only
  steer version -o json
"""


@click.command(epilog=EPILOG)
@click.option("--client", is_flag=True, help="Print only the client version; does not contact the server.")
@click.option("-o", "--output", "fmt", type=click.Choice(["yaml", "json"]), help="Output format.")
@click.pass_context
def command(ctx: click.Context, client: bool, fmt: str | None) -> None:
    """Print the client and server versions."""
    if fmt is None:
        click.echo(f"Client Version: {steersman.__version__}")
    if client:
        _data({"clientVersion": _own()}, fmt)
        return
    server = _ask(ctx)
    if fmt is None:
        click.echo(f"Server Version: {server['version']}")
        if server["version"] != steersman.__version__:
            click.echo("warning: client and server versions differ", err=True)
    _data({"clientVersion": _own(), "serverVersion": server}, fmt)


def _own() -> dict[str, str]:
    import platform

    return {
        "version": steersman.__version__,
        "pythonVersion": platform.python_version(),
        "platform": f"{platform.system().lower()}/{platform.machine()}",
    }


def _data(data: dict[str, Any], fmt: str | None) -> None:
    if fmt is not None:
        from steer.output import printers

        printers.write(printers.format_data(data, fmt))


def _ask(ctx: click.Context) -> dict[str, str]:
    from steer import session

    async def work(api: Api) -> dict[str, str]:
        from steersman._client import versions

        answer = await versions.of_server(api)
        if answer.version == versions.UNKNOWN:
            return {"version": answer.version}
        return {"version": answer.version, "pythonVersion": answer.python_version, "platform": answer.platform}

    return session.run(ctx, None, work)
