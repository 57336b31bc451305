"""Each release is recorded once, and a contradiction counts only between releases."""

import sys

import pytest

from tools import releases
from tools.compat import check, records
from tools.compat.__main__ import compare, release
from tools.compat.python_api import PAGE

FILES = {
    "pyproject.toml": "[project]\nscripts = {}\n",
    "proto/steersman/a.proto": 'syntax = "proto3"; package steersman; message A {}',
    "sdk/sample/__init__.py": "def first(): ...\n",
    "tools/generate.py": "",
    "tools/source_version.py": 'SERIES = "0.9"\n',
    check.CONTRADICTIONS: "",
    PAGE: "# API\n\n| for | modules |\n|---|---|\n| all | `sample` |\n",
    f"{records.DIRECTORY}/.keep": "",
}


def commit(root, files=None):
    for name, text in (files or {}).items():
        (root / name).parent.mkdir(parents=True, exist_ok=True)
        (root / name).write_text(text)
    records.git(root, "add", "--all")
    records.git(root, "-c", "user.name=test", "-c", "user.email=test@example.org", "commit", "-qm", "change")
    return records.git(root, "rev-parse", "HEAD").strip()


@pytest.fixture
def root(tmp_path, monkeypatch):
    """A repository with one release, which has the function `first`."""
    records.git(tmp_path, "init", "--quiet")
    monkeypatch.setenv("GIT_COMMITTER_DATE", "2027-01-01T00:00:00+0000")
    first = releases.Release(commit(tmp_path, FILES), 1)
    monkeypatch.setenv("GIT_COMMITTER_DATE", "2027-01-02T03:04:05+0000")
    (tmp_path / releases.PAGE).write_text(records.table_row(tmp_path, first, "0.9.0"))
    records.write(tmp_path, first, {"python sample": ["module"], "python sample:first": ["def()"]})
    commit(tmp_path, {"releases.txt": f"# A comment.\n{first.commit} 1\n"})
    monkeypatch.setattr(sys, "path", [*sys.path])
    yield tmp_path
    sys.modules.pop("sample", None)


def test_a_new_release_is_recorded_and_compared_with_from_then_on(root):
    second = commit(root, {"sdk/sample/__init__.py": "def first(): ...\ndef second(): ...\n"})
    (root / "sdk/sample/__init__.py").write_text("def first(): ...\n")
    compare(root)
    release(root, "0.9.1", "HEAD", 2)
    assert releases.releases(root)[1:] == [releases.Release(second, 2)]
    row = f"| 0.9.1 | `{second[:8]}` | 2027-01-02 | `0.9.20270102030405+g{second[:8]}` |\n"
    assert (root / releases.PAGE).read_text().endswith(row)
    with pytest.raises(SystemExit, match=f"release {second[:8]}: python sample:second: removed"):
        compare(root)
    with pytest.raises(SystemExit, match="not a commit of this branch after the last release"):
        release(root, "0.9.1", "HEAD", None)


@pytest.mark.parametrize("number", ["0.9.0", "0.9.2", "0.11.0", "1.0.0", "v0.9.1", "0.9", "HEAD"])
def test_a_number_that_does_not_follow_the_last_is_refused(root, number):
    with pytest.raises(SystemExit, match=r"the release after 0\.9\.0 is 0\.9\.1 or 0\.10\.0"):
        release(root, number, "HEAD", None)
    assert records.git(root, "status", "--porcelain") == ""


def test_a_new_series_needs_packages_of_that_series(root):
    with pytest.raises(SystemExit, match="commit another SERIES"):
        release(root, "0.10.0", "HEAD", None)
    commit(root, {"tools/source_version.py": 'SERIES = "0.10"\n'})
    release(root, "0.10.0", "HEAD", None)
    assert list(releases.numbers(root).values()) == ["0.9.0", "0.10.0"]


def test_a_commit_whose_packages_sort_before_the_last_release_is_refused(root, monkeypatch):
    monkeypatch.setenv("GIT_COMMITTER_DATE", "2026-01-01T00:00:00+0000")
    commit(root, {"file": ""})
    with pytest.raises(SystemExit, match="pip would not upgrade"):
        release(root, "0.9.1", "HEAD", None)


def test_a_release_without_a_number_is_found(root):
    (root / releases.PAGE).write_text("")
    with pytest.raises(SystemExit, match="list different releases"):
        compare(root)


def test_the_manual_ends_with_the_true_dates_and_versions_of_our_releases():
    rows = [records.table_row(releases.ROOT, each, releases.numbers()[each.name]) for each in releases.releases()]
    assert (releases.ROOT / releases.PAGE).read_text().endswith("".join(rows))


def test_a_commit_that_breaks_a_promise_is_not_released(root):
    commit(root, {"sdk/sample/__init__.py": "def renamed(): ...\n"})
    with pytest.raises(SystemExit, match="python sample:first: removed"):
        release(root, "0.9.1", "HEAD", None)
    assert records.git(root, "status", "--porcelain") == ""


@pytest.mark.parametrize("is_committed", [False, True])
def test_a_changed_record_is_found(root, is_committed):
    path = records.path_of(root, releases.releases(root)[0])
    path.write_text(path.read_text().replace("first", "other"))
    if is_committed:
        commit(root)
    with pytest.raises(SystemExit, match=r"the record of release \w+ has changed"):
        compare(root)


def test_a_record_that_is_deleted_and_written_again_is_found(root):
    [first] = releases.releases(root)
    records.path_of(root, first).unlink()
    commit(root)
    records.write(root, first, {})
    commit(root)
    with pytest.raises(SystemExit, match="has changed"):
        compare(root)


def test_a_release_that_is_taken_off_the_list_is_found(root):
    commit(root, {"releases.txt": "# None.\n"})
    with pytest.raises(SystemExit, match="no longer begins with the releases"):
        compare(root)


def test_a_release_without_a_record_is_found(root):
    with (root / "releases.txt").open("a") as file:
        file.write(f"{'1' * 40} 1\n")
    with pytest.raises(SystemExit, match="release 11111111 has no record"):
        compare(root)


def test_a_malformed_line_is_named():
    with pytest.raises(ValueError, match=r"releases\.txt:2: expected a full commit hash"):
        releases.parse("# A comment.\nfe2eb58f 1\n")


OLD, NEW = {"metric a": ["gauge"], "metric b": ["gauge"]}, {"metric b": ["gauge"]}


def test_every_release_is_compared_and_not_only_the_last():
    assert list(check.problems({"old": OLD, "new": NEW}, NEW, {})) == ["release old: metric a: removed"]


def test_a_contradiction_between_releases_is_accepted():
    assert list(check.problems({"old": OLD, "new": NEW}, NEW, {"old": ["metric a"]})) == []


def test_a_new_break_cannot_be_listed_as_a_contradiction():
    assert list(check.problems({"old": OLD, "new": NEW}, {}, {"old": ["metric *"], "new": ["metric b"]})) == [
        "release old: metric b: removed",
        "release new: metric b: removed",
        f"{check.CONTRADICTIONS}: no later release contradicts new in 'metric b'; remove the entry",
    ]
