"""`format.dns1123Label().validate(name)`: the errors in a name as an optional list, none if it is valid."""

from __future__ import annotations

import base64
import uuid
from collections.abc import Callable
from datetime import date, datetime

from steersman.errors import FieldViolation
from steersman.expression.v1.values_pb2 import Format
from steersman.rules.cel.functions import Function, T, function, message_type, method
from steersman.rules.cel.functions.urls import is_url
from steersman.rules.validation import names

_FORMAT = message_type(Format)
ERRORS = "formatErrors"
"""Does the work of `validate`. Functions in Python cannot return optional values, so `lowering.py` makes them."""


def _rule(check: Callable[[str, str], list[FieldViolation]], *, prefix: bool = False) -> Callable[[str], list[str]]:
    def errors(value: str) -> list[str]:
        # A prefix is followed by a random suffix, so that it may end with a dash.
        tested = value + "a" if prefix and value.endswith("-") else value
        return [violation.description for violation in check("", tested)]

    return errors


def _parsed(parse: Callable[[str], object], what: str) -> Callable[[str], list[str]]:
    def errors(value: str) -> list[str]:
        try:
            parse(value)
        except ValueError:
            return [f"must be {what}"]
        return []

    return errors


def _url(value: str) -> None:
    if not is_url(value):
        raise ValueError(value)


_CHECKS: dict[str, Callable[[str], list[str]]] = {
    "dns1123Label": _rule(names.label_1123),
    "dns1123Subdomain": _rule(names.subdomain),
    "dns1035Label": _rule(names.label_1035),
    "qualifiedName": _rule(names.label_key),
    "dns1123LabelPrefix": _rule(names.label_1123, prefix=True),
    "dns1123SubdomainPrefix": _rule(names.subdomain, prefix=True),
    "dns1035LabelPrefix": _rule(names.label_1035, prefix=True),
    "labelValue": _rule(names.label_value),
    "uri": _parsed(_url, "an absolute URL or path"),
    "uuid": _parsed(uuid.UUID, "a UUID"),
    "byte": _parsed(lambda value: base64.b64decode(value, validate=True), "base64"),
    "date": _parsed(date.fromisoformat, "a date such as 2026-01-31"),
    "datetime": _parsed(datetime.fromisoformat, "a time such as 2026-01-31T12:00:00Z"),
}


def _maker(name: str) -> Callable[[], Format]:
    return lambda: Format(name=name)


FUNCTIONS: list[Function] = [
    *(function(f"format.{name}", _FORMAT, impl=_maker(name)) for name in _CHECKS),
    method("validate", T("optional_type<list<string>>"), _FORMAT, T.STRING, impl=lambda form, value: None),
    method(ERRORS, T.List(T.STRING), _FORMAT, T.STRING, impl=lambda form, value: _CHECKS[form.name](value)),
]
