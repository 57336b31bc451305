"""The history of changes through its gRPC service: what is recorded, and who sees it."""

from __future__ import annotations

from pathlib import Path

import pytest
from steer.undo import history_client
from steersman import errors
from steersman.client import Api
from steersman.coordination.v1 import Lease
from steersman.core.v1 import ConfigMap, Namespace, Secret
from steersman.history.v1.history_pb2 import Change, ListChangesRequest, PurgeRequest
from steersman.rbac.v1 import Role, RoleBinding
from steersman.server.pki import Authority

from apiserver.history.segments import HEAD
from apiserver.storage.memory import MemoryStorage
from tests.apiserver.objects import config_map, deployment, namespace
from tests.support.apiserver.encryption import WORD, configuration, secret, serving
from tests.support.apiserver.filling_storage import FillingStorage
from tests.support.apiserver.server import Served
from tests.support.eventually import eventually


async def changes(api: Api, request: ListChangesRequest | None = None) -> list[Change]:
    return list((await history_client.list_changes(api, request or ListChangesRequest())).changes)


async def names(api: Api) -> list[str]:
    return [change.name for change in await changes(api)]


async def allow(api: Api, user: str, verbs: str, resource: str, place: str, *resource_names: str) -> None:
    """Give a user permissions in a namespace."""
    metadata = {"name": f"{user}-{resource}", "namespace": place}
    role, binding = Role(metadata=metadata), RoleBinding(metadata=metadata)
    role.rules.add(verbs=verbs.split(), api_groups=[""], resources=[resource], resource_names=resource_names)
    binding.subjects.add(kind="User", name=user)
    binding.role_ref.kind, binding.role_ref.name = "Role", metadata["name"]
    await api.roles.create(role)
    await api.rolebindings.create(binding)


async def test_updates_and_deletions_are_recorded_with_their_user_and_objects(served: Served, api: Api) -> None:
    await api.configmaps.create(config_map(a="1"))
    updated = await served.as_user("eve", "system:masters").configmaps.update(config_map(a="2"))
    await api.configmaps.delete("c")
    deletion, update = await changes(api)
    assert (update.user, update.is_deletion, update.revision) == ("eve", False, int(updated.metadata.resource_version))
    assert (deletion.user, deletion.is_deletion, deletion.uid) == ("admin", True, updated.metadata.uid)
    versions = await history_client.get_versions(api, [update.number, deletion.number])
    found = [versions[update.number].before, versions[update.number].after, versions[deletion.number].before]
    assert [ConfigMap.FromString(data).data["a"] for data in found] == ["1", "2", "2"]


async def test_the_churn_of_a_cluster_is_not_recorded(served: Served, api: Api) -> None:
    await api.deployments.create(deployment())
    await api.deployments.modify("d", lambda found: setattr(found.status, "replicas", 1), status=True)
    await served.as_user("system:kube-controller-manager", "system:masters").deployments.scale("d", 5)
    await api.deployments.modify("d", lambda found: setattr(found.metadata.managed_fields[0], "manager", "other"))
    await api.deployments.delete("d", dry_run=True)
    await api.leases.create(Lease(metadata={"name": "l"}))
    await api.leases.delete("l")
    owner = {"api_version": "apps/v1", "kind": "Deployment", "name": "d", "uid": "1", "controller": True}
    await api.configmaps.create(ConfigMap(metadata={"name": "owned", "owner_references": [owner]}))
    await api.configmaps.modify("owned", lambda found: found.data.update(a="1"))
    await api.configmaps.delete("owned")
    assert await names(api) == []
    # Its controller would make another password.
    await api.secrets.create(Secret(metadata={"name": "generated", "owner_references": [owner]}))
    await api.secrets.delete("generated")
    assert await names(api) == ["generated"]


async def test_a_deletion_with_finalizers_is_recorded_once_as_the_object_was_before(api: Api) -> None:
    await api.configmaps.create(ConfigMap(metadata={"name": "c", "finalizers": ["example.com/a", "example.com/b"]}))
    await api.configmaps.delete("c")
    await api.configmaps.delete("c", propagation_policy="Foreground")
    await api.configmaps.modify("c", lambda found: found.metadata.finalizers.remove("example.com/a"))
    [change] = await changes(api)
    before = ConfigMap.FromString((await history_client.get_versions(api, [change.number]))[change.number].before)
    assert not before.metadata.HasField("deletion_timestamp")
    assert len(before.metadata.finalizers) == 2


