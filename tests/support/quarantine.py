"""A pytest plugin that gives the tests in tests/quarantine.txt a second run. No other test gets one."""

import pytest

FILE = "tests/quarantine.txt"
ENTRIES_MAX = 10


def read(path):
    """Return the ids of the quarantined tests."""
    found = []
    for number, line in enumerate(path.read_text().splitlines(), 1):
        test, _, cause = (part.strip() for part in line.partition("#"))
        if not test:
            continue
        if not cause:
            raise pytest.UsageError(f"{FILE}:{number}: {test} has no cause; add it after a #")
        file, _, function = test.partition("[")[0].partition("::")
        source = path.parent.parent / file
        if not source.is_file() or f"def {function}(" not in source.read_text():
            raise pytest.UsageError(f"{FILE}:{number}: there is no test {test}; remove the line")
        found.append(test)
    if len(found) > ENTRIES_MAX:
        raise pytest.UsageError(f"{FILE} has {len(found)} tests, and at most {ENTRIES_MAX} are allowed; repair one")
    return found


def pytest_collection_modifyitems(config, items):
    quarantined = read(config.rootpath / FILE)
    for item in items:
        if item.get_closest_marker("flaky"):
            raise pytest.UsageError(f"{item.nodeid} is marked flaky; repair it, or add it to {FILE}")
        if item.nodeid in quarantined or item.nodeid.partition("[")[0] in quarantined:
            item.add_marker(pytest.mark.flaky(reruns=1))
