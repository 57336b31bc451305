"""Conditions of `steer wait --for`."""

from __future__ import annotations

from typing import TYPE_CHECKING

from steersman import until
from steersman.until import Until

from steer.errors import USAGE, CommandError
from steer.output import jsonpath, printers

if TYPE_CHECKING:
    from google.protobuf.message import Message

DELETE, CREATE = "delete", "create"


def parse_condition(text: str, uid: str = "") -> Until:
    """Parse the value of `--for`.

    Args:
        text: "condition=Ready", "condition=Ready=False", "delete", "create", "jsonpath={.status.phase}=Running",
            "jsonpath={.status.podIP}".
        uid: UID of the current object, so that a later object of the same name does not count; "" to accept any.

    Raises:
        CommandError: the condition is invalid.
    """
    kind, equals, value = text.partition("=")
    kind = kind.lower()
    if kind == DELETE and not equals:
        return Until("deleted", lambda obj: obj is None or bool(uid and obj.metadata.uid != uid))
    if kind == CREATE and not equals:
        return Until("created", until.exists())
    if kind == "condition" and value:
        name, _, wanted = value.partition("=")
        return until.condition(name, wanted or "True")
    if kind == "jsonpath" and value:
        return _of_path(value)
    raise CommandError(
        f"--for {text}: expected condition=NAME[=VALUE], delete, create or jsonpath={{.PATH}}[=VALUE]", USAGE
    )


def _of_path(text: str) -> Until:
    path, equals, wanted = _split(text)
    path = path.strip("'\"")
    try:
        template = jsonpath.relaxed(path)
    except jsonpath.JsonPathError as error:
        raise CommandError(f"--for jsonpath={text}: {error}", USAGE) from error
    if equals and not wanted:
        raise CommandError(f"--for jsonpath={text}: missing value after '='", USAGE)
    wanted = wanted.strip("'\"")

    def holds(obj: Message | None) -> bool:
        if obj is None:
            return False
        try:
            found = template.find(printers.to_data(obj, managed=True))
        except jsonpath.JsonPathError:
            # A list that is still too short, for example.
            return False
        if not equals:
            return any(value not in (None, "", [], {}) for value in found)
        return len(found) == 1 and jsonpath.show(found[0]) == wanted

    return Until(f"{path}={wanted}" if equals else f"{path} set", holds)


def _split(text: str) -> tuple[str, str, str]:
    """Split a path from the value after it; an equals sign within brackets or braces belongs to the path."""
    depth = 0
    for index, char in enumerate(text):
        depth += (char in "{[(") - (char in "}])")
        if char == "=" and depth == 0:
            return text[:index], "=", text[index + 1 :]
    return text, "", ""
