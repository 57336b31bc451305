"""The addon in front of an apiserver in the test's process."""

import pytest

from tests.support.apiserver.server import api as api
from tests.support.apiserver.server import identities as identities
from tests.support.apiserver.server import served as served
from tests.support.kube_api import account_token, kube_api


@pytest.fixture
async def anonymous(served, tmp_path):
    async with kube_api(served, tmp_path) as client:
        yield client


@pytest.fixture
async def rest(anonymous, api):
    """A client with an administrator's token."""
    return anonymous.with_token(await account_token(api, "admin", "cluster-admin"))
