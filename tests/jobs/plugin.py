"""A pytest plugin: `--job=NAME` selects the tests of a job, and `--resume` leaves out the ones that have passed."""

import pytest

from tests.jobs.record import Record, state_of
from tests.jobs.table import BY_NAME, job_of

FILTERS = ("keyword", "markexpr", "lf", "deselect", "ignore", "ignore_glob")


def pytest_addoption(parser):
    parser.addoption("--job", choices=list(BY_NAME), help="run the tests of a job of tests/jobs/table.py")
    parser.addoption("--resume", action="store_true", help="with --job: leave out the tests that have passed")


def pytest_configure(config):
    if config.option.job:
        config.pluginmanager.register(JobRun(config))


class JobRun:
    def __init__(self, config):
        self.job = BY_NAME[config.option.job]
        self.record = Record(config.rootpath, state_of(config.rootpath), self.job.name)
        self.is_recorder = not hasattr(config, "workerinput") and not config.option.collectonly
        if config.option.markexpr == "not long":
            # The default of pyproject.toml.
            config.option.markexpr = ""
        is_filtered = any(config.getoption(name, None) for name in FILTERS)
        self.is_whole = config.args_source != pytest.Config.ArgsSource.ARGS and not is_filtered
        self.outcomes = {}
        if config.args_source != pytest.Config.ArgsSource.ARGS:
            config.args = [str(config.rootpath / each) for each in self.job.roots]
        if self.is_recorder and self.is_whole:
            self.record.begin(resume=config.option.resume)
        self.passed = self.record.passed() if config.option.resume else set()

    # After the hooks that add markers.
    @pytest.hookimpl(trylast=True)
    def pytest_collection_modifyitems(self, config, items):
        own = [item for item in items if _job_of(item) in (self.job, None)]
        unfinished = {_unit_of(item) for item in own if item.nodeid not in self.passed}
        pending = [item for item in own if _unit_of(item) in unfinished]
        config.hook.pytest_deselected(items=list(set(items) - set(pending)))
        items[:] = pending

    @pytest.hookimpl(tryfirst=True)
    def pytest_runtest_setup(self, item):
        if _job_of(item) is None:
            pytest.fail("this test belongs to no job; add its file or directory to tests/jobs/table.py", pytrace=False)

    def pytest_runtest_logreport(self, report):
        if self.outcomes.get(report.nodeid, "passed") == "passed" or report.failed:
            self.outcomes[report.nodeid] = report.outcome
        if self.is_recorder and (report.when == "teardown" or report.failed):
            self.record.add(report.nodeid, self.outcomes[report.nodeid])

    def pytest_sessionfinish(self, session):
        if session.exitstatus == pytest.ExitCode.NO_TESTS_COLLECTED and self.passed:
            session.exitstatus = pytest.ExitCode.OK
        if self.is_recorder and self.is_whole and session.exitstatus != pytest.ExitCode.INTERRUPTED:
            self.record.end(session.exitstatus)


def _unit_of(item):
    """Return the smallest part of a job that can run this test."""
    return item.path if item.get_closest_marker("sequential") else item.nodeid


def _job_of(item):
    return job_of(item.nodeid.partition("::")[0], {marker.name for marker in item.iter_markers()})
