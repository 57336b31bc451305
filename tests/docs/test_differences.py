"""docs/differences.md lists what tests/parity/differences.toml lists."""

from tools import generate_differences


def test_the_page_of_differences_is_current():
    assert generate_differences.PAGE.read_text() == generate_differences.page(), "run tools/generate_differences.py"
