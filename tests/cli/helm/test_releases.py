"""`steer install`, `upgrade`, `rollback`, `uninstall`, `list`, `history` and `diff`."""

from __future__ import annotations

import asyncio
import json
from contextlib import suppress

import pytest
from steersman import errors, kinds
from steersman.client import Api
from steersman.coordination.v1 import Lease
from steersman.core.v1 import Secret

from tests.support.apiserver.manifests import env, variables, web
from tests.support.cli.charts import Chart, config_map
from tests.support.cli.write_commands import Steer

pytestmark = pytest.mark.usefixtures("helm")

DEPLOYMENT = """---
apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  selector: {matchLabels: {app: %s}}
  template:
    metadata: {labels: {app: %s}}
    spec: {containers: [{name: web, image: "web:1"}]}
"""


async def names(api: Api) -> list[str]:
    return [each.metadata.name for each in await api.configmaps.list(namespace="default")]


# --- the life of a release ------------------------------------------------------------------------------------------


async def test_a_chart_is_installed_upgraded_rolled_back_and_uninstalled(api: Api, steer: Steer, chart: Chart) -> None:
    assert await steer.ok("install", "web", chart(config_map("a") + config_map("b"))) == (
        "configmap/a created\nconfigmap/b created\nrelease web installed: revision 1, shop-1.0.0\n"
    )
    second = chart(config_map("a", "2") + config_map("c"), version="1.1.0")
    assert await steer.ok("upgrade", "web", second) == (
        "configmap/a configured\nconfigmap/c created\nconfigmap/b deleted\n"
        "release web upgraded: revision 2, shop-1.1.0\n"
    )
    assert await names(api) == ["a", "c"]
    assert [line.split()[:5] for line in (await steer.ok("list")).splitlines()[1:]] == [
        ["web", "2", "deployed", "shop-1.1.0", "7"]
    ]

    await steer.ok("rollback", "web")
    assert await names(api) == ["a", "b"]
    assert (await api.configmaps.get("a")).data["x"] == "1"
    shown = await steer.json("history", "web")
    assert [(each["revision"], each["status"], each["description"]) for each in shown] == [
        (1, "superseded", "installed"),
        (2, "superseded", "upgraded"),
        (3, "deployed", "rolled back to revision 1"),
    ]
    assert "name: c" in await steer.ok("history", "web", "--revision", "2")

    await steer.ok("uninstall", "web", "--wait")
    assert await names(api) == []
    assert await api.secrets.list(namespace="default") == []
    assert await api.leases.list(namespace="default") == []


async def test_differences_and_dry_runs_change_nothing(api: Api, steer: Steer, chart: Chart) -> None:
    await steer.ok("install", "web", chart(config_map("a") + config_map("b")))
    newer = chart(config_map("a", "2"))
    assert await steer.ok("upgrade", "web", newer, "--dry-run") == (
        "configmap/a configured (server dry run)\nconfigmap/b deleted (server dry run)\n"
    )
    shown = await steer("diff", "web", newer)
    assert shown.code == 1
    assert "-  x: '1'\n+  x: '2'" in shown.out
    assert "-  name: b" in shown.out
    assert await names(api) == ["a", "b"]
    assert len(await steer.json("history", "web")) == 1
    await steer.ok("upgrade", "web", newer)
    assert (await steer("diff", "web", newer)).code == 0


async def test_objects_with_the_policy_keep_stay(api: Api, steer: Steer, chart: Chart) -> None:
    await steer.ok("install", "web", chart(config_map("a", annotations="helm.sh/resource-policy: keep")))
    assert (await steer("uninstall", "web")).err == "configmap/a kept\n"
    assert await names(api) == ["a"]


async def test_the_oldest_revisions_are_forgotten(steer: Steer, chart: Chart) -> None:
    folder = chart(config_map("a"))
    for _ in range(12):
        await steer.ok("upgrade", "web", folder, "--install")
    assert [each["revision"] for each in await steer.json("history", "web")] == list(range(3, 13))


# --- errors ---------------------------------------------------------------------------------------------------------


async def test_nothing_is_written_if_one_object_is_invalid(api: Api, steer: Steer, chart: Chart) -> None:
    done = await steer("install", "web", chart(config_map("a") + config_map("B_") + config_map("C_")))
    assert done.code == 1
    assert "release web cannot be installed; nothing was changed:" in done.err
    assert "configmap/B_: " in done.err and "configmap/C_: " in done.err
    assert await names(api) == []
    assert await steer.json("list") == []


