"""A pytest plugin that makes the limits of pytest-timeout hold in event loops, and in the teardown of a failed test."""

import signal

import pytest
import pytest_timeout

# A `long` test without a limit of its own gets this multiple of the default.
LONG_FACTOR = 4


def pytest_itemcollected(item):
    if item.get_closest_marker("long") and not item.get_closest_marker("timeout"):
        default_s = pytest_timeout.get_env_settings(item.config).timeout or 0
        item.add_marker(pytest.mark.timeout(LONG_FACTOR * default_s))


def pytest_timeout_set_timer(item, settings):
    def interrupt(_signal, _frame):
        try:
            pytest_timeout.timeout_sigalrm(item, settings)
        except pytest.fail.Exception as failure:
            # asyncio passes this one on. Another exception would end only the task that happens to run.
            raise SystemExit(str(failure)) from None

    signal.signal(signal.SIGALRM, interrupt)
    signal.setitimer(signal.ITIMER_REAL, settings.timeout, settings.timeout)
    return True


def pytest_timeout_cancel_timer():
    """Keep the timer. pytest-timeout asks for this at each failure, before the teardown."""
    return True


@pytest.hookimpl(wrapper=True)
def pytest_runtest_protocol():
    try:
        return (yield)
    finally:
        signal.setitimer(signal.ITIMER_REAL, 0)
