"""The runner reports success only for tests that ran, and builds nothing from a source that it could not edit."""

import pytest

from tests.upstream.__main__ import report
from tests.upstream.source import edited
from tests.upstream.suite import outcome_of


@pytest.mark.parametrize(
    ("exit_code", "log", "status"),
    [(0, "SUCCESS! -- 1 Passed | 0 Failed", 0), (0, "SUCCESS! -- 0 Passed | 0 Failed", 1), (1, "FAIL!", 1)],
)
def test_a_test_that_was_skipped_has_not_passed(exit_code, log, status):
    assert report({"a test": outcome_of(exit_code, log)}) == status


def test_an_edit_that_misses_one_of_its_files_stops_the_build():
    edit = {"files": ["a.go", "b.go"], "find": "outside", "put": "inside", "why": "a reason"}
    with pytest.raises(SystemExit, match=r"b\.go .* a reason"):
        edited({"a.go": "outside", "b.go": "elsewhere"}, [edit])
