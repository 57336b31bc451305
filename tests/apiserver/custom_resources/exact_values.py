"""Schemas of a spec, values for them, and what kube-apiserver 1.34 makes of each."""

from __future__ import annotations

from typing import Any, NamedTuple

STRING, NUMBER = {"type": "string"}, {"type": "number"}
FREE = {"x-kubernetes-preserve-unknown-fields": True}
LARGE = 2**53 + 1
SAME, REFUSED = "same", "refused"


def of(**properties: Any) -> dict[str, Any]:
    return {"type": "object", "properties": properties}


def list_of(items: Any, **more: Any) -> dict[str, Any]:
    return {"type": "array", "items": items, **more}


def map_of(values: Any, **more: Any) -> dict[str, Any]:
    return {"type": "object", "additionalProperties": values, **more}


def nullable(schema: Any) -> dict[str, Any]:
    return {**schema, "nullable": True}


def ruled(schema: Any, rule: str, **more: Any) -> dict[str, Any]:
    return {**schema, "x-kubernetes-validations": [{"rule": rule, **more}]}


class Case(NamedTuple):
    """The schema of a spec, and specs with their outcomes: `SAME`, `REFUSED`, or the spec that is stored."""

    schema: dict[str, Any]
    outcomes: list[tuple[Any, Any]]


_ALL = list_of(STRING, default=["*"])
_ITEM = of(x={**STRING, "default": "d"})
_TIME, _DURATION = {**STRING, "format": "date-time"}, {**STRING, "format": "duration"}
CASES = {
    "list with default": Case(of(v=_ALL), [({"v": []}, SAME), ({}, {"v": ["*"]}), ({"v": None}, {"v": ["*"]})]),
    "nullable with default": Case(of(v=nullable(_ALL)), [({"v": None}, SAME), ({}, {"v": ["*"]})]),
    "map with default": Case(of(v=map_of(STRING, default={"a": "b"})), [({"v": {}}, SAME), ({}, {"v": {"a": "b"}})]),
    "empty default": Case(of(v=list_of(STRING, default=[])), [({}, {"v": []})]),
    "nulls": Case(
        of(s=STRING, o=of(x=STRING), l=list_of(STRING), f=FREE, n=nullable(STRING), g=nullable(FREE)),
        [(dict.fromkeys("solfng"), {"n": None, "g": None})],
    ),
    "nulls in maps": Case(
        of(v=map_of(STRING), n=map_of(nullable(STRING)), d=map_of({**STRING, "default": "d"}), f=map_of(FREE)),
        [({name: {"a": None} for name in "vndf"}, {"v": {}, "n": {"a": None}, "d": {"a": "d"}, "f": {}})],
    ),
    "nulls in lists": Case(
        of(v=list_of(STRING), n=list_of(nullable(_ITEM)), d=list_of({**STRING, "default": "d"})),
        [
            ({"v": ["a", None]}, REFUSED),
            ({"n": [None, {}]}, {"n": [None, {"x": "d"}]}),
            ({"d": [None, ""]}, {"d": ["d", ""]}),
        ],
    ),
    "preserved": Case(
        {**of(v=FREE), **FREE}, [({"v": {"a": None, "b": [], "c": [None, LARGE]}, "w": None, "x": {}}, SAME)]
    ),
    "inside JSON": Case(
        of(v=list_of(list_of(of(a=STRING, b=_ALL)))),
        [({"v": [[{"a": None, "b": None, "c": 1}, {"b": []}], []]}, {"v": [[{"b": ["*"]}, {"b": []}], []]})],
    ),
    "numbers": Case(
        of(
            v=NUMBER, l=list_of(NUMBER), m=map_of(NUMBER), i={"type": "integer"}, p={"x-kubernetes-int-or-string": True}
        ),
        [
            ({"v": 3, "l": [1, 0.5, -LARGE], "m": {"a": LARGE, "b": 0}, "i": LARGE, "p": 2**40}, SAME),
            ({"v": LARGE, "p": str(2**40)}, SAME),
            ({"v": 3.0}, {"v": 3}),
        ],
    ),
    "required": Case(
        {**of(v=list_of(STRING)), "required": ["v"]}, [({"v": []}, SAME), ({}, REFUSED), ({"v": None}, REFUSED)]
    ),
    "required and nullable": Case({**of(v=nullable(STRING)), "required": ["v"]}, [({"v": None}, SAME), ({}, REFUSED)]),
    "nullable enum": Case(
        of(v=nullable({**STRING, "enum": ["a"]}), p=nullable({"x-kubernetes-int-or-string": True})),
        [({"v": None}, REFUSED), ({"p": None}, SAME)],
    ),
    "minimum sizes": Case(
        of(v=list_of(STRING, minItems=1), m=map_of(STRING, minProperties=1)),
        [({}, SAME), ({"v": []}, REFUSED), ({"m": {}}, REFUSED)],
    ),
    "has": Case(
        ruled(of(v=nullable(list_of(STRING)), m=map_of(STRING)), "has(self.v) || has(self.m)"),
        [({"v": []}, SAME), ({"m": {}}, SAME), ({}, REFUSED), ({"v": None}, REFUSED)],
    ),
    "absent in a rule": Case(ruled(of(v=STRING), "self.v != 'x'"), [({"v": ""}, SAME), ({}, REFUSED)]),
    "whole double": Case(of(v=ruled(NUMBER, "self + 0.5 > 2.0")), [({"v": 2}, SAME), ({"v": 1}, REFUSED)]),
    "escaped in a list": Case(
        of(v=list_of(ruled(of(**{"a-b": STRING}), "has(self.a__dash__b)"), maxItems=5)),
        [({"v": [{"a-b": ""}]}, SAME), ({"v": [{}]}, REFUSED)],
    ),
    "times": Case(
        ruled(of(t=_TIME, d=_DURATION), "self.t + self.d > timestamp('2030-01-01T00:00:00Z')"),
        [({"t": "2029-12-31T23:00:00Z", "d": "1h1m"}, SAME), ({"t": "2029-12-31T23:00:00Z", "d": "59m"}, REFUSED)],
    ),
    "patterns of Go": Case(
        of(v={**STRING, "pattern": r"\A\pL[[:digit:]][\w-.]\z", "allOf": [{"maxLength": 3}]}),
        [({"v": "ä1."}, SAME), ({"v": "11."}, REFUSED)],
    ),
    "loose keywords": Case(
        {
            **of(v={**STRING, "enum": ["a", "a"], "items": None}, n={**NUMBER, "exclusiveMinimum": True, "enum": []}),
            "required": ["v", "v"],
        },
        [({"v": "a", "n": 0}, SAME), ({"v": "b"}, REFUSED)],
    ),
    "rules across types": Case(
        ruled(
            of(var={"type": "integer"}, n=NUMBER, e={"type": "object", "x-kubernetes-embedded-resource": True, **FREE}),
            "self.__var__ > self.n && self.e.kind == 'A'",
        ),
        [
            ({"var": 2, "n": 1.5, "e": {"apiVersion": "v1", "kind": "A"}}, SAME),
            ({"var": 1, "n": 1.5, "e": {"apiVersion": "v1", "kind": "A"}}, REFUSED),
        ],
    ),
    "optional old value": Case(
        of(v=ruled(STRING, "oldSelf.hasValue() || self == 'first'", optionalOldSelf=True)),
        [({"v": "first"}, SAME), ({"v": "other"}, REFUSED)],
    ),
}
