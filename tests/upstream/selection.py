"""The tests that are run: the conformance tests, and the further ones of selection.toml."""

import re
import subprocess
import tomllib
from xml.etree import ElementTree

import yaml

from tests.upstream.source import BUILD, HERE, PROGRAMS, TREE, run

_SETTINGS = tomllib.loads((HERE / "selection.toml").read_text())


def conformance():
    listed = yaml.safe_load((TREE / "test/conformance/testdata/conformance.yaml").read_text())
    return sorted(" ".join(each["codename"].split()) for each in listed)


def every():
    """Return the names of all tests, from a dry run without a network."""
    report = BUILD / "junit_01.xml"
    flags = ("-ginkgo.dryRun", f"-report-dir={BUILD}", f"-repo-root={TREE}", "-ginkgo.skip=^$")
    run("unshare", "--net", PROGRAMS / "e2e.test", *flags, stderr=subprocess.STDOUT)
    return sorted({" ".join(each.get("name").split()) for each in ElementTree.parse(report).iter("testcase")})


def _matches(patterns, name):
    return any(re.search(pattern, name) for pattern in patterns)


def further():
    excluded = [r"\[Conformance\]", *(pattern for each in _SETTINGS["exclude"] for pattern in each["names"])]
    return [name for name in every() if _matches(_SETTINGS["include"], name) and not _matches(excluded, name)]


def is_serial(name):
    return "[Serial]" in name or "[Disruptive]" in name


def known_cause(name):
    """Return why a test is known to fail; empty if it must pass."""
    return next((each["why"] for each in _SETTINGS["failure"] if _matches(each["names"], name)), "")
