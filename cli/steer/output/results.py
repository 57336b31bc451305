"""Per-object results of commands that write, and errors of some of several objects."""

from __future__ import annotations

import sys
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager
from typing import TYPE_CHECKING

from steer.errors import USAGE, CommandError, describe_error, print_error
from steer.flags import output_flags
from steer.output import printers

if TYPE_CHECKING:
    from google.protobuf.message import Message

_RUNS = {"none": "", "client": " (dry run)", "server": " (server dry run)"}


def print_note(text: str) -> None:
    """Print a message to standard error."""
    print(text, file=sys.stderr)


class Results:
    """Prints the result for each object in the requested format.

    With YAML or JSON, objects are collected until `close`, so that several form one List.
    """

    def __init__(self, fmt: str | None = None, dry_run: str = "none") -> None:
        self._fmt = fmt or None
        self._suffix = _RUNS[dry_run]
        self._objects: list[Message] = []

    def show(self, obj: Message, verb: str) -> None:
        """Print what was done to an object: "deployment.apps/web scaled"."""
        if self._fmt is None:
            printers.write(f"{printers.full_name(obj)} {verb}{self._suffix}")
        elif self._fmt in ("yaml", "json"):
            self._objects.append(obj)
        else:
            print_objects([obj], self._fmt, as_list=False)

    def close(self) -> None:
        """Print the collected objects."""
        if self._fmt is not None and self._objects:
            print_objects(self._objects, self._fmt, as_list=len(self._objects) > 1)
            self._objects = []


def print_objects(objects: Sequence[Message], fmt: str, *, as_list: bool) -> None:
    """Print objects in a format of `result_option`."""
    from steer.output import get_view

    style = get_view.TableOptions(form=output_flags.format_of(fmt), managed=output_flags.shows_managed_fields())
    get_view.write(objects, style, as_list=as_list)


def print_data(data: Mapping[str, object], fmt: str) -> None:
    """Print the plain data of a review or a request in a format of `result_option`."""
    from steer.output import get_view

    if fmt == "name":
        raise CommandError(f"-o name: a {data['kind']} has no name", USAGE)
    get_view.write_data([data], get_view.TableOptions(form=output_flags.format_of(fmt)), as_list=False)


class ErrorCollector:
    """Reports errors and continues with the next object.

    Attributes:
        code: 0, or the exit code of the first error.
    """

    def __init__(self) -> None:
        self.code = 0

    def add(self, error: Exception) -> None:
        """Report an expected error."""
        lines, code = describe_error(error)
        for line in lines:
            print_error(line)
        self.code = self.code or code

    @contextmanager
    def collect(self) -> Iterator[None]:
        """Report expected errors of the block. Errors that affect all objects, such as a lost connection, propagate."""
        from steersman import errors

        try:
            yield
        except (errors.Unavailable, errors.DeadlineExceeded, errors.Unauthenticated):
            raise
        except errors.ApiError as error:
            self.add(error)
        except CommandError as error:
            print_error(str(error))
            self.code = self.code or error.code
