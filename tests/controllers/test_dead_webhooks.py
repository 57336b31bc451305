"""Controllers while a webhook does not answer: they try again, and finish when it is gone."""

from __future__ import annotations

import asyncio

import pytest
from steersman import errors, testing
from steersman.testing import run_virtual

from tests.apiserver.objects import namespace
from tests.support.apiserver.webhooks import configuration


def test_a_namespace_gets_its_account_after_a_dead_webhook() -> None:
    async def main() -> None:
        async with testing.control_plane(seed=1) as plane:
            rules = [{"apiGroups": [""], "apiVersions": ["v1"], "operations": ["*"], "resources": ["serviceaccounts"]}]
            dead = configuration("Validating", {"url": "https://localhost:1/"}, rules=rules)
            await plane.api.validatingwebhookconfigurations.create(dead)
            await asyncio.sleep(1)
            await plane.api.namespaces.create(namespace("shop"))
            await asyncio.sleep(30)
            with pytest.raises(errors.NotFound):
                await plane.api.serviceaccounts.get("default", namespace="shop")
            await plane.api.validatingwebhookconfigurations.delete("test")
            await asyncio.sleep(600)
            assert await plane.api.serviceaccounts.get("default", namespace="shop")

    run_virtual(main())
