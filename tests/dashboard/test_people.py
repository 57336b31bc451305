"""The pages in a browser, for people of `steer users`."""

import asyncio
from dataclasses import replace

import pytest
from playwright.async_api import expect
from steer.dashboard.data.live_kinds import LiveKinds
from steer.dashboard.methods import methods
from steer.dashboard.server import Dashboard, OneUser, port_of
from steersman import config
from steersman.client import connect

from tests.support.dashboard.browser import empty_page as empty_page
from tests.support.dashboard.site import SECRET
from tests.support.steer_command import run_steer

pytestmark = [pytest.mark.long, pytest.mark.browser]

WEB = "#/object/deployments.apps/shop/web"
SETTINGS = "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: %s}\ndata: {color: red}\n"


@pytest.fixture
def steer(plane, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)

    async def run(line):
        done = await asyncio.to_thread(run_steer, plane.configuration(), *line.split())
        assert done.code == 0, done.err
        return done.out

    return run


async def log_in(page, shared, file):
    await page.goto(f"{shared.address}/{WEB}")
    await page.get_by_label("Your configuration file").set_input_files(file)
    await expect(page.get_by_role("heading", name="Deployment web")).to_be_visible()


async def test_only_permitted_actions_are_offered(steer, shared, empty_page, tmp_path):
    page = empty_page
    await steer("users add ann --role view -n shop --server localhost")
    await log_in(page, shared, tmp_path / "ann.config")
    await expect(page.locator("main header button")).to_have_count(0)
    await expect(page.locator("#menu").get_by_role("link", name="Secrets")).to_be_hidden()
    await page.get_by_role("link", name="Manifest").click()
    await expect(page.locator("main .tools button")).to_have_text(["Copy"])
    await page.locator("#menu").get_by_role("link", name="Pods", exact=True).click()
    await expect(page.get_by_role("row", name="web-").first).to_be_visible()
    await expect(page.get_by_role("button", name="Create")).to_be_hidden()
    await page.get_by_role("row", name="web-").first.click()
    await expect(page.locator(".tabs a")).to_have_text(["Details", "Tree", "Timeline", "Logs", "Manifest"])
    await steer("label deploy/large -n shop size=large")
    await page.get_by_role("link", name="Changes").click()
    await expect(page.get_by_text("deployments.apps/large")).to_be_visible()
    await expect(page.get_by_role("button", name="Undo")).to_have_count(0)

    await steer("create role web -n shop --verb patch --resource deployments --resource-name web")
    await steer("create rolebinding web -n shop --role web --serviceaccount steersman-users:ann")
    await page.goto(f"{shared.address}/{WEB}")
    await expect(page.locator("main header button")).to_have_text(["Restart"])
    await steer("delete rolebinding user:ann -n shop")
    await expect(page.get_by_text("may not watch").first).to_be_visible()


async def test_a_person_creates_and_undoes_until_the_access_ends(steer, shared, empty_page, tmp_path):
    page = empty_page
    dialog = page.get_by_role("dialog")
    await steer("users add ann --role edit -n shop --server localhost")
    await log_in(page, shared, tmp_path / "ann.kubeconfig")
    await expect(page.locator("main header button")).to_have_text(["Scale", "Restart", "Delete"])
    await page.get_by_role("link", name="ConfigMaps").click()
    await page.get_by_role("button", name="Create").click()
    await expect(page.get_by_label("Manifests")).not_to_be_empty()
    await page.get_by_label("Manifests").fill(SETTINGS % "theme" + "---\n" + SETTINGS % "Not_A_Name")
    await page.get_by_role("button", name="Create").click()
    await expect(page.get_by_text("Nothing was created")).to_be_visible()
    await page.get_by_label("Manifests").fill(SETTINGS % "theme")
    await page.get_by_role("button", name="Create").click()

    await page.get_by_role("button", name="Delete").click()
    await dialog.get_by_role("button", name="Delete").click()
    await page.get_by_role("button", name="Undo").click()
    await expect(dialog).to_contain_text("configmaps/theme")
    assert "theme" not in await steer("get configmaps -n shop")
    await dialog.get_by_role("button", name="Undo").click()
    await expect(page.get_by_role("button", name="Delete")).to_be_visible()
    assert "red" in await steer("get configmap theme -n shop -o yaml")

    await steer("users remove ann")
    await expect(page.locator("form.login")).to_contain_text("no longer exists")
    await expect(page.get_by_role("heading", name="theme")).to_have_count(0)


async def test_a_dashboard_of_one_person_says_when_the_access_has_ended(steer, plane, empty_page, tmp_path):
    await steer("users add ann --role view -n shop --server localhost")
    context = replace(config.load(tmp_path / "ann.config"), server=config.load(plane.configuration()).server)
    async with connect(context) as api:
        live = LiveKinds(api)
        async with Dashboard(OneUser(methods(api, live, "test"), SECRET)).listen("127.0.0.1", 0) as server:
            await empty_page.goto(f"http://127.0.0.1:{port_of(server)}/#secret={SECRET}")
            await empty_page.wait_for_selector(".tile")
            await steer("users remove ann")
            await expect(empty_page.get_by_role("alert")).to_contain_text("Your access has ended")
            await expect(empty_page.locator(".tile")).to_have_count(0)
        await live.close()
