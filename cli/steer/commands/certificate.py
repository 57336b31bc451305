"""`steer certificate`: approval of CertificateSigningRequests."""

from __future__ import annotations

from collections.abc import Callable
from typing import TYPE_CHECKING, Any

import click
from steersman.client import Api

from steer import session
from steer.errors import USAGE, CommandError
from steer.flags.params import Group, result_option
from steer.output.results import ErrorCollector, Results
from steer.selection.resources import ResourceArgs, resolve

if TYPE_CHECKING:
    from steersman.certificates.v1 import CertificateSigningRequest

EPILOG = """\b
Examples:
  steer get csr                       list the requests
  steer certificate approve csr-x7kd2
  steer certificate deny csr-x7kd2
"""


def _options(function: Callable[..., None]) -> Callable[..., None]:
    names = click.argument("names", nargs=-1, metavar="NAME...")
    return names(session.file_options(result_option(click.pass_context(function))))


@click.group(cls=Group, epilog=EPILOG)
def command() -> None:
    """Approve or deny certificate signing requests.

    For the certificates of a local cluster itself, see steer certificates.
    """


@command.command("approve", epilog="\b\nExamples:\n  steer certificate approve csr-x7kd2")
@_options
def approve(ctx: click.Context, names: tuple[str, ...], **flags: Any) -> None:
    """Approve certificate signing requests, so that the signer issues the certificates."""
    _decide(ctx, names, "Approved", "approved", **flags)


@command.command("deny", epilog="\b\nExamples:\n  steer certificate deny csr-x7kd2")
@_options
def deny(ctx: click.Context, names: tuple[str, ...], **flags: Any) -> None:
    """Deny certificate signing requests. This is final."""
    _decide(ctx, names, "Denied", "denied", **flags)


def _decide(
    ctx: click.Context,
    names: tuple[str, ...],
    decision: str,
    done: str,
    filenames: tuple[str, ...],
    recursive: bool,
    fmt: str | None,
) -> None:
    words = [name if "/" in name else f"csr/{name}" for name in names]

    async def work(api: Api) -> int:
        from steersman import auth_reviews

        results, failures = Results(fmt), ErrorCollector()
        for target in await resolve(api, ResourceArgs(words, filenames, recursive)):
            with failures.collect():
                if target.kind.kind != "CertificateSigningRequest":
                    raise CommandError(f"{target} is not a CertificateSigningRequest", USAGE)
                request: CertificateSigningRequest = await target.fetch(api)
                if any(condition.type == decision for condition in request.status.conditions):
                    results.show(request, f"already {done}")
                    continue
                message = f"This request was {done} by steer certificate {'approve' if done == 'approved' else 'deny'}."
                decided = await auth_reviews.decide(api, request, decision, reason=f"Steer{decision}", message=message)
                results.show(decided, done)
        results.close()
        return failures.code

    raise SystemExit(session.run(ctx, None, work))