async def test_a_user_sees_only_the_kinds_that_the_user_may_list(served: Served, api: Api) -> None:
    await allow(api, "bob", "list", "configmaps", "default")
    await allow(api, "bob", "get", "secrets", "default", "s")
    for client, obj in ((api.secrets, secret()), (api.configmaps, config_map("elsewhere", "kube-public"))):
        await client.delete(await client.create(obj))
    await api.configmaps.delete(await api.configmaps.create(config_map("own")))
    bob = served.as_user("bob")
    assert await eventually(lambda: names(bob)) == ["own"]
    own, *hidden = await changes(api)
    assert await history_client.get_versions(bob, [own.number])
    for change in hidden:
        with pytest.raises(errors.NotFound):
            await history_client.get_versions(bob, [change.number])
    with pytest.raises(errors.Forbidden):
        await history_client.purge(bob, PurgeRequest(namespace="default"))


async def test_the_tenant_of_a_namespace_does_not_see_an_earlier_one_of_its_name(served: Served, api: Api) -> None:
    async def begin(name: str) -> None:
        uid = (await api.namespaces.create(namespace("shop"))).metadata.uid
        await api.namespaces.wait("shop", lambda found: found is not None and found.metadata.uid == uid)
        await api.configmaps.delete(await api.configmaps.create(config_map(name, "shop")))

    await begin("earlier")
    await api.namespaces.delete("shop")
    await api.namespaces.finalize(Namespace(metadata={"name": "shop"}))
    await begin("own")
    await allow(api, "bob", "list", "configmaps", "shop")
    bob = served.as_user("bob")
    assert await eventually(lambda: names(bob)) == ["own"]
    assert await names(api) == ["own", "shop", "earlier"]


async def test_secrets_stay_encrypted_and_get_new_keys(identities: tuple[Path, Authority], tmp_path: Path) -> None:
    storage, config = MemoryStorage(), configuration(tmp_path / "encryption.yaml", "one")

    async def has_key(name: bytes) -> bool:
        [stored] = (await storage.list("/history/objects/secrets/")).items
        return stored.value.startswith(b"k8s:enc:aesgcm:v1:%b:" % name)

    async with serving(storage, *identities, config) as api:
        await api.secrets.delete(await api.secrets.create(secret()))
        [change] = await changes(api)
        assert await has_key(b"one")
        assert not any(WORD in each.value for each in (await storage.list("/")).items)
        configuration(config, "two", "one")
        await eventually(lambda: has_key(b"two"))
    async with serving(storage, *identities, configuration(config, "two", identity=False)) as api:
        assert WORD in (await history_client.get_versions(api, [change.number]))[change.number].before


async def test_a_purge_removes_the_selected_objects_from_the_store(served: Served, api: Api) -> None:
    for name in ("a", "b", "c"):
        await api.configmaps.delete(await api.configmaps.create(config_map(name, word=f"word-of-{name}")))
    assert await names(api) == ["c", "b", "a"]
    assert await history_client.purge(api, PurgeRequest(namespace="default", resource="configmaps", name="b")) == 1
    assert await names(api) == ["c", "a"]
    stored = b"".join(each.value for each in (await served.storage.list("/history/")).items)
    assert [word in stored for word in (b"word-of-a", b"word-of-b")] == [True, False]
    assert await history_client.purge(api, PurgeRequest()) == 2
    assert [each.key for each in (await served.storage.list("/history/")).items] == [HEAD]


async def test_a_full_store_refuses_no_deletion_for_the_history(identities: tuple[Path, Authority]) -> None:
    storage = FillingStorage()
    async with serving(storage, *identities, None) as api:
        await api.configmaps.create(config_map())
        storage.is_full = True
        await api.configmaps.delete("c")
        response = await history_client.list_changes(api, ListChangesRequest())
        assert (len(response.changes), response.HasField("gap_time")) == (0, True)
        storage.is_full = False
        assert await names(api) == ["c"]


async def test_versions_that_exceed_a_request_to_the_store_are_left_out(api: Api) -> None:
    await api.configmaps.create(config_map(a="1" * 900_000))
    await api.configmaps.update(config_map(a="2" * 900_000))
    await api.configmaps.delete("c")
    assert [change.is_too_large for change in await changes(api)] == [False, True]


async def test_the_history_can_be_switched_off(identities: tuple[Path, Authority]) -> None:
    storage = MemoryStorage()
    async with serving(storage, *identities, None, history_bytes=0) as api:
        await api.configmaps.delete(await api.configmaps.create(config_map()))
        with pytest.raises(errors.FailedPrecondition, match="--history-size=0"):
            await changes(api)
    assert not (await storage.list("/history/")).items
