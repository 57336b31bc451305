"""Conditions in CEL that say whether a policy or a webhook is for a request."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from typing import TYPE_CHECKING

from steersman.rules.cel.errors import EvaluationError

if TYPE_CHECKING:
    from steersman.rules.admission.environments import Decide
    from steersman.rules.cel.environment import Expression, Values


@dataclass(frozen=True)
class MatchCondition:
    """A compiled condition."""

    name: str
    expression: Expression


class ConditionError(Exception):
    """A condition has no value, so that it is unknown whether the request matches."""


def hold(conditions: Iterable[MatchCondition], values: Values, decide: Decide) -> bool:
    """Return whether all conditions are true. One that is false decides, whatever errors others have.

    Raises:
        ConditionError: none is false, and one has no value.
    """
    problems: Sequence[str] = []
    for condition in conditions:
        try:
            if condition.expression.evaluate(values, decide=decide) is not True:
                return False
        except EvaluationError as error:
            problems = [*problems, f"match condition {condition.name!r}: {error}"]
    if problems:
        raise ConditionError("; ".join(problems))
    return True
