"""Files of labs, groups of a partition, and snapshots."""

from __future__ import annotations

from pathlib import Path

import pytest
import yaml

from host.progress import Progress
from lab.drivers import description, document
from lab.drivers.document import DocumentError
from lab.drivers.driver import DriverError, groups
from lab.drivers.uml import UmlDriver
from lab.snapshots import Snapshots

MACHINES = ["control", "n1", "n2", "n3"]


@pytest.mark.parametrize(
    ("words", "found"),
    [
        (["n2"], [["n2"], ["control", "n1", "n3"]]),
        (["control,n1 | n2,n3"], [["control", "n1"], ["n2", "n3"]]),
        (["control,n1", "|", "n2"], [["control", "n1"], ["n2"], ["n3"]]),
        (["n1", "n2"], [["n1"], ["n2"], ["control", "n3"]]),
    ],
)
def test_each_machine_is_in_one_group_of_a_partition(words: list[str], found: list[list[str]]) -> None:
    assert groups(MACHINES, words) == found


@pytest.mark.parametrize(("words", "reason"), [(["n9"], "no machine"), (["n1|n1"], "twice"), ([" | "], "two groups")])
def test_a_wrong_partition_is_refused(words: list[str], reason: str) -> None:
    with pytest.raises(DriverError, match=reason):
        groups(MACHINES, words)


def parse(text: str) -> description.Description:
    return description.parse(yaml.safe_load(text), Path("shop.yaml"))


def test_settings_in_a_file_become_flags() -> None:
    found = parse("name: shop\nnodes: 5\nup: {offline: false, cloud: false, dual-stack: true, log-level: debug}")
    assert (found.name, found.driver, found.nodes, found.control_planes) == ("shop", "netns", 5, None)
    assert found.flags == ("--online", "--no-cloud", "--dual-stack", "--log-level=debug")


def test_a_written_description_is_read_as_the_same_lab() -> None:
    text = description.dump("shop", "netns", 3, 5, {"cloud": False})
    assert parse(text) == description.Description("shop", "netns", 3, 5, ("--no-cloud",))


def test_a_lab_of_virtual_machines_keeps_what_cannot_change(tmp_path: Path) -> None:
    driver = UmlDriver(parse("{name: a, driver: uml, nodes: 2, init: {proxy-mode: nftables}}"), tmp_path, Progress())
    assert parse(driver.describe()) == driver.merge(parse("{name: a, driver: uml, control-planes: 1}"))
    assert driver.merge(parse("{name: a, driver: uml, nodes: 4}")).nodes == 4
    for wanted, reason in (
        ("control-planes: 3", "has 1 control plane"),
        ("nodes: 1", "steer lab remove-node"),
        ("init: {proxy-mode: ipvs}", "cannot be changed: --proxy-mode=nftables"),
    ):
        with pytest.raises(DriverError, match=reason):
            driver.merge(parse(f"{{name: a, driver: uml, {wanted}}}"))


@pytest.mark.parametrize(
    ("text", "reason"),
    [
        ("[]", "must be a mapping"),
        ("nodes: 3", "name is missing"),
        ("{name: a, driver: vmware}", "drivers: netns"),
        ("{name: a, node: 3}", "did you mean 'nodes'"),
        ("{name: a, nodes: three}", "nodes must be a number"),
        ("{name: a, nodes: 0}", "nodes must be 1 or more"),
        ("{name: a, driver: uml, control-planes: 0}", "control-planes must be 1 or more"),
        ("{name: a, driver: uml, init: {name: b}}", "unknown key 'name'"),
        ("{name: a, driver: uml, up: {}}", "unknown key 'up'"),
        ("{name: a, up: offline}", "must be a mapping of the flags"),
        ("{name: a, up: {dual-stack: false}}", "leave it out"),
        ("{name: a, up: {log-level: [a]}}", "must be text"),
    ],
)
def test_a_wrong_file_is_refused(text: str, reason: str) -> None:
    with pytest.raises(DocumentError, match=reason):
        parse(text)


