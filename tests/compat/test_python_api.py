"""The check against releases finds changes of Python names and signatures."""

import re
import sys

import pytest
from steersman.deprecated.names import MODULES

from tests.docs.programs import REPOSITORY
from tests.support.released_programs import released_files
from tools.compat import check, python_api
from tools.releases import releases

FILES = {
    "__init__.py": """
TYPE_CHECKING = False
if TYPE_CHECKING:
    from example._inner import Client as Client

def __getattr__(name):
    if name == "Client":
        from example._inner import Client
        return Client
    raise AttributeError(name)

LOW, HIGH = 1, 2

def connect(path=None, limit=LOW, *, retries=3): ...
""",
    "_inner.py": """
class Base:
    def close(self): ...

class Client(Base):
    def __init__(self):
        self.namespace = ""
    async def get(self, name): ...
    def _helper(self): ...
""",
    "values.py": """
from dataclasses import dataclass
from typing import NamedTuple

class Failure(ValueError): ...

@dataclass
class Result:
    delay_s: float = 0

class Key(NamedTuple):
    space: str
    name: str
""",
}


def read(tree, old="", new=""):
    package = tree / "sdk" / "example"
    package.mkdir(parents=True)
    assert any(old in text for text in FILES.values())
    for name, text in FILES.items():
        (package / name).write_text(text.replace(old, new) if old else text)
    return python_api.read(tree, ["example", "example.values"])


def broken(tmp_path, old, new):
    problems = check.problems({"r": read(tmp_path / "old")}, read(tmp_path / "new", old, new), {})
    return [each.removeprefix("release r: python example") for each in problems]


@pytest.mark.parametrize(
    ("old", "new", "problem"),
    [
        ("def connect", "def open", ":connect: removed"),
        ("path=None", "source=None", ":connect: parameter was removed: path"),
        ("path=None", "path", ":connect: parameter is now required: path"),
        ("path=None, limit=LOW", "limit=LOW, path=None", ":connect: positional parameter was moved: path"),
        ("limit=LOW, *", "*, limit=LOW", ":connect: parameter kind was changed: limit"),
        ("retries=3", "retries=4", ":connect: parameter default was changed: retries"),
        ("retries=3", "retries=3, user", ":connect: parameter was added as required: user"),
        ("LOW, HIGH", "LOW, TOP", ":HIGH: removed"),
        ("import Client as Client", "import Client", ":Client: removed"),
        ("async def get", "def get", ":Client.get: was async def, is def"),
        ("Client(Base)", "Client", ":Client.close: removed"),
        ("self.namespace", "self.space", ":Client.namespace: removed"),
        ("Failure(ValueError)", "Failure(LookupError)", ".values:Failure: is no longer a ValueError"),
        ("delay_s: float = 0", "delay_s: float", ".values:Result.__init__: parameter is now required: delay_s"),
        ("space: str\n    name: str", "name: str\n    space: str", ".values:Key.__init__: positional parameter was"),
    ],
)
def test_a_break_is_found(tmp_path, old, new, problem):
    [found] = broken(tmp_path, old, new)
    assert found.startswith(problem)


@pytest.mark.parametrize(
    ("old", "new"),
    [("retries=3", "retries=3, user=None"), ("_helper", "_other"), ("limit=LOW", "limit=HIGH"), ("Base", "Parent")],
)
def test_additions_and_internal_changes_break_nothing(tmp_path, old, new):
    assert broken(tmp_path, old, new) == []


def test_a_removed_module_is_found(tmp_path):
    before = read(tmp_path)
    (tmp_path / "sdk" / "example" / "values.py").unlink()
    after = python_api.read(tmp_path, ["example", "example.values"])
    assert list(check.problems({"r": before}, after, {})) == ["release r: python example.values: removed"]


def test_a_lazy_export_that_only_type_checkers_see_is_found(tmp_path, monkeypatch):
    surface = read(tmp_path, 'name == "Client"', 'name == "Other"')
    monkeypatch.syspath_prepend(tmp_path / "sdk")
    try:
        assert python_api.missing_at_run_time(surface) == ["python example:Client"]
    finally:
        del sys.modules["example"], sys.modules["example.values"]


@pytest.mark.parametrize("release", releases(), ids=lambda release: release.name)
def test_the_modules_that_a_release_told_users_to_import_are_public(release):
    texts = released_files(release, "docs/sdk", "docs/custom-resources.md", "examples", "sdk/grpcwire/README.md")
    public = {*python_api.public_modules(REPOSITORY), *MODULES}
    imports = re.findall(r"^from ((?:steersman|grpcwire)[\w.]*) import (\w+)", "\n".join(texts.values()), re.M)
    assert len(imports) > 20
    others = [pair for pair in imports if public.isdisjoint({pair[0], ".".join(pair)})]
    assert not [module for module, _ in others if not re.fullmatch(r"steersman\.\w+\.v\d", module)]
