"""In-place edits of pod templates: images, environment variables, resources."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from fnmatch import fnmatchcase
from typing import TYPE_CHECKING

from steersman import quantity

from steer.errors import USAGE, CommandError
from steer.flags.edits import MapEdit

if TYPE_CHECKING:
    from steersman.core.v1 import ConfigMap, Container, PodSpec, Secret

EVERY = "*"


def containers(spec: PodSpec, pattern: str) -> list[Container]:
    """Return the containers whose names match a pattern.

    Raises:
        CommandError: no container matches.
    """
    every = [*spec.init_containers, *spec.containers]
    found = [each for each in every if fnmatchcase(each.name, pattern)]
    if not found:
        raise CommandError(f"no container {pattern!r}; available: {', '.join(each.name for each in every)}")
    return found


def pairs(words: Iterable[str], example: str) -> dict[str, str]:
    """Parse arguments of the form KEY=VALUE.

    Raises:
        CommandError: an argument has another form.
    """
    found = {}
    for word in words:
        key, equals, value = word.partition("=")
        if not equals or not key or not value:
            raise CommandError(f"{word!r} is not {example}", USAGE)
        found[key] = value
    return found


def set_images(spec: PodSpec, images: Mapping[str, str]) -> None:
    """Set the image of each named container; `*` matches all."""
    for name, image in images.items():
        for container in containers(spec, name):
            container.image = image


def set_variables(spec: PodSpec, edit: MapEdit, pattern: str, *, overwrite: bool) -> None:
    """Set and remove environment variables.

    Raises:
        CommandError: a variable has another value and `overwrite` is false.
    """
    for container in containers(spec, pattern):
        present = {each.name: each for each in container.env}
        for name, value in edit.put.items():
            known = present.get(name)
            if known is None:
                container.env.add(name=name, value=value)
            elif known.value != value or known.HasField("value_from"):
                if not overwrite:
                    raise CommandError(
                        f"container {container.name}: {name} is already set; use --overwrite to change it"
                    )
                known.ClearField("value_from")
                known.value = value
        kept = [each for each in container.env if each.name not in edit.remove]
        if len(kept) != len(container.env):
            copies = [type(each).FromString(each.SerializeToString()) for each in kept]
            del container.env[:]
            container.env.extend(copies)


def add_variables_from(
    spec: PodSpec, source: ConfigMap | Secret, keys: Sequence[str], prefix: str, pattern: str
) -> None:
    """Add a variable for each key of a ConfigMap or Secret, or for the given keys.

    Raises:
        CommandError: the source lacks a key.
    """
    missing = [key for key in keys if key not in source.data]
    if missing:
        raise CommandError(
            f"{source.metadata.name} has no key {missing[0]!r}; available: {', '.join(sorted(source.data))}"
        )
    is_secret = source.DESCRIPTOR.name == "Secret"
    for container in containers(spec, pattern):
        for key in keys or sorted(source.data):
            name = prefix + "".join(letter if letter.isalnum() else "_" for letter in key).upper()
            variable = next((each for each in container.env if each.name == name), None) or container.env.add(name=name)
            variable.ClearField("value")
            reference = variable.value_from.secret_key_ref if is_secret else variable.value_from.config_map_key_ref
            reference.key, reference.local_object_reference.name = key, source.metadata.name


def set_resources(spec: PodSpec, limits: Mapping[str, str], requests: Mapping[str, str], pattern: str) -> None:
    """Set resource limits and requests; "0" removes one.

    Raises:
        CommandError: an amount is not a valid quantity.
    """
    for container in containers(spec, pattern):
        for amounts, target in ((limits, container.resources.limits), (requests, container.resources.requests)):
            for name, amount in amounts.items():
                try:
                    number = quantity.parse(amount)
                except quantity.QuantityError as error:
                    raise CommandError(f"{name}={amount}: {error}", USAGE) from error
                if number:
                    target[name] = amount
                else:
                    target.pop(name, None)
