"""The version of a build comes from git."""

import os
import shutil
import subprocess
import sys
from pathlib import Path

import pytest
from packaging.version import Version

TOP = Path(__file__).resolve().parents[2]


def run(*words, cwd, **variables):
    environment = {**os.environ, "STEERSMAN_VERSION": "", **variables}
    return subprocess.run(words, cwd=cwd, env=environment, capture_output=True, text=True, check=True).stdout


def commit(repository, date):
    run("git", "add", ".", cwd=repository)
    author = ("-c", "user.name=test", "-c", "user.email=test@example.com")
    run("git", *author, "commit", "--allow-empty", "-m", "a", cwd=repository, GIT_COMMITTER_DATE=date)
    return run("git", "rev-parse", "HEAD", cwd=repository)[:8]


def version_of(tree, **variables):
    return Version(run(sys.executable, "tools/source_version.py", cwd=tree, **variables))


@pytest.fixture
def repository(tmp_path):
    made = tmp_path / "repository"
    (made / "tools").mkdir(parents=True)
    for name in ("tools/source_version.py", ".gitattributes"):
        shutil.copy(TOP / name, made / name)
    (made / "file").write_text("a")
    run("git", "init", cwd=made)
    commit(made, "2027-01-02T03:04:05+0100")
    return made


def test_a_later_commit_has_a_higher_version_even_in_a_shallow_clone(repository, tmp_path):
    first = version_of(repository)
    assert first > Version("0.1.0") and first.micro == 20270102020405
    later = commit(repository, "2027-01-02T02:30:00+0000")
    run("git", "clone", "--depth=1", repository.as_uri(), "shallow", cwd=tmp_path)
    assert first < version_of(tmp_path / "shallow") == version_of(repository)
    assert version_of(repository).local == f"g{later}"


def test_builds_with_different_uncommitted_changes_differ(repository):
    found = []
    for content in "abca":
        (repository / "file").write_text(content)
        found.append(version_of(repository))
    assert len(set(found)) == 3 and found[0] == found[3] == min(found)


def test_an_archive_has_the_version_of_its_commit(repository):
    # Inside another repository, whose commit must not count.
    run("sh", "-c", "git archive --prefix=unpacked/ HEAD | tar -x", cwd=repository)
    wanted = version_of(repository)
    commit(repository, "2028-01-01T00:00:00+0000")
    assert version_of(repository / "unpacked") == wanted


def test_a_copy_without_git_says_so_unless_a_version_is_given(repository):
    shutil.rmtree(repository / ".git")
    assert version_of(repository).local == "unknown"
    assert version_of(repository, STEERSMAN_VERSION="0.2.7") == Version("0.2.7")
    with pytest.raises(subprocess.CalledProcessError) as refused:
        version_of(repository, STEERSMAN_VERSION='"')
    assert "invalid version" in refused.value.stderr
