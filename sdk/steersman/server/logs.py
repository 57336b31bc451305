"""Log configuration: key-value pairs on a terminal, JSON elsewhere."""

from __future__ import annotations

import logging
import os
import sys
from collections.abc import MutableMapping
from contextlib import suppress
from typing import Any, TextIO, cast

from steersman.server.imports import without_packages

# rich is for tracebacks in colours, and takes 90 ms and 4 MB.
with without_packages("rich", "greenlet"):
    import structlog

LEVELS = ("debug", "info", "warning", "error")
FORMATS = ("auto", "json", "console")


class _LossyFile:
    """Drops lines that cannot be written. A service must not fail because its log is on a full disk."""

    def __init__(self, file: TextIO) -> None:
        self._file = file

    def write(self, text: str) -> None:
        with suppress(OSError):
            self._file.write(text)

    def flush(self) -> None:
        with suppress(OSError):
            self._file.flush()


def default() -> None:
    """Log warnings and errors to standard error if the program has not configured structlog.

    By default structlog writes everything to standard output, which belongs to the program.
    """
    if not structlog.is_configured():
        structlog.configure(
            wrapper_class=structlog.make_filtering_bound_logger(logging.WARNING),
            # Looked up for each logger, because tests replace standard error.
            logger_factory=lambda *_: structlog.PrintLogger(sys.stderr),
        )


def _console_renderer() -> structlog.typing.Processor:
    if os.environ.get("NO_COLOR"):
        return structlog.dev.ConsoleRenderer(colors=False, exception_formatter=structlog.dev.plain_traceback)
    return structlog.dev.ConsoleRenderer()


def configure(service: str, *, level: str = "info", fmt: str = "auto") -> None:
    """Configure logging for the process. Every line has the field `service`.

    Args:
        service: name of the service, such as "apiserver".
        level: lowest level to log, one of `LEVELS`.
        fmt: "json", "console", or "auto" for console on a terminal and JSON elsewhere.
    """

    def name_service(_logger: object, _method: str, event: MutableMapping[str, Any]) -> MutableMapping[str, Any]:
        event.setdefault("service", service)
        return event

    as_console = fmt == "console" or (fmt == "auto" and sys.stderr.isatty())
    renderer: structlog.typing.Processor = _console_renderer() if as_console else structlog.processors.JSONRenderer()
    shared: list[structlog.typing.Processor] = [
        structlog.contextvars.merge_contextvars,
        structlog.processors.add_log_level,
        structlog.processors.TimeStamper(fmt="iso", utc=True),
        name_service,
    ]
    exceptions: list[structlog.typing.Processor] = [] if as_console else [structlog.processors.format_exc_info]
    structlog.configure(
        processors=[*shared, *exceptions, renderer],
        wrapper_class=structlog.make_filtering_bound_logger(getattr(logging, level.upper())),
        logger_factory=structlog.WriteLoggerFactory(file=cast(TextIO, _LossyFile(sys.stderr))),
        cache_logger_on_first_use=True,
    )
    # Same format for libraries that use the standard library's logging, such as grpcwire, grpc and asyncio.
    handler = logging.StreamHandler(sys.stderr)
    handler.setFormatter(
        structlog.stdlib.ProcessorFormatter(
            processors=[structlog.stdlib.ProcessorFormatter.remove_processors_meta, *exceptions, renderer],
            foreign_pre_chain=shared,
        )
    )
    logging.basicConfig(handlers=[handler], level=logging.WARNING, force=True)
