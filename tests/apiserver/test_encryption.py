"""Encryption at rest on a real store, and changes of the keys at runtime."""

from __future__ import annotations

import base64
from pathlib import Path

import pytest
import yaml
from steersman import errors
from steersman.server.pki import Authority

from apiserver import errors as domain
from apiserver.storage import encryption_config
from apiserver.storage.encryption import EncryptedStorage, Keyring
from apiserver.storage.etcd import EtcdStorage, open_channels
from apiserver.storage.memory import MemoryStorage
from tests.apiserver.objects import config_map
from tests.store.process import StoreProcess
from tests.support.apiserver.encryption import WORD, configuration, secret, serving
from tests.support.eventually import eventually

PLACE = "/registry/secrets/default/s"


async def test_a_dump_of_a_real_store_shows_no_secret(identities: tuple[Path, Authority], tmp_path: Path) -> None:
    folder, authority = identities
    config = configuration(tmp_path / "encryption.yaml", "one")
    data = tmp_path / "data"
    process = StoreProcess(data).start()
    try:
        channels = open_channels([f"http://{process.target}"], authority=None, certificate=None, key=None)
        storage = EtcdStorage(channels)
        async with serving(storage, folder, authority, config) as api:
            await api.secrets.create(secret())
            shown = config_map("plain")
            shown.data["word"] = WORD.decode() + "-shown"
            await api.configmaps.create(shown)
            assert (await api.secrets.get("s")).data["password"] == WORD
            event = await anext(api.secrets.watch(namespace="default"))
            assert event.object is not None
            assert event.object.data["password"] == WORD
        raw = await storage.get(PLACE)
        assert raw is not None
        assert raw.value.startswith(b"k8s:enc:aesgcm:v1:one:")
        for channel in channels:
            await channel.close()
    finally:
        process.kill()
    content = b"".join(path.read_bytes() for path in data.rglob("*") if path.is_file())
    # The same word is found in a value without encryption, so the search itself works.
    assert content.count(WORD) == content.count(WORD + b"-shown") > 0


async def test_keys_change_while_everything_runs(identities: tuple[Path, Authority], tmp_path: Path) -> None:
    folder, authority = identities
    storage = MemoryStorage()
    config = tmp_path / "encryption.yaml"
    async with serving(storage, folder, authority, None) as api:
        for index in range(5):
            await api.secrets.create(secret(f"s{index}"))

    async def all_begin_with(prefix: bytes) -> bool:
        page = await storage.list("/registry/secrets/")
        return len(page.items) == 5 and all(item.value.startswith(prefix) for item in page.items)

    async with serving(storage, folder, authority, configuration(config, "one")) as api:
        await eventually(lambda: all_begin_with(b"k8s:enc:aesgcm:v1:one:"))
        watch = api.secrets.watch(namespace="default")
        while not (await anext(watch)).initial_state_end:
            pass
        config.write_text("kind: Nonsense")
        configuration(config, "two", "one")
        await eventually(lambda: all_begin_with(b"k8s:enc:aesgcm:v1:two:"))
        event = await anext(watch)
        assert event.object is not None
        assert event.object.data["password"] == WORD
        await watch.aclose()
        configuration(config, "two", identity=False)
        assert [each.data["password"] for each in await api.secrets.list(namespace="default")] == [WORD] * 5
    async with serving(storage, folder, authority, configuration(config, "three")) as api:
        with pytest.raises(errors.ServerError, match="there is no key 'two'"):
            await api.secrets.get("s0")
        with pytest.raises(errors.ServerError, match="cannot be decrypted"):
            await api.secrets.list(namespace="default")
    # Back to plain text.
    listed = {"aesgcm": {"keys": [{"name": "two", "secret": base64.b64encode(("two" * 32)[:32].encode()).decode()}]}}
    entry = {"resources": ["secrets"], "providers": [{"identity": {}}, listed]}
    config.write_text(yaml.safe_dump({"kind": "EncryptionConfiguration", "resources": [entry]}))
    async with serving(storage, folder, authority, config) as api:

        async def all_plain() -> bool:
            page = await storage.list("/registry/secrets/")
            return all(not item.value.startswith(b"k8s:enc:") and WORD in item.value for item in page.items)

        await eventually(all_plain)


async def test_a_value_cannot_be_moved_or_changed() -> None:
    below = MemoryStorage()
    ring = Keyring([("k", b"0" * 32)], read_plaintext=False)
    storage = EncryptedStorage(below, {"/registry/secrets/": ring}, lambda count: bytes(range(count)))
    await storage.create(PLACE, b"content")
    sealed = await below.get(PLACE)
    assert sealed is not None
    await below.create(f"{PLACE}2", sealed.value)
    await below.create(f"{PLACE}3", sealed.value[:-1] + bytes([sealed.value[-1] ^ 1]))
    await below.create(f"{PLACE}4", b"plain")
    for place, why in (("2", "damaged"), ("3", "damaged"), ("4", "not encrypted")):
        with pytest.raises(domain.DecryptionFailed, match=why):
            await storage.get(PLACE + place)
    assert (await storage.get(PLACE)) == (PLACE, b"content", sealed.revision)
    await storage.create("/registry/configmaps/default/c", b"shown")
    assert (await below.get("/registry/configmaps/default/c")) is not None


@pytest.mark.parametrize(
    ("text", "why"),
    [
        ("[]", "kind"),
        ("kind: EncryptionConfiguration", "resources must be a non-empty list"),
        (
            "{kind: EncryptionConfiguration, resources: [{resources: [bananas], providers: [{identity: {}}]}]}",
            "bananas",
        ),
        ("{kind: EncryptionConfiguration, resources: [{resources: [secrets], providers: [{kms: {}}]}]}", "'kms'"),
        (
            "{kind: EncryptionConfiguration, resources: [{resources: [secrets], providers: "
            "[{aesgcm: {keys: [{name: a, secret: YQ==}]}}]}]}",
            "1 bytes",
        ),
        ("a: [", "line 2: did not find"),
    ],
)
def test_an_invalid_configuration_is_rejected(tmp_path: Path, text: str, why: str) -> None:
    path = tmp_path / "encryption.yaml"
    path.write_text(text)
    with pytest.raises(encryption_config.EncryptionFileError, match=why):
        encryption_config.read(path)


async def test_an_apiserver_reads_values_of_another_that_has_read_the_new_keys_first(tmp_path: Path) -> None:
    below, path = MemoryStorage(), configuration(tmp_path / "encryption.yaml", "one")

    def apiserver_storage() -> EncryptedStorage:
        keyrings, changes = encryption_config.read(path), encryption_config.reader_of_changes(path)
        return EncryptedStorage(below, keyrings, lambda count: bytes(range(count)), changes)

    behind = apiserver_storage()
    configuration(path, "two", "one")
    await apiserver_storage().create(PLACE, b"content")
    assert [item.value for item in (await behind.list("/registry/secrets/")).items] == [b"content"]
