"""Makes the image of a directory, and puts it on the nodes."""

from __future__ import annotations

import asyncio
import importlib.util
import posixpath
import re
import shutil
import sys
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path

from steersman._base import file_tree
from steersman.client import Api

from steer.errors import CommandError
from steer.images import archives, directory, ignore_rules, python_base
from steer.images.builders import Builder, find_builder, run_program
from steer.images.image import BUILT_IN, Image, ImageName, Layer
from steer.images.node_images import Delivery, NodeImages, list_nodes
from steer.output.progress import ProgressLine
from steer.output.results import print_note
from steer.why.facts import join_names

TARGET = "/app"
_BUILT_IN_NAME = re.compile(
    rf"^\s*(?:FROM|ARG|COPY)\s.*?({re.escape(BUILT_IN)}[\w./:-]+)", re.MULTILINE | re.IGNORECASE
)

# A line of requirements.txt that names other files, which may have changed: -r base.txt, ./lib, a.whl.
_LOCAL_REQUIREMENT = re.compile(
    rb"(?m)^[ \t]*(-[rcef]|--(requirement|constraint|editable|find-links)|[\w.~-]*/|\.)|file:|\.whl|\.tar"
)


@dataclass(frozen=True)
class Recipe:
    """The way from a directory to an image.

    Attributes:
        directory: the build context.
        dockerfile: None: the files go on top of `base`, into the directory `target`.
        command: replaces the image's command, unless it is empty.
        builder: the program for the Dockerfile; None: any.
        builder_flags: further flags of its build command.
    """

    directory: Path
    dockerfile: Path | None
    base: str = ""
    target: str = TARGET
    command: Sequence[str] = ()
    builder: str | None = None
    builder_flags: Sequence[str] = ()

    @property
    def ignore_file(self) -> Path:
        """The file with the patterns of ignored files, which need not exist."""
        own = [Path(f"{self.dockerfile}{directory.IGNORE_FILE}")] if self.dockerfile else []
        found = (each for each in (*own, self.directory / ".containerignore") if each.exists())
        return next(found, self.directory / directory.IGNORE_FILE)


def find_dockerfile(top: Path) -> Path | None:
    """Return the Dockerfile of a directory."""
    return next((top / name for name in ("Dockerfile", "Containerfile") if (top / name).is_file()), None)


class Build:
    """Builds one recipe any number of times. Methods raise CommandError, ApiError and OSError."""

    def __init__(self, api: Api, recipe: Recipe, scratch: Path) -> None:
        self.recipe = recipe
        self.nodes = NodeImages(api, scratch)
        self._api = api
        self._scratch = scratch
        self._bases: dict[str, Image] = {}
        self._builder: Builder | None = None
        self._given_to_builder: set[str] = set()
        self._requirements: tuple[bytes, Layer] | None = None

    async def run(self, name: ImageName) -> tuple[ImageName, Delivery]:
        """Build and load the image; return its name with the content tag. At least one node has it then."""
        await list_nodes(self._api)
        progress = ProgressLine()
        with file_tree.temporary_directory(parent=self._scratch) as temporary:
            if self.recipe.dockerfile is None:
                image = await self._add_files(Path(temporary))
            else:
                image = await self._build_dockerfile(self.recipe.dockerfile, name, Path(temporary))
            if self.recipe.command:
                image = image.extend((), {"Entrypoint": self.recipe.command, "Cmd": None})
            exact = ImageName(name.repository, image.content_tag)
            progress.show(f"loading {exact} into the nodes")
            try:
                delivery = await self.nodes.load(image, [str(each) for each in (name, exact) if each.tag])
            finally:
                progress.clear()
        if not delivery.loaded:
            delivery.check_complete()
        print_note(f"loaded {exact} into {join_names(delivery.loaded)}")
        return exact, delivery

    async def _find_base(self, name: str) -> Image:
        if name not in self._bases:
            if name == python_base.NAME:
                busybox = await self._find_base(python_base.BUSYBOX)
                self._bases[name] = await asyncio.to_thread(python_base.add_python, busybox, self._scratch)
            else:
                self._bases[name] = await self.nodes.find(name)
        return self._bases[name]

    async def _add_files(self, temporary: Path) -> Image:
        recipe = self.recipe
        files = directory.list_files(recipe.directory, recipe.ignore_file)
        if not files:
            raise CommandError(f"{recipe.directory} is empty, or {recipe.ignore_file.name} ignores all of its files")
        directory.refuse_credentials(files)
        base = await self._find_base(recipe.base)
        entries = {posixpath.join(recipe.target, name): path for name, path in files.items()}
        layers = [await asyncio.to_thread(archives.write_layer, entries, temporary / "files.tar")]
        if recipe.base == python_base.NAME and await self.install_requirements() and self._requirements:
            layers.insert(0, self._requirements[1])
        # The base's own command may depend on the base's directory.
        moves = recipe.command or base.working_directory == "/"
        return base.extend(layers, {"WorkingDir": recipe.target} if moves else {})

    async def install_requirements(self) -> Path | None:
        """Install the packages of requirements.txt, unless it is unchanged; return their directory, or None."""
        file = self.recipe.directory / "requirements.txt"
        if not file.exists():
            return None
        content = file.read_bytes()
        packages = self._scratch / "requirements"
        if self._requirements is None or self._requirements[0] != content or _LOCAL_REQUIREMENT.search(content):
            self._requirements = None
            file_tree.remove(packages)
            packages.mkdir()
            print_note(f"installing {file}")
            command = (*_installer(), f"--target={packages}", f"--requirement={file.name}")
            await run_program(f"installing {file}", *command, cwd=file.parent)
            files = directory.list_tree(packages, ignore_rules.parse(()))
            entries = {f"{python_base.REQUIREMENTS}/{name}": path for name, path in files.items()}
            self._requirements = (
                content,
                archives.write_layer(entries, packages.with_suffix(".tar"), keeps_times=False),
            )
        return packages

    async def _build_dockerfile(self, dockerfile: Path, name: ImageName, temporary: Path) -> Image:
        self._builder = self._builder or await find_builder(self.recipe.builder)
        # The builder would look for the built-in images in a registry.
        for each in sorted(_built_in_images(dockerfile) - self._given_to_builder):
            base = await self._find_base(each)
            with (temporary / "base.tar").open("wb") as file:
                file.writelines(archives.stream_image(base, [each], await self.nodes.fetch_layers(base.layers)))
            await self._builder.load(temporary / "base.tar")
            self._given_to_builder.add(each)
        archive = temporary / "image.tar"
        await self._builder.build(
            self.recipe.directory, Path.cwd() / dockerfile, str(name), self.recipe.builder_flags, archive
        )
        return await asyncio.to_thread(archives.read_image, archive, temporary)


def _built_in_images(dockerfile: Path) -> set[str]:
    return {*_BUILT_IN_NAME.findall(dockerfile.read_text(encoding="utf-8", errors="replace"))}


def _installer() -> tuple[str, ...]:
    if importlib.util.find_spec("pip") is not None:
        return (sys.executable, "-m", "pip", "install", "--disable-pip-version-check", "--no-compile")
    if uv := shutil.which("uv"):
        return (uv, "pip", "install", f"--python={sys.executable}")
    raise CommandError(f"requirements.txt needs pip or uv; {sys.executable} -m ensurepip installs pip")