async def test_a_missing_namespace_stops_an_installation_before_it_begins(api: Api, steer: Steer, chart: Chart) -> None:
    elsewhere = config_map("b").replace("metadata: {", "metadata: {namespace: mesh, ")
    assert "namespace: mesh" in elsewhere
    done = await steer("install", "web", chart(config_map("a") + elsewhere))
    assert done.code == 1
    assert "nothing was changed" in done.err
    assert "namespaces 'mesh' not found" in done.err
    assert await api.configmaps.list(namespace="default") == []
    namespace = "apiVersion: v1\nkind: Namespace\nmetadata: {name: mesh}\n---\n"
    await steer.ok("install", "web", chart(namespace + elsewhere))


async def test_an_immutable_field_stops_an_upgrade_before_it_begins(api: Api, steer: Steer, chart: Chart) -> None:
    await steer.ok("install", "web", chart(config_map("a") + DEPLOYMENT % ("a", "a")))
    done = await steer("upgrade", "web", chart(config_map("a", "2") + DEPLOYMENT % ("b", "b")))
    assert done.code == 1
    assert "run steer delete deployment.apps/web -n default, and repeat" in done.err
    assert (await api.configmaps.get("a")).data["x"] == "1"


async def test_an_upgrade_reverts_updates_and_conflicts_with_appliers(api: Api, steer: Steer, chart: Chart) -> None:
    folder = chart(config_map("a"))
    await steer.ok("install", "web", folder)
    await steer.ok("patch", "configmap", "a", "-p", '{"data": {"x": "5"}}', "--field-manager", "editor")
    await steer.ok("upgrade", "web", folder)
    assert (await api.configmaps.get("a")).data["x"] == "1"
    await api.configmaps.apply({"metadata": {"name": "a"}, "data": {"x": "6"}}, field_manager="robot", force=True)
    done = await steer("upgrade", "web", folder)
    assert "conflict over data.x applied by 'robot'; --force-conflicts takes the fields" in done.err
    await steer.ok("upgrade", "web", folder, "--force-conflicts")
    assert (await api.configmaps.get("a")).data["x"] == "1"


async def test_an_upgrade_gives_lists_the_order_and_the_zeros_of_the_chart(
    api: Api, steer: Steer, chart: Chart
) -> None:
    await steer.ok("install", "web", chart(json.dumps(web(env("A"), {"hostNetwork": False}))))
    await api.deployments.patch("web", web(pod={"hostNetwork": True}))
    await steer.ok("upgrade", "web", chart(json.dumps(web(env("B", "A"), {"hostNetwork": False}))))
    found = await api.deployments.get("web")
    assert (variables(found), found.spec.template.spec.host_network) == ("BA", False)


async def test_an_object_belongs_to_one_release(api: Api, steer: Steer, chart: Chart) -> None:
    folder = chart(config_map("a"))
    await steer.ok("install", "one", folder)
    done = await steer("install", "two", folder)
    assert (done.code, done.out) == (1, "")
    assert "configmap/a: belongs to release one in namespace default" in done.err
    await steer.ok("uninstall", "one")

    await steer.ok("create", "configmap", "a")
    done = await steer("install", "two", folder)
    assert "configmap/a: exists and belongs to no release" in done.err
    await steer.ok("install", "two", folder, "--take-ownership")


async def test_a_change_that_failed_half_way_can_be_repeated(api: Api, steer: Steer, chart: Chart) -> None:
    await steer.ok("install", "web", chart(config_map("a")))
    # The quota allows what each dry run asks for, but not all together.
    await steer.ok("create", "quota", "few", "--hard", "count/configmaps=2")
    more = chart(config_map("a", "2") + config_map("b") + config_map("c"))
    done = await steer("upgrade", "web", more)
    assert done.code == 1
    assert "configmap/c: " in done.err
    assert "repeat the command to try again, or run steer rollback web 1" in done.err
    assert (await steer("upgrade", "web", more)).code == 1
    assert [each["status"] for each in await steer.json("history", "web")] == ["deployed", "failed"]

    await steer.ok("rollback", "web", "1")
    assert await names(api) == ["a"]
    await steer.ok("delete", "quota", "few")
    await steer.ok("upgrade", "web", more)
    assert await names(api) == ["a", "b", "c"]


async def test_a_release_that_is_being_changed_is_locked_until_its_lease_expires(
    api: Api, steer: Steer, chart: Chart
) -> None:
    lease = Lease(metadata={"name": "release.web", "namespace": "default"})
    lease.spec.holder_identity, lease.spec.lease_duration_seconds = "ann@laptop, process 7", 2
    held = await api.leases.create(lease)

    async def renew() -> None:
        while True:
            held.spec.lease_transitions += 1
            held.metadata.resource_version = ""
            await api.leases.update(held)
            await asyncio.sleep(0.1)

    renewal = asyncio.create_task(renew())
    change = asyncio.create_task(steer("install", "web", chart(config_map("a"))))
    done, _ = await asyncio.wait([change], timeout=3)
    assert not done
    renewal.cancel()
    with suppress(asyncio.CancelledError):
        await renewal
    assert (await change).code == 0


