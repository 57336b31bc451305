"""`steer` with every kind, on a running apiserver."""

from __future__ import annotations

import asyncio
from pathlib import Path

import pytest
from click.testing import CliRunner, Result
from steer.command_group import cli
from steersman import config, kinds
from steersman.client import Api
from steersman.config import Context

from tests.apiserver.objects import config_map
from tests.sdk.manifests import FOLDER
from tests.support.apiserver.server import Served
from tests.support.apiserver.webhooks import configuration, enforce

# The apiserver replaces its requester. It has tests of its own.
SKIPPED = {"CertificateSigningRequest"}


@pytest.fixture
def client_file(served: Served, tmp_path: Path) -> Path:
    from datetime import UTC, datetime

    certificate, key = served.authority.issue("admin", groups=["system:masters"], now=datetime.now(UTC))
    (tmp_path / "admin.crt").write_bytes(certificate)
    (tmp_path / "admin.key").write_bytes(key)
    path = tmp_path / "config"
    server = f"localhost:{served.apiserver.ports[0]}"
    config.save(path, Context("t", server, "", served.ca, tmp_path / "admin.crt", tmp_path / "admin.key"))
    return path


async def steer(client_file: Path, *words: str) -> Result:
    """Run the command line in a thread, because the apiserver runs in this one."""
    return await asyncio.to_thread(CliRunner().invoke, cli, ["--config", str(client_file), *words])


@pytest.mark.slow
async def test_apply_get_and_describe_every_kind(client_file: Path) -> None:
    applied = await steer(client_file, "apply", "-f", str(FOLDER))
    assert applied.exit_code == 0, applied.output
    again = await steer(client_file, "apply", "-f", str(FOLDER))
    assert again.exit_code == 0, again.output
    for kind in kinds.built_in():
        shown = await steer(client_file, "get", kind.qualified_plural)
        assert (shown.exit_code, shown.output.count("\n") > 1) == (0, True), f"{kind}: {shown.output}"
    for what in ("statefulset/ledger", "cj/backup", "pv/disk-2", "events.events.k8s.io/web.2", "hpa/shop"):
        described = await steer(client_file, "describe", what)
        assert described.exit_code == 0, described.output
        shown = await steer(client_file, "get", what, "-o", "yaml")
        assert (shown.exit_code, "apiVersion:" in shown.output) == (0, True), shown.output
    scaled = await steer(client_file, "scale", "sts/ledger", "--replicas", "5")
    assert scaled.exit_code == 0, scaled.output
    assert "0/5" in (await steer(client_file, "get", "sts")).output
    deleted = await steer(client_file, "delete", "job/totals", "ingress/site", "--no-wait")
    assert deleted.exit_code == 0, deleted.output


async def test_api_resources_lists_all_kinds(client_file: Path) -> None:
    shown = await steer(client_file, "api-resources")
    assert "statefulsets" in shown.output
    assert "autoscaling/v2" in shown.output
    names = (await steer(client_file, "api-resources", "-o", "name", "--namespaced=false")).output.split()
    assert "storageclasses.storage.k8s.io" in names
    assert "pods" not in names
    core = (await steer(client_file, "api-resources", "-o", "name", "--api-group", "")).output.split()
    assert {"pods", "persistentvolumeclaims"} < set(core)
    assert not any("." in name for name in core)


async def test_why_names_a_webhook_that_blocks_an_object(served: Served, api: Api, client_file: Path) -> None:
    await api.configmaps.create(config_map("settings"))
    await enforce(served, api, configuration("Validating", {"url": "https://localhost:1/"}))
    shown = await steer(client_file, "why", "configmap/settings")
    assert "changes are rejected: configmaps 'settings' depends on webhook 'a.example.org'" in shown.output
    assert "it cannot be reached" in shown.output
