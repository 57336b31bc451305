"""supervisord with a shorter polling interval, which survives a full disk and can run services as its forks.

The original looks once a second, so that a killed service waits up to two seconds for its restart, and the first start
waits one. And it ends, with all services, if it can write neither a log nor the reason to its standard error.
"""

from __future__ import annotations

import os
import signal
from contextlib import suppress
from functools import cache
from typing import Any

from supervisor import loggers, options, poller, supervisord

from host.services import oom_score, preload
from host.services.program import NODE_OOM_SCORE_ADJ

LOOK_EVERY_S = 0.1
# After this many polls without an event, the original interval applies.
QUICK_POLLS = 30


class PromptPoller(poller.Poller):  # type: ignore[misc]
    """A poller that a signal wakes, and whose timeout is short while something happens."""

    _quick_polls = QUICK_POLLS

    def poll(self, timeout: float) -> tuple[list[int], list[int]]:
        """Wait for events; return the descriptors that are readable, and the writable ones."""
        signals = _signal_pipe()
        self.register_readable(signals)
        is_busy = self._quick_polls > 0
        readable, writable = super().poll(min(timeout, LOOK_EVERY_S) if is_busy else timeout)
        self._quick_polls = QUICK_POLLS if readable or writable else self._quick_polls - 1
        if signals in readable:
            readable.remove(signals)
            os.read(signals, 4096)
        return readable, writable


@cache
def _signal_pipe() -> int:
    """Return a descriptor that becomes readable with each signal. Python itself resumes an interrupted poll."""
    reader, writer = os.pipe2(os.O_NONBLOCK | os.O_CLOEXEC)
    signal.set_wakeup_fd(writer, warn_on_full_buffer=False)
    # A service reuses the number for a file of its own.
    os.register_at_fork(after_in_child=lambda: signal.set_wakeup_fd(-1))
    return reader


class ForkingOptions(options.ServerOptions):  # type: ignore[misc]
    """Runs services as forks of this process, which has imported their modules, without a new interpreter."""

    # For services without a score of their own, which must not inherit the protection of the supervisor.
    usual_oom_score_adj = 0

    def cleanup_fds(self) -> None:
        """Close all descriptors, for the restart after SIGHUP."""
        signal.set_wakeup_fd(-1)
        _signal_pipe.cache_clear()
        super().cleanup_fds()

    def check_execv_args(self, filename: str, words: list[str], status: Any) -> None:
        """Check a command line before the fork that runs it."""
        super().check_execv_args(filename, words, status)
        preload.load_service(words)

    def execve(self, filename: str, words: list[str], environment: dict[str, str]) -> None:
        """Become a service, in a forked process."""
        oom_score.adjust(int(environment.pop(oom_score.VARIABLE, self.usual_oom_score_adj)))
        preload.run(words, environment)
        super().execve(filename, words, environment)


def _drop_record(handler: Any) -> None:
    """Report a record that cannot be written, if at least that is possible."""
    with suppress(OSError):
        _report_error(handler)


_report_error = loggers.Handler.handleError


def _leave_login() -> None:
    """Unset the variables that lead into the directory of a login, which a logout deletes and a lab's machines lack.

    containerd writes its AppArmor profile there, and could not start any container.
    """
    for name in ("XDG_RUNTIME_DIR", "DBUS_SESSION_BUS_ADDRESS"):
        os.environ.pop(name, None)
    if os.environ.get("TMPDIR", "").startswith("/run/user/"):
        del os.environ["TMPDIR"]


def main() -> None:
    """Run supervisord with the arguments of the command line."""
    _leave_login()
    loggers.Handler.handleError = _drop_record
    poller.Poller = PromptPoller
    ForkingOptions.usual_oom_score_adj = oom_score.read()
    # No service is restarted without this process, and a machine of a lab ends with it.
    oom_score.adjust(NODE_OOM_SCORE_ADJ)
    supervisord.ServerOptions = ForkingOptions
    supervisord.main()


if __name__ == "__main__":
    main()
