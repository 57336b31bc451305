"""Test modules share helpers through tests/support."""

import re
from pathlib import Path

TESTS = Path(__file__).resolve().parents[1]
IMPORT = re.compile(r"^\s*(?:from|import) tests\b[\w.]*(?:\.| import )(?:test_\w+|conftest)\b.*", re.MULTILINE)


def test_no_file_imports_a_test_module_or_a_conftest():
    assert not [f"{path}: {line}" for path in TESTS.rglob("*.py") for line in IMPORT.findall(path.read_text())]
