"""`steer operator`."""

from __future__ import annotations

import shlex
import sys
from pathlib import Path
from typing import TYPE_CHECKING

import click

from steer import session
from steer.errors import USAGE, CommandError
from steer.flags.build_flags import BuildCommand, build_options
from steer.flags.params import Command, Group
from steer.output import printers

if TYPE_CHECKING:
    from steersman.client import Api


@click.group(cls=Group)
def command() -> None:
    """Write an operator in Python, and run it in the cluster."""


@command.command(
    "init",
    cls=Command,
    epilog="""\b
Examples:
  steer operator init
  steer operator init databases/ --kind Database --group shop.example.com
""",
)
@click.argument("directory", default=".", type=click.Path(file_okay=False, path_type=Path))
@click.option("--kind", default="Greeting", metavar="KIND", help="Name of the new kind (default: Greeting).")
@click.option("--group", default="example.com", metavar="GROUP", help="Its API group (default: example.com).")
def init(directory: Path, kind: str, group: str) -> None:
    """Write a working operator: a CustomResourceDefinition, its controller, a test and an example object."""
    from steer.operators import scaffold

    written = scaffold.write(directory, scaffold.render(kind, group))
    printers.write(f"wrote {', '.join(map(str, written))}")
    for purpose, words in (
        ("run it: ", ["steer", "operator", "deploy", *([directory] if directory != Path() else [])]),
        ("use it: ", ["steer", "apply", "-f", directory / "example.yaml"]),
        ("test it:", [sys.executable, directory / "test_controller.py"]),
    ):
        printers.write(f"{purpose} {shlex.join(map(str, words))}")


@command.command(
    "deploy",
    cls=BuildCommand,
    epilog="""\b
Examples:
  steer operator deploy
  steer operator deploy --watch                   again after every change, with the logs
  steer operator deploy --replicas 2 -- --log-level debug
  steer operator deploy --image registry.example.com/greeter:1 --print >operator.yaml
""",
)
@click.option(
    "--program",
    default="controller.py",
    metavar="FILE",
    help="The file in the directory that calls run_controller (default: controller.py).",
)
@click.option(
    "-f",
    "--filename",
    "filenames",
    multiple=True,
    type=click.Path(exists=True, dir_okay=False, path_type=Path),
    help="Manifest to apply first; can be repeated (default: crd.yaml in the directory).",
)
@click.option("--base", default="", metavar="IMAGE", help="Image with Python and the SDK to put the files on top of.")
@click.option("--image", metavar="IMAGE", help="Run this image, and build none.")
@click.option("--replicas", type=click.IntRange(1), default=1, metavar="N", help="Number of pods; one of them works.")
@click.option("--print", "prints", is_flag=True, help="With --image: print the manifests, and apply nothing.")
@build_options
@session.namespace_option
@click.pass_context
def deploy(
    ctx: click.Context,
    directory: Path,
    words: tuple[str, ...],
    program: str,
    filenames: tuple[Path, ...],
    base: str,
    image: str | None,
    replicas: int,
    prints: bool,
    builder: str | None,
    builder_flags: tuple[str, ...],
    watch: bool,
    timeout: float,
    namespace: str | None,
) -> None:
    """Run the operator in a directory: apply its definition, and make its image, RBAC rules and Deployment.

    The rules follow from the operator's set-up, which runs once on this machine with your credentials. The image is
    built from the directory's Dockerfile, or else on top of steersman.local/python:3. Words after -- are flags of the
    operator.
    """
    from steersman._base import file_tree

    from steer.images import python_base
    from steer.images import watch as watching
    from steer.images.build import Build, Recipe, find_dockerfile
    from steer.operators.deployer import Deployer

    path = (directory / program).resolve()
    if not path.is_file() or not path.is_relative_to(directory.resolve()):
        remedy = "steer operator init writes one, and --program names another file"
        raise CommandError(f"{directory.resolve()} has no {program}; {remedy}", USAGE)
    if prints and not image:
        raise CommandError("--print requires --image", USAGE)
    if image and (watch or base):
        raise CommandError("--image cannot be combined with --watch or --base", USAGE)
    if session.global_options_of(ctx).impersonation:
        raise CommandError("--as is not supported, because the operator's set-up runs with your own credentials", USAGE)
    dockerfile = None if base or image else find_dockerfile(directory)
    if (builder or builder_flags) and dockerfile is None:
        raise CommandError("--builder and --builder-flag require a Dockerfile, without --base or --image", USAGE)
    start = () if dockerfile else ("python", path.relative_to(directory.resolve()).as_posix())
    recipe = Recipe(
        directory, dockerfile, base or python_base.NAME, command=start, builder=builder, builder_flags=builder_flags
    )
    manifests = filenames or [each for each in [directory / "crd.yaml"] if each.exists()]

    async def work(api: Api) -> int:
        with file_tree.temporary_directory(prefix="steer-build-") as scratch:
            build = Build(api, recipe, Path(scratch))
            deployer = Deployer(
                api, session.load_context(ctx, namespace), build, path, words, manifests, replicas, image
            )
            if prints:
                printers.write((await deployer.render()).rstrip("\n"))
                return 0
            if watch:
                await watching.watch(api, build, deployer.roll_out, timeout, manifests)
            done = await deployer.roll_out()
        return await watching.finish(api, done, timeout)

    raise SystemExit(session.run(ctx, namespace, work))


@command.command(
    "delete",
    cls=Command,
    epilog="""\b
Examples:
  steer operator delete greeting-operator
""",
)
@click.argument("name")
@session.namespace_option
@click.pass_context
def delete(ctx: click.Context, name: str, namespace: str | None) -> None:
    """Delete the Deployment, service account and RBAC rules of an operator. Its kinds and their objects stay."""
    from steer.errors import NOT_FOUND
    from steer.operators.deployer import prune

    async def work(api: Api) -> None:
        if not await prune(api, name, kept=()):
            remedy = "see steer get deployments -A -l steersman.io/operator"
            raise CommandError(f"no operator {name!r} in namespace {api.namespace}; {remedy}", NOT_FOUND)

    session.run(ctx, namespace, work)
