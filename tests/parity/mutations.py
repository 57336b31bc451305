"""Random changes of valid objects, along the schemas that kube-apiserver publishes."""

from __future__ import annotations

import copy
import json
import random
import re
from typing import Any

TEXTS = (
    *("", "a", "web", "main", "A", "aB", "1", "1a", "a-", "-a", "a.b", "a_b", "a b", " a", "a:b", "a=b", "a%b", "ä"),
    *("*", ".", "..", "..a", "/", "/a", "/a/", "//a", "a/b", "a/b/c", "../a", "/a/../b", "a.", "$(A)", "None", "v1"),
    *("shop.example", "shop.example/a", "Shop.Example/A", "*.shop.example", "kubernetes.io/a", "system:a", "apps/v1"),
    *("192.0.2.1", "192.0.2.01", "192.0.2.0/24", "192.0.2.1/24", "2001:db8::1", "2001:DB8:0::1", "::ffff:192.0.2.1"),
    *("a" * 16, "a" * 53, "a" * 63, "a" * 64, "a" * 253, "a" * 254, "True", "metadata.name", "limits.cpu", "@daily"),
)
KEYS = ("a", "cpu", "memory", "storage", "pods", "requests.cpu", "ephemeral-storage", "shop.example/a", "count/a")
NUMBERS = (-1, 0, 0, 1, 1, 2, 10, 80, 100, 101, 511, 512, 600, 3601, 65535, 65536, 100001, 2**31 - 1, 2**31)
_SPECIAL = {
    "Quantity": ("0", "1", "-1", "1m", "0.5", "1.5Gi", "1e3", "1E", "100n", "+1", ".5", "1.", "1K", "a", "", 2),
    "IntOrString": (-1, 0, 1, 80, 65536, "", "0%", "50%", "100%", "101%", "1", "http", "HTTP"),
    "Time": ("2020-01-01T00:00:00Z", "2020-01-01T01:00:00+01:00", "a"),
    "MicroTime": ("2020-01-01T00:00:00.000000Z", "a"),
}
_ANY = (None, 1, "a", True, [], {}, [None])
# Identity is the subject of the sequences of requests.
_KEPT = frozenset({"managedFields", "resourceVersion"})


class Mutator:
    """Changes objects. `changes` tells how it changed the last one."""

    def __init__(self, schemas: dict[str, Any], source: random.Random) -> None:
        self._schemas = schemas
        self._source = source
        self.changes: list[str] = []

    def mutated(self, obj: dict[str, Any], schema: dict[str, Any], *, in_status: bool) -> dict[str, Any]:
        """Return a copy of an object with one field set or removed."""
        obj = copy.deepcopy(obj)
        self.changes = []
        names = sorted(schema["properties"].keys() - {"apiVersion", "kind", "metadata", "status"})
        name = "status" if in_status else "metadata" if self._chance(0.12) else self._source.choice(names)
        obj[name] = self._changed(obj.get(name), schema["properties"][name], name)
        return obj

    def _chance(self, share: float) -> bool:
        return self._source.random() < share

    def _resolved(self, schema: dict[str, Any]) -> dict[str, Any]:
        name = schema.get("allOf", [schema])[0].get("$ref", "").rpartition("/")[2]
        return {**self._schemas[name], "title": name.rpartition(".")[2]} if name else schema

    def _changed(self, value: Any, schema: dict[str, Any], path: str) -> Any:
        schema = self._resolved(schema)
        choose = self._source.choice
        if isinstance(value, dict) and self._chance(0.97):
            if names := sorted(schema.get("properties", {}).keys() - _KEPT):
                nested = [name for name in names if value.get(name) and isinstance(value[name], dict | list)]
                name = choose(nested if nested and self._chance(0.55) else names)
                inner = self._changed(value.pop(name, None), schema["properties"][name], f"{path}.{name}")
                return value if inner is None else {**value, name: inner}
            if value and isinstance(schema.get("additionalProperties"), dict) and self._chance(0.7):
                name = choose(sorted(value))
                return {**value, name: self._changed(value[name], schema["additionalProperties"], f"{path}.{name}")}
        if isinstance(value, list) and value and "items" in schema and self._chance(0.9):
            index = self._source.randrange(len(value))
            if self._chance(0.08):
                self.changes.append(f"{path}[] twice")
                return [*value, value[index]]
            value[index] = self._changed(value[index], schema["items"], f"{path}[]")
            return value
        made = None if value is not None and self._chance(0.2) else self._new(schema, 0)
        self.changes.append(f"{path} = {json.dumps(made)[:200]}")
        return made

    def _new(self, schema: dict[str, Any], depth: int) -> Any:
        schema = self._resolved(schema)
        choose = self._source.choice
        is_tame = self._chance(0.75 if depth else 0.2)
        if schema.get("title") in _SPECIAL:
            return choose(_SPECIAL[schema["title"]])
        match schema.get("type") if self._chance(0.99) else None:
            case "boolean":
                return self._chance(0.5)
            case "integer" | "number":
                return 1 if is_tame else choose(NUMBERS)
            case "string":
                quoted = re.findall(r"""["`']([\w./-]+)["`']""", schema.get("description", ""))
                known = schema.get("enum") or quoted or (["YQ=="] if schema.get("format") == "byte" else [])
                return choose(known) if known and self._chance(0.75) else "a" if is_tame else choose(TEXTS)
            case "array":
                return [self._new(schema["items"], depth + 1) for _ in range(choose((0, 1, 1, 1, 1, 2)))]
            case "object" if isinstance(schema.get("additionalProperties"), dict):
                return {
                    choose(KEYS if self._chance(0.6) else TEXTS): self._new(schema["additionalProperties"], depth + 1)
                }
            case "object":
                names = sorted(schema.get("properties", {}).keys() - _KEPT)
                chosen = [name for name in schema.get("required", ()) if self._chance(0.95)]
                chosen += self._source.sample(names, min(len(names), choose((0, 1, 1, 2)) if depth < 5 else 0))
                return {name: self._new(schema["properties"][name], depth + 1) for name in chosen}
        return copy.deepcopy(choose(_ANY))
