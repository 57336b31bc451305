"""compose/compose.yaml, which is generated from the plan."""

import os
import shlex
from pathlib import Path

import yaml
from click.testing import CliRunner

from lab.compose.compose_file import main

FILE = Path(__file__).resolve().parents[2] / "compose" / "compose.yaml"


def test_the_file_is_current():
    text = CliRunner().invoke(main).output
    if os.environ.get("STEER_REWRITE"):
        FILE.write_text(text)
    assert FILE.read_text() == text, "run: python -m lab.compose.compose_file >compose/compose.yaml"


def test_settings_reach_the_containers_as_text():
    url = "http://a$(b);c:4317"
    text = CliRunner().invoke(main, ["--node-grace-period=33", f"--log-export-url={url}"]).output
    scripts = {name: each.get("command", [""])[0] for name, each in yaml.safe_load(text)["services"].items()}
    assert "--node-monitor-grace-period=33" in shlex.split(scripts["controllers"])
    assert url.replace("$", "$$") in shlex.split(scripts["n1"])[-1]


def test_etcd_and_dual_stack_change_the_images_and_the_network():
    content = yaml.safe_load(CliRunner().invoke(main, ["--store=etcd", "--dual-stack"]).output)
    store = content["services"]["store1"]
    assert store["build"]["target"] == "etcd" and store["command"][0].startswith("exec etcd ")
    assert "--listen-peer-urls=https://store1" not in store["command"][0], "etcd listens only at IP addresses"
    assert content["networks"]["cluster"]["enable_ipv6"]
