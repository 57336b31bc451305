"""Errors of expressions."""

from __future__ import annotations


class ExpressionError(ValueError):
    """An expression is invalid.

    Attributes:
        reason: the reason without the position.
        line: line of the error, from 1; 0: unknown.
        column: its column, from 1; 0: unknown.
    """

    def __init__(self, reason: str, line: int = 0, column: int = 0) -> None:
        where = f"line {line}, column {column}: " if line > 0 else ""
        super().__init__(f"{where}{reason}")
        self.reason, self.line, self.column = reason, max(line, 0), max(column, 0)


class EvaluationError(Exception):
    """An expression has no value for these variables, such as a field that is not there."""


class BudgetExceeded(EvaluationError):
    """The expressions about one object take too long together."""

    def __init__(self) -> None:
        super().__init__("the expressions take too long together")
