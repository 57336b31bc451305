"""Write the intended differences into docs/differences.md: `python tools/generate_differences.py`."""

from __future__ import annotations

import tomllib
from pathlib import Path

ROOT = Path(__file__).resolve().parent.parent
PAGE = ROOT / "docs" / "differences.md"
SOURCE = ROOT / "tests" / "parity" / "differences.toml"
HEADING = "## Intended differences\n"
INTRODUCTION = """\
`./dev test-parity` plays the same scenarios on Kubernetes 1.34 and on Steersman, and fails on a difference that is not
listed here ([how](../tests/parity/README.md)). `tools/generate_differences.py` writes this part."""
TITLES = {
    "better": "Improvements",
    "released": "Behaviour of earlier releases",
    "design": "Consequences of the design",
    "version": "Kubernetes 1.37 against 1.34",
    "missing": "Missing",
}
REQUIRED = {"area", "steersman", "reason", "why"}
OPTIONAL = {"more", "findings", "requests", "rest", "validation", "kubectl"}


def page() -> str:
    """Return the page with the current list of differences."""
    rows: dict[str, list[str]] = {reason: [] for reason in (*TITLES, "fault")}
    for entry in tomllib.loads(SOURCE.read_text())["difference"]:
        if not REQUIRED <= entry.keys() <= REQUIRED | OPTIONAL or entry["reason"] not in rows:
            raise SystemExit(f"{SOURCE}: invalid entry for {entry.get('area')}; the head of the file has the format")
        why = f"{entry['why']} ({entry['more']})" if "more" in entry else entry["why"]
        rows[entry["reason"]].append(f"| {entry['area']} | {entry['steersman']} | {why} |")
    blocks = [PAGE.read_text().partition(HEADING)[0] + HEADING.strip(), INTRODUCTION]
    for reason, title in TITLES.items():
        if rows[reason]:
            blocks += [f"### {title}", "\n".join(["| area | Steersman | reason |", "|---|---|---|", *rows[reason]])]
    return "\n\n".join(blocks) + "\n"


if __name__ == "__main__":
    PAGE.write_text(page())
