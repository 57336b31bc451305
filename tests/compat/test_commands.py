"""The check against releases finds changes of commands, arguments and flags."""

import pytest

from tools.compat import check, commands

FILES = {
    "pyproject.toml": """
[project]
scripts = { tool = "tool:main" }
entry-points."steersman.commands" = { up = "tool:up" }
""",
    "cli/tool.py": """
from importlib.metadata import entry_points
import click

@click.group()
def cli(): ...

@cli.command()
@click.argument("names", nargs=-1)
@click.option("-o", "--output", type=click.Choice(["json", "yaml"]))
@click.option("--label", multiple=True)
@click.option("--watch", is_flag=True)
@click.option("--user")
def get(): ...

@cli.command()
def describe(): ...

@click.command()
def up(): ...

def main(arguments):
    for entry in entry_points(group="steersman.commands"):
        cli.add_command(entry.load(), entry.name)
    cli.main(arguments)
""",
    "example/server/__main__.py": """
import argparse

parser = argparse.ArgumentParser()
parser.add_argument("--thresholds", "--hard")
parser.add_argument("--mode")
parser.add_argument("--verbose", action="store_true")
parser.add_argument("file", nargs="?")
parser.parse_args()
raise SystemExit("the service has started")
""",
}
# Each text, its replacement, and the problem.
BREAKS = [
    ("def describe", "def show", "command tool describe: removed"),
    ("{ up =", "{ start =", "command tool up: removed"),
    ('"-o", ', "", "flag tool get -o: removed"),
    ('"json", "yaml"', '"json"', "flag tool get --output: no longer takes yaml"),
    (", multiple=True", "", "flag tool get --label: cannot be repeated"),
    (", is_flag=True", "", "flag tool get --watch: needs 1 values, was 0"),
    ('"--user"', '"--user", required=True', "command tool get: takes at most 1 values, was 1000; requires --user"),
    ("nargs=-1", "required=False", "argument tool get 1: takes at most 1 values, was 1000"),
    ('"--thresholds", ', "", "flag python -m example.server --thresholds: removed"),
    ('"--mode"', '"--mode", choices=["a"]', "flag python -m example.server --mode: takes only a"),
    (', action="store_true"', "", "flag python -m example.server --verbose: needs 1 values, was 0"),
    (', nargs="?"', "", "command python -m example.server: needs 1 values, was 0"),
]
ADDITIONS = [
    ('"json", "yaml"', '"json", "yaml", "wide"'),
    ('@click.option("--user")', '@click.option("--user", "--as")\n@click.option("--new")'),
    ("parser.parse_args", 'parser.add_argument("more", nargs="*")\nparser.parse_args'),
]


def read(tree, changes):
    for name, text in FILES.items():
        for old, new, *_ in changes:
            text = text.replace(old, new)
        (tree / name).parent.mkdir(parents=True, exist_ok=True)
        (tree / name).write_text(text)
    return commands.read(tree)


@pytest.fixture(scope="module")
def released(tmp_path_factory):
    return {"r": read(tmp_path_factory.mktemp("old"), [])}


def test_each_kind_of_break_is_found(released, tmp_path):
    found = check.problems(released, read(tmp_path, BREAKS), {})
    assert sorted(found) == sorted(f"release r: {problem}" for _, _, problem in BREAKS)


def test_additions_break_nothing(released, tmp_path):
    current = read(tmp_path, ADDITIONS)
    assert "flag tool get --as" in current
    assert list(check.problems(released, current, {})) == []


def test_a_service_that_cannot_start_fails_the_check(tmp_path):
    with pytest.raises(SystemExit, match="No module named 'missing'"):
        read(tmp_path, [("import argparse", "import missing")])
