"""`python -m tests.conformance.page`: merges the results of the last runs into build/conformance.md."""

from __future__ import annotations

import csv
import importlib
import inspect
import json
import re
from pathlib import Path

from tests.conformance.behaviour import ATTRIBUTE, catalogue

ROOT = Path(__file__).resolve().parent.parent.parent
RESULTS = ROOT / "build" / "conformance.json"
PAGE = ROOT / "build" / "conformance.md"
LEFT_OUT = Path(__file__).with_name("left_out.tsv")
HOLDS, FAILS, SKIPPED, NOT_RUN = "yes", "no: the test fails", "no: the test was skipped", "no: the test has not run"
REAL, SIMULATED = "real", "simulated"

HEAD = """\
# Our own conformance tests

The tests in `tests/conformance/` follow its list for **Kubernetes 1.37**, with one line below for each test.
`./dev conformance` runs them and writes this page. A skipped test counts as "no".

| containers | the test runs on | behaviours | hold |
|---|---|---|---|
| real | a lab with two nodes and containerd | {real} | {real_held} |
| simulated | a control plane in one process, whose nodes only report pods as running | {simulated} | {simulated_held} |

A simulated test cannot show that a container runs or that a packet arrives. `pytest -m long tests/faults/conformance`
takes behaviours out of the control plane, and checks that a selection of the simulated tests then fails.
[differences.md](../docs/differences.md#known-faults) lists faults that the tests do not find.

## Left out

{left_out} of Kubernetes' tests have no line. Ours also omit each step that reads a discovery document.

| tests | number | reason |
|---|---|---|
"""


def _simulated() -> set[str]:
    """Return the behaviours whose tests use no cluster with containers."""
    found = set()
    for path in Path(__file__).parent.glob("test_*.py"):
        for test in vars(importlib.import_module(f"tests.conformance.{path.stem}")).values():
            if inspect.isfunction(test) and inspect.signature(test).parameters.keys() <= {"served"}:
                found.update(getattr(test, ATTRIBUTE, ()))
    return found


def recorded(page: str) -> dict[str, str]:
    """Return the results on a page, so that a run of some tests keeps the results of the others."""
    rows = {name: re.search(rf"^\| {re.escape(name)}: .* \| ([^|]*) \|$", page, re.M) for name in catalogue()}
    return {name: row[1] for name, row in rows.items() if row}


def text(results: dict[str, str]) -> str:
    """Return the page."""
    simulated = _simulated()
    real, held = catalogue().keys() - simulated, {name for name, state in results.items() if state == HOLDS}
    with LEFT_OUT.open(newline="") as file:
        left_out = list(csv.DictReader(file, delimiter="\t"))
    counts = {"real": real, "real_held": real & held, "simulated": simulated, "simulated_held": simulated & held}
    total = sum(int(row["count"]) for row in left_out)
    lines = [HEAD.format(left_out=total, **{key: len(names) for key, names in counts.items()})]
    lines += [f"| {row['tests']} | {row['count']} | {row['reason']} |\n" for row in left_out]
    heading: tuple[str, str] | None = None
    for name, each in catalogue().items():
        if heading != (each.area, each.group):
            heading = (each.area, each.group)
            title = f"{each.area}: {each.group}" if each.group else each.area
            lines.append(f"\n## {title}\n\n| behaviour | containers | holds |\n|---|---|---|\n")
        what = each.behaviour.replace("|", "\\|")
        lines.append(f"| {name}: {what} | {REAL if name in real else SIMULATED} | {results.get(name, NOT_RUN)} |\n")
    return "".join(lines)


def main() -> None:
    """Merge the results of the last run into the page."""
    PAGE.write_text(text({**recorded(PAGE.read_text() if PAGE.exists() else ""), **json.loads(RESULTS.read_text())}))
    # Kept, they would replace newer results of others on the page.
    RESULTS.unlink()


if __name__ == "__main__":
    main()
