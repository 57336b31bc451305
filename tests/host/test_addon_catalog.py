"""`steer addons list` and the directory `addons/`."""

import pkgutil

import pytest

import addons
from host.addons.catalog import ADDONS, BUILT_IN, AddonError, check_names


def test_each_directory_of_addons_is_an_addon():
    assert {each.name.replace("_", "-") for each in pkgutil.iter_modules(addons.__path__)} == {*ADDONS, *BUILT_IN}


def test_a_built_in_addon_cannot_be_switched():
    with pytest.raises(AddonError, match="'dns' is built in"):
        check_names(["dns"])
