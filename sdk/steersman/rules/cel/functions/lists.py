"""Methods of lists: `sum`, `min`, `max`, `isSorted`, `indexOf`, `lastIndexOf`."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from itertools import pairwise
from typing import Any

from cel_expr_python import cel

from steersman.rules.cel.functions import Function, T, method

_LIST = T.List(T.DYN)


def _plain(value: Any) -> Any:
    return value.plain_value() if isinstance(value, cel.Value) else value


def _on_plain(implementation: Callable[[list[Any]], Any]) -> Callable[[Sequence[Any]], Any]:
    return lambda values: implementation([_plain(value) for value in values])


def _sum(values: list[Any]) -> Any:
    total = values[0] if values else 0
    for value in values[1:]:
        total += value
    return total


def _extreme(choose: Callable[[list[Any]], Any], name: str) -> Callable[[list[Any]], Any]:
    def found(values: list[Any]) -> Any:
        if not values:
            raise ValueError(f"{name} of an empty list")
        return choose(values)

    return found


def _is_sorted(values: list[Any]) -> bool:
    return all(one <= other for one, other in pairwise(values))


def _index(values: Sequence[Any], wanted: Any, *, last: bool = False) -> int:
    plain, wanted = [_plain(value) for value in values], _plain(wanted)
    places = [index for index, value in enumerate(plain) if value == wanted]
    return places[-1 if last else 0] if places else -1


FUNCTIONS: list[Function] = [
    method("sum", T.DYN, _LIST, impl=_on_plain(_sum)),
    method("min", T.DYN, _LIST, impl=_on_plain(_extreme(min, "min"))),
    method("max", T.DYN, _LIST, impl=_on_plain(_extreme(max, "max"))),
    method("isSorted", T.BOOL, _LIST, impl=_on_plain(_is_sorted)),
    method("indexOf", T.INT, _LIST, T.DYN, impl=_index),
    method("lastIndexOf", T.INT, _LIST, T.DYN, impl=lambda values, wanted: _index(values, wanted, last=True)),
]