async def test_names_and_releases_that_do_not_exist(steer: Steer, chart: Chart) -> None:
    folder = chart(config_map("a"))
    for words, code, text in [
        (("install", "Web_", folder), 2, "is not a name of a release"),
        (("install", "web", folder, "-n", "shop"), 4, "run steer create namespace shop"),
        (("upgrade", "web", folder), 4, "install it with steer install"),
        (("uninstall", "web"), 4, "release web not found"),
        (("history", "web"), 4, "release web not found"),
        (("rollback", "web"), 4, "release web not found"),
        (("diff", "web"), 2, "steer diff web CHART"),
    ]:
        done = await steer(*words)
        assert (done.code, text in done.err) == (code, True), done
    await steer.ok("install", "web", folder, "-n", "shop", "--create-namespace")
    assert (await steer("install", "web", folder, "-n", "shop")).code == 1
    assert "has no earlier successful revision" in (await steer("rollback", "web", "-n", "shop")).err


async def test_a_secret_that_is_no_release_is_named(api: Api, steer: Steer) -> None:
    labels = {"steersman.io/release": "web", "steersman.io/release-revision": "one"}
    await api.secrets.create(Secret(metadata={"name": "odd", "namespace": "default", "labels": labels}))
    for words in (("list",), ("history", "web"), ("uninstall", "web")):
        done = await steer(*words)
        assert done.code == 1
        assert "error: secret/odd does not hold a readable revision of a release" in done.err


async def test_without_helm_the_error_says_where_to_get_it(steer: Steer, chart: Chart) -> None:
    done = await steer("install", "web", chart(config_map("a")), env={"STEER_HELM": "/nowhere/helm"})
    assert done.code == 1
    assert "install Helm 4 (https://helm.sh/docs/intro/install" in done.err


# --- custom resources -----------------------------------------------------------------------------------------------

DEFINITION = """
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: carts.packages.example.com}
spec:
  group: packages.example.com
  scope: Namespaced
  names: {plural: carts, kind: Cart}
  versions:
    - name: v1
      served: true
      storage: true
      schema:
        openAPIV3Schema:
          type: object
          properties: {spec: {type: object, properties: {%s: {type: string}}}}
"""
CART = "---\napiVersion: packages.example.com/v1\nkind: Cart\nmetadata: {name: c}\nspec: {%s: big}\n"


async def test_an_invalid_definition_is_named_before_its_objects(steer: Steer, chart: Chart) -> None:
    broken = DEFINITION.replace("plural: carts", "plural: Carts") % "size"
    done = await steer("install", "web", chart(CART % "size", crds=broken))
    assert done.code == 1
    assert "customresourcedefinition.apiextensions.k8s.io/carts.packages.example.com: " in done.err
    assert "unknown kind" not in done.err


async def test_definitions_are_applied_first_upgraded_and_kept(api: Api, steer: Steer, chart: Chart) -> None:
    try:
        installed = await steer.ok("install", "web", chart(CART % "size", crds=DEFINITION % "size"))
        assert installed.splitlines()[:2] == [
            "customresourcedefinition.apiextensions.k8s.io/carts.packages.example.com created",
            "cart.packages.example.com/c created",
        ]
        both = "size: {type: string}, volume"
        await steer.ok("upgrade", "web", chart(CART % "volume", crds=DEFINITION % both))
        assert (await steer.json("get", "carts", "c"))["spec"] == {"volume": "big"}
        # The older definition would drop the newer field from all objects.
        assert "carts.packages.example.com kept" in (await steer("rollback", "web")).err
        assert (await steer.json("get", "carts", "c"))["spec"] == {"size": "big"}
        [kept] = await api.customresourcedefinitions.list()
        assert "volume" in str(kept.spec)
        assert "carts.packages.example.com kept" in (await steer("uninstall", "web")).err
        assert len(await api.customresourcedefinitions.list()) == 1
        assert await steer.json("get", "carts") == {"apiVersion": "v1", "kind": "List", "metadata": {}, "items": []}
    finally:
        # The kinds of this process are those of all its tests.
        with suppress(errors.ApiError, kinds.UnknownKindError):
            kinds.remove(kinds.by_name("carts"))
