"""`steer dashboard`."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager, nullcontext
from pathlib import Path
from typing import TYPE_CHECKING

import click
from steersman._base import file_tree

from steer import session
from steer.errors import CommandError
from steer.flags.params import Command

if TYPE_CHECKING:
    from steersman.client import Api

EPILOG = """\b
Examples:
  steer dashboard                     open the dashboard in the browser
  steer dashboard --no-browser        only print its address
  steer dashboard --port 8080
  ssh -t -L 8700:localhost:8700 host steer dashboard --no-browser      from another computer
"""
PORT = 8700


@click.command(cls=Command, epilog=EPILOG)
@click.option("--port", type=click.IntRange(0, 65535), default=PORT, show_default=True, help="Port; 0: any free one.")
@click.option("--browser/--no-browser", default=True, help="Open the browser.")
@session.namespace_option
@click.pass_context
def command(ctx: click.Context, port: int, browser: bool, namespace: str | None) -> None:
    """Show the cluster in a web browser, with your own permissions.

    The pages are served to this machine only, and only to browsers that open the printed address.
    """

    async def work(api: Api) -> None:
        import asyncio
        import secrets
        import webbrowser

        from steersman._client import versions

        from steer.dashboard.data.live_kinds import LiveKinds
        from steer.dashboard.methods import methods
        from steer.dashboard.server import Dashboard, OneUser, port_of

        # Fails now if there is no cluster. Everybody may ask for its version.
        await versions.of_server(api)
        # From now on, restarts of the apiserver are waited for.
        api.wait_for_server = True
        live, secret = LiveKinds(api), secrets.token_urlsafe(24)
        available = methods(api, live, session.load_context(ctx, None).name, namespace or "")
        dashboard = Dashboard(OneUser(available, secret))
        try:
            async with dashboard.listen("127.0.0.1", port) as server:
                address = f"http://127.0.0.1:{port_of(server)}/#secret={secret}"
                click.echo(f"The dashboard is at {address}")
                click.echo("Press Ctrl-C to end it.")
                with _page_that_leads_to(address) if browser else nullcontext() as page:
                    if page is not None:
                        await asyncio.to_thread(webbrowser.open, page.as_uri())
                    await server.serve_forever()
        except OSError as error:
            raise CommandError(f"cannot listen on port {port}: {error.strerror}; choose another with --port") from error
        finally:
            await live.close()

    session.run(ctx, namespace, work)


@contextmanager
def _page_that_leads_to(address: str) -> Iterator[Path]:
    """Write a page that only the user can read. Command lines of browsers are visible to everybody."""
    with file_tree.temporary_directory(prefix="steer-dashboard-") as folder:
        page = Path(folder) / "open.html"
        page.write_text(f'<!doctype html><meta charset="utf-8"><script>location.replace("{address}")</script>')
        yield page
