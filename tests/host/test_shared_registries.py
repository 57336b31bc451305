"""A machine gets the credentials of registries as a node, and not with its join token."""

from __future__ import annotations

import pytest
import steersman
from steersman import errors
from steersman.client import Api
from steersman.core.v1 import Node, Secret

from component_base import registries
from host.membership import shared_registries as shared
from host.membership.tokens import CONTROL_PLANE
from tests.support.apiserver.credentials import becomes_allowed, bootstrap_token
from tests.support.apiserver.server import Served
from tests.support.apiserver.server import api as api
from tests.support.apiserver.server import identities as identities
from tests.support.apiserver.server import served as served

FILE = """
mirrors:
  docker.io: {endpoint: ["https://mirror.example"]}
configs:
  mirror.example: &both  # password: s3cret
    auth: {username: "007", password: s3cret}
    tls: {insecure_skip_verify: true}
  other.example: *both
  docker.io: {auth: {identity_token: s3cret}}
  plain.example:
"""


def test_a_configuration_is_split_and_merged_without_loss() -> None:
    settings, credentials = shared.split(FILE)
    assert "s3cret" not in settings
    assert registries.parse(settings).configs["other.example"].tls.insecure_skip_verify
    assert registries.parse(shared.merge(settings, credentials)) == registries.parse(FILE)
    assert shared.split("mirrors: {}  # none\n") == ("mirrors: {}  # none\n", "")


async def joining(served: Served, api: Api, **token: str) -> Api:
    await api.secrets.create(bootstrap_token(**token))
    machine = served.without_certificate("abcdef.0123456789abcdef")
    await becomes_allowed(machine, "get", "secrets", namespace="kube-system", name=shared.SETTINGS)
    return machine


async def pulls_with_credentials(machine: Api, published: str) -> bool:
    await becomes_allowed(machine, "get", "secrets", namespace="kube-system", name=shared.CREDENTIALS)
    return registries.parse(await shared.with_credentials(machine, published)) == registries.parse(FILE)


async def test_a_token_reads_the_mirrors_and_a_node_the_credentials(served: Served, api: Api) -> None:
    await shared.grant_access(api)
    await shared.publish(api, FILE)
    machine = await joining(served, api)
    # This is all that steer join of fe2eb58f reads.
    published = await shared.read(machine, shared.SETTINGS)
    assert ("s3cret" in published, "https://mirror.example" in published) == (False, True)
    assert await pulls_with_credentials(served.as_user("system:node:n9", "system:nodes"), published)
    with pytest.raises(errors.Forbidden):
        await shared.read(machine, shared.CREDENTIALS)


async def test_a_token_for_control_planes_reads_the_credentials(served: Served, api: Api) -> None:
    await shared.grant_access(api)
    await shared.publish(api, FILE)
    machine = await joining(served, api, auth_extra_groups=CONTROL_PLANE)
    assert await pulls_with_credentials(machine, await shared.read(machine, shared.SETTINGS))


async def test_credentials_of_an_earlier_release_stay_for_its_machines_until_the_upgrade_is_over(
    served: Served, api: Api
) -> None:
    metadata = {"name": shared.SETTINGS, "namespace": "kube-system"}
    await api.secrets.apply(Secret(metadata=metadata, data={shared.KEY: FILE.encode()}), field_manager="steer-init")
    await api.nodes.create(Node(metadata={"name": "n1"}))

    async def runs(version: str) -> None:
        await api.nodes.modify("n1", lambda n: setattr(n.status.node_info, "kubelet_version", version), status=True)

    node = served.as_user("system:node:n9", "system:nodes")
    await runs("steersman-0.2.0")
    assert not await shared.protect_credentials(api)
    assert await shared.with_credentials(node, await shared.read(api, shared.SETTINGS)) == FILE

    await runs(f"steersman-{steersman.__version__}")
    for _ in range(2):
        assert await shared.protect_credentials(api)
        published = await shared.read(api, shared.SETTINGS)
        assert "s3cret" not in published
        assert await pulls_with_credentials(node, published)
