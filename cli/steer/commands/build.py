"""`steer build`."""

from __future__ import annotations

import posixpath
from pathlib import Path
from typing import TYPE_CHECKING

import click

from steer import session
from steer.errors import USAGE, CommandError
from steer.flags.build_flags import BuildCommand, build_options
from steer.output import printers
from steer.output.results import print_note

if TYPE_CHECKING:
    from steersman.client import Api

EPILOG = """\b
Examples:
  steer build -t shop:1                              from ./Dockerfile
  steer build shop/ --deploy --port 8080             also run it, behind a Service
  steer build --base steersman.local/python:3 --watch -- python app.py
  steer build site/ --base nginx --to /usr/share/nginx/html
"""


@click.command(cls=BuildCommand, epilog=EPILOG)
@click.option("-t", "--tag", metavar="NAME[:TAG]", help="Name of the image (default: localhost/DIRECTORY).")
@click.option(
    "-f",
    "--file",
    "dockerfile",
    type=click.Path(exists=True, dir_okay=False, path_type=Path),
    help="The Dockerfile (default: Dockerfile or Containerfile in the directory).",
)
@click.option("--base", default="", metavar="IMAGE", help="Put the files on top of this image, without a Dockerfile.")
@click.option(
    "--to", "target", metavar="PATH", help="With --base: directory of the files in the image (default: /app)."
)
@click.option("--deploy", is_flag=True, help="Update the workloads that run this image, or create a Deployment.")
@click.option(
    "--port",
    type=click.IntRange(1, 65535),
    metavar="PORT",
    help="Give that Deployment a Service and a readiness probe.",
)
@build_options
@session.namespace_option
@click.pass_context
def command(
    ctx: click.Context,
    directory: Path,
    words: tuple[str, ...],
    tag: str | None,
    dockerfile: Path | None,
    base: str,
    target: str | None,
    deploy: bool,
    port: int | None,
    builder: str | None,
    builder_flags: tuple[str, ...],
    watch: bool,
    timeout: float,
    namespace: str | None,
) -> None:
    """Build an image from a directory, and load it into every node without a registry.

    Prints the name of the image. Words after -- become its command. The base images steersman.local/busybox:1 and
    steersman.local/python:3 need no registry either.

    The exit code is not 0 if the build fails, a node does not get the image, or the pods of --deploy do not get ready.
    """
    from steersman._base import file_tree

    from steer.images import rollout
    from steer.images import watch as watching
    from steer.images.build import TARGET, Build, Recipe, find_dockerfile
    from steer.images.image import LOCAL, parse_name, to_object_name

    if base and (dockerfile or builder or builder_flags):
        raise CommandError("--base cannot be combined with --file, --builder or --builder-flag", USAGE)
    if target is not None and not (base and target.startswith("/")):
        raise CommandError("--to takes an absolute path, and requires --base", USAGE)
    if port and not (deploy or watch):
        raise CommandError("--port requires --deploy or --watch", USAGE)
    if not base and (dockerfile := dockerfile or find_dockerfile(directory)) is None:
        remedy = "write one, or put the files on top of an image: --base steersman.local/busybox:1 -- COMMAND"
        raise CommandError(f"{directory.resolve()} has no Dockerfile; {remedy}", USAGE)
    name = parse_name(tag or LOCAL + to_object_name(directory.resolve().name))
    recipe = Recipe(directory, dockerfile, base, posixpath.normpath(target or TARGET), words, builder, builder_flags)
    if name.tag == "latest" and not (deploy or watch):
        print_note("warning: pods pull the tag 'latest' each time, unless they set imagePullPolicy: IfNotPresent")

    async def work(api: Api) -> int:
        async def roll_out() -> rollout.Rollout:
            image, delivery = await build.run(name)
            return rollout.Rollout(image, delivery, await rollout.deploy(api, image, port) if deploy or watch else [])

        with file_tree.temporary_directory(prefix="steer-build-") as scratch:
            build = Build(api, recipe, Path(scratch))
            if watch:
                await watching.watch(api, build, roll_out, timeout)
            done = await roll_out()
        code = await watching.finish(api, done, timeout)
        printers.write(str(name if name.tag else done.image))
        return code

    raise SystemExit(session.run(ctx, namespace, work))
