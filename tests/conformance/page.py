"""`python -m tests.conformance.page`: merges the results of the last runs into docs/conformance.md."""

from __future__ import annotations

import json
import re
from collections import Counter
from pathlib import Path

from tests.conformance.behaviour import catalogue

ROOT = Path(__file__).resolve().parent.parent.parent
RESULTS = ROOT / "build" / "conformance.json"
PAGE = ROOT / "docs" / "conformance.md"
REASONS = Path(__file__).with_name("open.tsv")

HEAD = """\
# Conformance

Kubernetes' conformance tests of about version 1.37 check the behaviours below. Those that exist only for its REST
interface are left out. `./dev conformance` runs our own tests of them, in `tests/conformance/`, and writes this page.

These are not Kubernetes' tests, and this is not a certification: about half of them use simulated nodes, and some
check less than the original. [differences.md](differences.md#known-faults) lists faults that they do not find.

"""


def reasons() -> dict[str, str]:
    """Return why behaviours do not hold, by group or name."""
    return dict(line.split("\t", 1) for line in REASONS.read_text().splitlines())


def recorded(page: str) -> dict[str, bool]:
    """Return the results on a page, so that a run of some tests keeps those of the others."""
    found = {}
    for name in catalogue():
        if row := re.search(rf"^\| {re.escape(name)}: .* \| (yes|no: the test fails) \|$", page, re.M):
            found[name] = row[1] == "yes"
    return found


def text(results: dict[str, bool]) -> str:
    """Return the page."""
    known, lines = reasons(), [HEAD]
    counts = Counter(results.get(name, False) for name in catalogue())
    lines.append(f"{counts[True]} of {len(catalogue())} behaviours hold.\n")
    heading: tuple[str, str] | None = None
    for name, each in catalogue().items():
        if heading != (each.area, each.group):
            heading = (each.area, each.group)
            title = f"{each.area}: {each.group}" if each.group else each.area
            lines.append(f"\n## {title}\n\n| behaviour | holds |\n|---|---|\n")
        if name in results:
            state = "yes" if results[name] else "no: the test fails"
        else:
            state = f"no: {known.get(name) or known.get(each.group) or known.get(each.area, 'not tested yet')}"
        what = each.behaviour.replace("|", "\\|")
        lines.append(f"| {name}: {what} | {state} |\n")
    return "".join(lines)


def main() -> None:
    """Merge the results of the last run into the page."""
    PAGE.write_text(text({**recorded(PAGE.read_text()), **json.loads(RESULTS.read_text())}))
    # Kept, they would replace newer results of others on the page.
    RESULTS.unlink()


if __name__ == "__main__":
    main()
