"""Checks that the programs of every release keep working: Python, commands and flags, protos and metrics.

python -m tools.compat                             compare the working tree with all releases
python -m tools.compat release NUMBER [COMMIT]     make a commit a release: record it, and list it in releases.txt
"""

from __future__ import annotations

import argparse
import sys
from pathlib import Path

from tools import releases
from tools.compat import check, python_api, records
from tools.compat.surface import Surface
from tools.releases import LIST_NAME, ROOT, Release

REMEDY = (
    "Add; do not rename or remove. An old Python name or flag can stay in sdk/steersman/deprecated/names.py.\n"
    "CONTRIBUTING.md has the rules."
)


def _records(root: Path) -> dict[str, Surface]:
    if changed := list(records.rewritten(root)):
        raise SystemExit("\n".join(changed))
    return {release.name: records.read(root, release) for release in releases.releases(root)}


def _modules(recorded: dict[str, Surface]) -> set[str]:
    return {module for record in recorded.values() for module in records.modules_of(record)}


def _fail_on(problems: list[str]) -> None:
    if problems:
        raise SystemExit("\n".join([*problems, REMEDY]))


def compare(root: Path) -> None:
    """Exit with the promises that the working tree breaks."""
    recorded, public = _records(root), python_api.public_modules(root)
    current = records.surface_of(root, {*public, *_modules(recorded)})
    problems = list(check.problems(recorded, current, check.read_contradictions(root)))
    problems += [f"{python_api.PAGE}: no module {name}" for name in public if f"python {name}" not in current]
    sys.path[:0] = [str(root), str(root / "sdk")]
    problems += [f"{element}: declared, but missing at run time" for element in python_api.missing_at_run_time(current)]
    _fail_on(problems)


def release(root: Path, number: str, name: str, format_version: int | None) -> None:
    """Record a commit and add it to the list, unless it breaks a promise."""
    recorded, last = _records(root), releases.releases(root)[-1]
    last_number = releases.numbers(root)[last.name]
    commit = records.git(root, "rev-parse", "--verify", f"{name}^{{commit}}").strip()
    new = Release(commit, last.format_version if format_version is None else format_version)
    if commit not in records.git(root, "rev-list", "--ancestry-path", f"{last.commit}..HEAD").split():
        raise SystemExit(f"{new.name} is not a commit of this branch after the last release, {last_number}")
    if new.format_version < last.format_version:
        raise SystemExit(f"the format version cannot be lower than {last.format_version}, that of {last_number}")
    version = records.package_version(root, commit)
    last_version = records.package_version(root, last.commit)
    try:
        releases.check_number(number, version, last_number, last_version)
    except ValueError as error:
        raise SystemExit(str(error)) from None
    current = records.surface_of_commit(root, commit, _modules(recorded))
    _fail_on(list(check.problems(recorded, current, check.read_contradictions(root))))
    records.write(root, new, current)
    with (root / LIST_NAME).open("a") as file:
        file.write(f"{new.commit} {new.format_version}\n")
    with (root / releases.PAGE).open("a") as file:
        file.write(records.table_row(root, new, number))
    record = records.path_of(root, new).relative_to(root)
    print(f"recorded {len(current)} elements of release {number}; commit {LIST_NAME}, {releases.PAGE} and {record}")


def main() -> None:
    """Run the command."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    command = parser.add_subparsers(dest="command").add_parser("release", prog="./dev release-api")
    command.add_argument("number", help="the number of the release, such as 0.2.1")
    command.add_argument("commit", nargs="?", default="HEAD", help="default: HEAD")
    command.add_argument("--format-version", type=int, metavar="N", help="default: that of the last release")
    arguments = parser.parse_args()
    if arguments.command == "release":
        release(ROOT, arguments.number, arguments.commit, arguments.format_version)
    else:
        compare(ROOT)


if __name__ == "__main__":
    main()
