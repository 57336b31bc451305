"""The constructor and the attributes of a message class."""

from __future__ import annotations

from collections.abc import Callable
from operator import attrgetter
from typing import Any, NoReturn

from steersman.messages import exact_values
from steersman.messages.conversion import Field, converter_of, fields_of, is_inline
from steersman.messages.display import extend_value

_INT_OR_STRING = "steersman.meta.v1.IntOrString"


def extend(message_class: Any) -> None:
    """Let a message class take what people write."""
    descriptor = message_class.DESCRIPTOR
    message_class.__init__ = _init(descriptor.name, message_class.__init__, converter_of(descriptor))
    if any(field.message_type is not None for field in descriptor.fields):
        message_class.__setattr__ = _setattr(message_class.__setattr__)
    if any(is_inline(field) for field in descriptor.fields):
        for name, field in fields_of(descriptor).items():
            if field.way and name == field.name:
                way = ".".join((*field.way, name))
                setattr(message_class, name, property(attrgetter(way), doc=f"The field {way}."))
    if exact_values.has_notes(descriptor):
        message_class.ClearField = _clear_field(message_class.ClearField)
    if descriptor.full_name == _INT_OR_STRING:
        message_class.__eq__ = _equals(message_class.__eq__)
        # That of messages does not ask __eq__.
        message_class.__ne__ = object.__ne__
        extend_value(message_class)


def _init(name: str, original: Callable[..., None], convert: Callable[[Any], Any]) -> Callable[..., None]:
    def __init__(self: Any, /, **fields: Any) -> None:
        # Parsing creates messages like this, many for each request.
        if not fields:
            return
        try:
            original(self, **convert(fields))
        except (AttributeError, TypeError, ValueError) as error:
            _raise(self.DESCRIPTOR, fields, error)

    __init__.__qualname__ = f"{name}.__init__"
    return __init__


def _setattr(original: Callable[..., None]) -> Callable[..., None]:
    def __setattr__(self: Any, name: str, value: Any) -> None:
        try:
            original(self, name, value)
        except (AttributeError, TypeError, ValueError) as error:
            field = fields_of(self.DESCRIPTOR).get(name)
            if field is None:
                raise
            if name != field.name:
                raise AttributeError(f"{self.DESCRIPTOR.name}: the field {name} is {field.name} in Python") from None
            if field.descriptor.message_type is None and not field.descriptor.is_repeated and not field.way:
                _raise(self.DESCRIPTOR, {name: value}, error)
            _replace(self, field, value)

    return __setattr__


def _replace(message: Any, field: Field, value: Any) -> None:
    """Set a field that protobuf does not assign to: a message, a list or a map. The value is copied."""
    for step in field.way:
        message = getattr(message, step)
    if field.descriptor.is_repeated and value is getattr(message, field.name):
        # The second half of `+=` and `|=`.
        return
    # Convert first, so that an error changes nothing, and a message may be assigned to its own field.
    new = type(message)(**{field.name: value})
    message.ClearField(field.name)
    message.MergeFrom(new)


def _clear_field(original: Callable[..., None]) -> Callable[..., None]:
    def ClearField(self: Any, field_name: str) -> None:
        """Remove a field, even if it is `[]`, `{}` or `null`."""
        original(self, field_name)
        field, notes = self.DESCRIPTOR.fields_by_name.get(field_name), exact_values.notes_of(self)
        if field is not None and field.number in notes:
            del notes[field.number]

    return ClearField


def _raise(descriptor: Any, fields: dict[str, Any], error: Exception) -> NoReturn:
    """Raise an error that names the field and its type. protobuf's often says only that an argument is bad."""
    from steersman.messages.problems import problem_of

    problem = problem_of(descriptor, fields)
    if problem is None:
        raise error
    raise (ValueError if isinstance(error, ValueError) else TypeError)(f"{descriptor.name}: {problem}") from None


def _equals(original: Callable[..., Any]) -> Callable[..., Any]:
    def __eq__(self: Any, other: object) -> Any:
        if isinstance(other, str):
            return self.type == 1 and self.str_val == other
        if isinstance(other, int):
            return self.type == 0 and self.int_val == other
        return original(self, other)

    return __eq__
