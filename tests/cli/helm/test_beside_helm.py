"""helm and steer refuse each other's releases."""

import asyncio
import json
import os
import subprocess

import pytest
from steer.helm.helm import PROGRAM
from steersman import errors
from steersman.core.v1 import Secret

from tests.support.cli.charts import config_map
from tests.support.kube_api import account_token, kube_api
from tests.support.kubernetes import kubeconfig


def record_of_helm(name):
    labels = {"owner": "helm", "name": name, "status": "pending-install", "version": "1"}
    return Secret(metadata={"name": f"sh.helm.release.v1.{name}.v1", "labels": labels}, type="helm.sh/release.v1")


@pytest.mark.usefixtures("helm")
async def test_a_name_belongs_to_the_first_of_both(api, steer, chart):
    await steer.ok("install", "web", chart(config_map("a")))
    with pytest.raises(errors.Forbidden, match="installed by steer"):
        await api.secrets.create(record_of_helm("web"))
    await api.secrets.create(record_of_helm("we"))
    done = await steer("install", "we", chart(config_map("b")))
    assert done.code and "installed by helm" in done.err


@pytest.mark.long
@pytest.mark.usefixtures("real_helm")
@pytest.mark.parametrize("driver", ["secret", "configmap"])
async def test_a_release_changes_hands_only_on_request(api, served, steer, chart, tmp_path, driver):
    async def helm(*words):
        environment = {**os.environ, "KUBECONFIG": str(tmp_path / "kubeconfig"), "HELM_DRIVER": driver}
        command = [os.environ[PROGRAM], *words]
        return await asyncio.to_thread(subprocess.run, command, env=environment, capture_output=True, text=True)

    handover = ("--take-ownership", "--force-conflicts")
    async with kube_api(served, tmp_path) as rest:
        cluster = {"server": f"https://localhost:{rest.port}", "certificate-authority": str(served.ca)}
        user = {"token": await account_token(api, "admin", "cluster-admin")}
        (tmp_path / "kubeconfig").write_text(json.dumps(kubeconfig(cluster, user)))
        (await helm("install", "web", chart(config_map("a")))).check_returncode()
        uid = (await api.configmaps.get("a")).metadata.uid

        folder = chart(config_map("a", "2"))
        done = await steer("upgrade", "--install", "web", folder)
        assert done.code and "installed by helm" in done.err
        assert ("default/web" in (await steer("list")).err) == (driver == "secret")
        await steer.ok("delete", driver, "-l", "owner=helm,name=web")
        await steer.ok("install", "web", folder, *handover)

        folder = chart(config_map("a", "3"))
        assert "installed by steer" in (await helm("upgrade", "--install", "web", folder)).stderr
        assert list((await api.configmaps.get("a")).data.values()) == ["2"]
        await steer.ok("delete", "secrets", "-l", "steersman.io/release=web")
        (await helm("install", "web", folder, *handover)).check_returncode()
        found = await api.configmaps.get("a")
        assert (found.metadata.uid, list(found.data.values())) == (uid, ["3"])