@pytest.mark.parametrize(
    ("before", "after"),
    [
        ("a: 1  # one\nb: 2\n", "a: 5  # one\nb: 2\n"),
        ("b: 2\n", "b: 2\na: 5\n"),
        ("{a: 1, b: 2}", "{a: 5, b: 2}\n"),
        ("{b: 2}", "{b: 2, a: 5}\n"),
        ("---\nb: '010'\nc: no\n", "---\nb: '010'\nc: no\na: 5\n"),
    ],
)
def test_a_number_changes_and_the_rest_of_the_file_stays(tmp_path: Path, before: str, after: str) -> None:
    file = tmp_path / "file.yaml"
    file.write_text(before)
    document.set_number(file, "a", 5)
    assert file.read_text() == after


@pytest.mark.parametrize(
    "text",
    [
        "m:\n  - {host: a}  # first\n  - {host: b}  # second\nrest: 1\n",
        "m:\n- host: a\n  x: 1\n- host: b\n\n# a comment\nrest: 1\n",
        "m: [{host: a, x: 1}, {host: b, x: 2}]\nrest: 1",
        "rest: 1\nm:\n  -   host: a\n  -   host: b",
    ],
)
def test_items_of_a_list_come_and_go_and_the_rest_of_the_file_stays(tmp_path: Path, text: str) -> None:
    file = tmp_path / "file.yaml"
    file.write_text(text)
    document.add_item(file, "m", {"host": "c"})
    assert [each["host"] for each in yaml.safe_load(file.read_text())["m"]] == ["a", "b", "c"]
    document.remove_item(file, "m", 2)
    assert file.read_text().strip() == text.strip()
    document.remove_item(file, "m", 0)
    assert [each["host"] for each in yaml.safe_load(file.read_text())["m"]] == ["b"]
    assert file.read_text().count("#") == text.count("#") - text.count("# first")


@pytest.mark.parametrize("item", ["{host: a}", "host: a"])
def test_comments_below_a_removed_item_stay(tmp_path: Path, item: str) -> None:
    file = tmp_path / "file.yaml"
    file.write_text(f"m:\n  - {item}  # gone\n  # about b\n  - host: b\n  - {item}\n# about rest\nrest: 1\n")
    for index in (2, 0):
        document.remove_item(file, "m", index)
    assert file.read_text() == "m:\n  # about b\n  - host: b\n# about rest\nrest: 1\n"


def test_a_file_in_a_form_that_cannot_be_changed_stays(tmp_path: Path) -> None:
    file = tmp_path / "file.yaml"
    file.write_text("b: 1\nb: 2\n")
    with pytest.raises(DocumentError, match="by hand"):
        document.set_number(file, "a", 5)
    assert file.read_text() == "b: 1\nb: 2\n"


def test_a_snapshot_is_the_same_after_all_files_have_changed(tmp_path: Path) -> None:
    (tmp_path / "machines").mkdir()
    (tmp_path / "machines" / "disk").write_text("old")
    (tmp_path / "lab.json").write_text("old")
    snapshots = Snapshots(tmp_path)
    snapshots.save("first")
    (tmp_path / "machines" / "disk").write_text("new")
    (tmp_path / "lab.json").write_text("new")
    (tmp_path / "more").mkdir()
    for _ in range(2):
        snapshots.restore("first")
        assert (tmp_path / "machines" / "disk").read_text() == (tmp_path / "lab.json").read_text() == "old"
        assert {each.name for each in tmp_path.iterdir()} == {"machines", "lab.json", "snapshots"}
    with pytest.raises(DriverError, match="exists"):
        snapshots.save("first")
    with pytest.raises(DriverError, match="not a name"):
        snapshots.save("../first")
    snapshots.delete("first")
    assert snapshots.names() == []


def test_the_released_names_of_the_driver_uml_work(tmp_path, monkeypatch):
    from lab.drivers.uml import file_of
    from lab.uml import fabric, machine, relay

    assert fabric.PORTS["apiserver"] == 6443 and machine.OFF_WITHIN_S > 0 and relay.CONNECT_S > 0
    monkeypatch.setattr("lab.layout.SOCKET_PATH_MAX", 1000)
    monkeypatch.setenv("STEERSMAN_LAB_ROOT", str(tmp_path))
    assert UmlDriver.existing("a", tmp_path, Progress()) is None
    file_of("a").parent.mkdir()
    file_of("a").write_text("{name: a, driver: uml, nodes: 1}")
    assert UmlDriver.existing("a", tmp_path, Progress()).machines == ["control", "n1"]
