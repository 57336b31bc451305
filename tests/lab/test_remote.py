"""`steer lab`: a cluster of machines that ssh reaches."""

from __future__ import annotations

from collections.abc import Mapping
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest
import steersman

from host.settings import FILE as SETTINGS_FILE
from host.subprocesses import run
from lab.drivers.document import DocumentError
from lab.remote.inventory import read
from tests.host.computers import STEER, Computer, computers, run_at_switch
from tests.host.ssh import serve_ssh
from tests.support.eventually import eventually_sync


@pytest.mark.root
@pytest.mark.e2e
@pytest.mark.long
@pytest.mark.timeout(900)
def test_the_commands_of_a_lab_work_on_machines_that_ssh_reaches(tmp_path: Path) -> None:
    with computers(tmp_path, "a", "b", "c", "d") as (a, b, c, d):
        serve_ssh(tmp_path, a, b, c, d)
        file, config = tmp_path / "shop.yaml", {"STEERCONFIG": str(tmp_path / "config"), "HOME": str(tmp_path)}

        def steer(*words: str) -> str:
            done = run_at_switch(a, str(STEER), *words, environment=config)
            assert done.code == 0, f"steer {' '.join(words)}: {done.out}{done.err}"
            return done.out

        def reaches(one: Computer, other: Computer) -> bool:
            return one.run("busybox", "ping", "-c1", "-W1", other.address).code == 0

        lines = ["name: shop", f"steer: {STEER}", "ssh-config: ssh", "power:"]
        for action in ("cut", "start"):
            run("mkfifo", tmp_path / action)
            lines.append(f"  {action}: echo $HOST >{tmp_path}/{action}")
        lines += ["machines:", *(f"  - {{host: {each.address}, control-plane: true}}" for each in (a, b, c))]
        file.write_text("\n".join(lines) + "  # the last\n")
        assert f"added {a.address}, {b.address}, {c.address}" in steer("lab", "up", str(file))
        steer("lab", "add-node", str(file), f"root@{d.address}")
        d.run("sed", "-i", f"s/{steersman.__version__}/0.1.0/", str(SETTINGS_FILE))
        again = run_at_switch(a, str(STEER), "lab", "up", str(file), environment=config)
        assert "nothing was changed" in again.out and again.err.count("stays at version 0.1.0") == 1, again
        assert steer("get", "nodes").count(" Ready ") == 4
        assert steer("lab", "status", str(file)).count("of the cluster 'shop'") == 4
        assert f"{d.address}: d\n" in steer("lab", "run", str(file), "--", "hostname")
        assert steer("lab", "ssh", str(file), d.address, "--", "hostname") == "d\n"
        assert steer("lab", "logs", str(file), d.address, "nodeagent", "-n", "2").count("\n") == 2

        steer("lab", "partition", str(file), f"{a.address},{b.address}")
        assert reaches(a, b) and reaches(c, d) and not reaches(a, c) and not reaches(d, b)
        steer("lab", "heal", str(file))
        assert reaches(a, c) and reaches(d, b)

        # A computer ends with the thread that has started it.
        with ThreadPoolExecutor(1) as thread:
            cutting = thread.submit(steer, "lab", "cut", str(file), d.address)
            assert (tmp_path / "cut").read_text() == f"root@{d.address}\n"
            d.cut_power()
            cutting.result()
            starting = thread.submit(steer, "lab", "start", str(file), d.address)
            assert (tmp_path / "start").read_text() == f"root@{d.address}\n"
            d.switch_on()
            serve_ssh(tmp_path, d)
            starting.result()
            d.steer("start")
        eventually_sync(lambda: steer("get", "nodes").count(" Ready ") == 4, 60)
        steer("lab", "remove-node", str(file), d.address)
        assert steer("get", "nodes").count(" Ready ") == 3 and d.address not in file.read_text()
        assert "not part of a cluster" in d.steer("reset")
        steer("lab", "down", str(file), "--yes")
        assert "not part of a cluster" in a.steer("reset")


def refusal(folder: Path, text: str) -> str:
    file = folder / "lab.yaml"
    file.write_text(text)
    with pytest.raises(DocumentError) as caught:
        read(file)
    assert str(file) in str(caught.value)
    return str(caught.value)


@pytest.mark.parametrize(
    ("text", "reason"),
    [
        ("machines: [", "cannot read"),
        ("name: a", "machines must be a list"),
        ("machines: [{host: a}]", "0 machines have control-plane: true"),
        ("machines: [{host: a, control-plane: true}, {host: b, control-plane: true}]", "must be an odd number"),
        ("machines: [{host: a, control-plane: true}, {host: a}]", "listed twice"),
        ("machines: [{host: a, controlplane: true}]", "did you mean 'control-plane'"),
        ("machines: [{host: a, control-plane: 'yes'}]", "true or false"),
        ("machines: [{host: '-oProxyCommand=touch x', control-plane: true}]", "is not a host name"),
        ("machines: [{host: 'a; reboot', control-plane: true}]", "is not a host name"),
        ("machines: [{host: a, control-plane: true}]\ninit: {name: b}", "unknown key 'name'"),
    ],
)
def test_a_wrong_file_is_refused_with_the_reason(tmp_path: Path, text: str, reason: str) -> None:
    assert reason in refusal(tmp_path, text)


def test_what_a_file_says_becomes_flags(tmp_path: Path) -> None:
    file = tmp_path / "lab.yaml"
    file.write_text(
        "machines: [{host: root@a, control-plane: true, name: db, address: 10.0.0.1}]\n"
        "init: {proxy-mode: ipvs, addons: 'ingress,metrics'}\n"
    )
    found: Mapping[str, object] = vars(read(file))
    assert found["name"] == "steersman" and found["init_flags"] == ["--proxy-mode=ipvs", "--addons=ingress,metrics"]
    assert read(file).machines[0].flags == ("--name=db", "--address=10.0.0.1")
