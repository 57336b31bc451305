"""How messages look at a Python prompt: as YAML, with the documentation of their fields."""

from __future__ import annotations

import json
from collections.abc import Iterable
from functools import cache
from importlib.resources import files
from keyword import iskeyword
from typing import TYPE_CHECKING, Any

from google.protobuf.timestamp_pb2 import Timestamp

from steersman.messages.conversion import fields_of

if TYPE_CHECKING:
    from inspect import Signature

    from google.protobuf.message import Message


def extend(message_class: Any) -> None:
    """Let the messages of a class look like manifests, and document the class."""
    message_class.__repr__ = message_class.__str__ = _repr(message_class.__repr__)
    message_class.__doc__ = _Documentation()
    message_class.__signature__ = _Signature()


def extend_value(message_class: Any) -> None:
    """Let the messages of a class look like the text or number that manifests have for them."""
    message_class.__repr__ = lambda self: repr(_value_of(self))
    message_class.__str__ = lambda self: str(_value_of(self))
    message_class.__format__ = lambda self, form: format(_value_of(self), form)


def _value_of(message: Any) -> Any:
    from steersman.messages import codec

    # An unset time would be one of 1970.
    is_unset = isinstance(message, Timestamp) and not message.ByteSize()
    return "" if is_unset else codec.encode_value(message)


def _repr(original: Any) -> Any:
    def __repr__(self: Message) -> str:
        from steersman import kinds
        from steersman._yaml import text
        from steersman.messages import codec

        try:
            try:
                return text.dump([codec.encode_object(self)])
            except kinds.UnknownKindError:
                return text.dump([codec.encode_value(self)])
        except ValueError:
            # Fields that hold JSON may hold something else.
            return str(original(self))

    return __repr__


def yaml_of_list(messages: Iterable[Message]) -> str:
    """Return messages as a list in a manifest."""
    from steersman._yaml import text
    from steersman.messages import codec

    try:
        return text.dump([[codec.encode_value(each) for each in messages]])
    except ValueError:
        return str(list(messages))


class _Documentation:
    """The documentation of a message class, read when somebody asks for it."""

    def __get__(self, _obj: object, message_class: Any = None) -> str:
        descriptor = message_class.DESCRIPTOR
        text, documented = _documents().get(descriptor.full_name, ("", {}))
        fields = {name: found.descriptor for name, found in fields_of(descriptor).items() if name == found.name}
        # Own fields first, then those of inlined messages.
        names = [*documented, *(name for name in fields if name not in documented)]
        return "\n".join([text, "", *(f"{name}: {_document_of(fields[name])}".rstrip(": ") for name in names)]).strip()


def _document_of(field: Any) -> str:
    _, fields = _documents().get(field.containing_type.full_name, ("", {}))
    return fields.get(field.name, "")


class _Signature:
    """The signature of a message's constructor, from which prompts complete its arguments."""

    def __get__(self, _obj: object, message_class: Any = None) -> Signature:
        from inspect import Parameter, Signature

        names = [name for name, field in fields_of(message_class.DESCRIPTOR).items() if name == field.name]
        return Signature(
            [Parameter(name, Parameter.KEYWORD_ONLY, default=None) for name in names if not iskeyword(name)]
        )


@cache
def _documents() -> dict[str, tuple[str, dict[str, str]]]:
    """Return the comments of messages and their fields, by the messages' full names."""
    loaded: dict[str, tuple[str, dict[str, str]]] = json.loads(
        files("steersman").joinpath("_docs.json").read_text("utf-8")
    )
    return loaded
