"""Loggers of the SDK. structlog is imported when the first message is logged.

If the program has not configured logging, warnings and errors go to standard error and the rest is dropped. structlog's
default would write everything to standard output, which belongs to the program.
"""

from __future__ import annotations

import sys
from typing import Any

# Levels that are dropped unless the program has configured logging.
_QUIET = ("debug", "info")


class Logger:
    """Has the methods of structlog's loggers."""

    def __init__(self, name: str) -> None:
        """Create the logger of a module."""
        self._name = name

    def __getattr__(self, method: str) -> Any:
        if method in _QUIET and "structlog" not in sys.modules:
            return _say_nothing
        import structlog

        from steersman.server import logs

        logs.default()
        return getattr(structlog.get_logger(self._name), method)


def get_logger(name: str) -> Logger:
    """Return the logger of a module."""
    return Logger(name)


def _say_nothing(*_words: object, **_facts: object) -> None:
    return
