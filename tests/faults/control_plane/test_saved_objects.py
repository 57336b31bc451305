"""Random objects go through a backup and a restore, and through a deletion and its undo, with injected errors.

An object is equal if applying its manifest changes nothing, and it has its owner. Every other one must be named by the
run. Once the errors end, a repetition must make all equal. OBJECT_SEEDS sets the number of seeds.
"""

import asyncio
import copy
import os
import random
from contextlib import contextmanager, suppress
from unittest import mock

import pytest
import yaml
from steersman import errors, kinds, testing
from steersman.messages import codec
from steersman.meta.v1.requests_pb2 import MERGE_PATCH

from addons.backup.model import Claim, ItemPhase
from tests.support import saved_objects
from tests.support.saved_objects import CLAIM, POD, TILLS, apply, control_plane, manifest, volume, workload

SEEDS = range(1, int(os.environ.get("OBJECT_SEEDS", "3")) + 1)
SETTLE_S = 15
TEXTS = ("", "no", "0777", "$(HOME)", "é\n\t☃", "x" * 3000)


class Killed(BaseException):
    """The process of the run has ended."""


def random_objects(chance, number):
    """Return an object, or a workload after its volume and its claim."""
    name = f"o{number}"
    mount = f"volumes: [{{name: a, persistentVolumeClaim: {{claimName: data-{name}-0}}}}]"
    storage = [volume(f"data-{name}-0"), manifest("PersistentVolumeClaim", f"data-{name}-0", f"spec: {{{CLAIM}}}")]
    address = chance.choice(("", f"clusterIP: 10.96.0.{number + 20}"))
    port = chance.choice(("", f"nodePort: {30001 + number}"))
    job = f"template: {{spec: {{restartPolicy: Never, {POD}}}}}"
    account = {"kubernetes.io/service-account.name": "default"}
    return chance.choice(
        (
            [
                manifest("ConfigMap", name, chance.choice(("", "immutable: true")))
                | {"data": {"a": chance.choice(TEXTS)}}
            ],
            [manifest("Secret", name, "data: {a: AP8=}")],
            [manifest("Secret", name, "type: kubernetes.io/service-account-token", annotations=account)],
            [manifest("Service", name, f"spec: {{type: NodePort, ports: [{{port: 80, {port}}}], {address}}}")],
            [manifest("Service", name, "spec: {clusterIP: None, selector: {a: b}}")],
            [manifest("ServiceAccount", name, "automountServiceAccountToken: false")],
            [manifest("Role", name, "rules: [{apiGroups: [''], resources: [pods], verbs: [get]}]")],
            [manifest("NetworkPolicy", name, "spec: {podSelector: {}, ingress: [{}]}")],
            [manifest("ResourceQuota", name, "spec: {hard: {pods: '100'}}")],
            [manifest("Pod", name, f"spec: {{{POD}, {chance.choice(('', 'nodeName: n1'))}}}")],
            [manifest("Job", name, f"spec: {{suspend: true, {job}}}")],
            [
                manifest(
                    "CronJob", name, f"spec: {{suspend: true, schedule: '@daily', jobTemplate: {{spec: {{{job}}}}}}}"
                )
            ],
            [
                manifest("Till", name, f"status: {{sum: {number}}}")
                | {"spec": {"a": [0, False, {}, chance.choice(TEXTS)]}}
            ],
            [workload("Deployment", name, f"replicas: {chance.randrange(3)}")],
            [*storage, workload("Deployment", name, pod=mount)],
            [
                *storage,
                workload(
                    "StatefulSet", name, f"volumeClaimTemplates: [{{metadata: {{name: data}}, spec: {{{CLAIM}}}}}]"
                ),
            ],
        )
    )


async def populate(plane, chance):
    """Return the manifests in the namespace, and the names of their owners."""
    await plane.node("n1")
    for each in (manifest("Namespace", "shop"), yaml.safe_load(TILLS)):
        await apply(plane.api, each)
    await asyncio.sleep(1)
    manifests, owners, stateless = [], {}, []
    for number in range(chance.randrange(10, 25)):
        objects = random_objects(chance, number)
        for each in objects:
            each["metadata"].setdefault("annotations", {})["note"] = chance.choice(TEXTS)
            stored = await apply(plane.api, each)
        manifests += [each for each in objects if each["kind"] != "PersistentVolume"]
        if stateless and chance.random() < 0.3:
            references = saved_objects.owner(chance.choice(stateless), controller=False)
            patch = {"metadata": {"ownerReferences": references}}
            await plane.api.resource(type(stored)).patch(stored, patch, type=MERGE_PATCH)
            owners[stored.metadata.name] = references[0]["name"]
        if len(objects) == 1:
            stateless.append(stored)
    await asyncio.sleep(SETTLE_S)
    assert await unequal(plane.api, manifests, owners) == set()
    return manifests, owners


async def unequal(api, manifests, owners):
    """Return the names of the objects that are not as they were."""
    names = set()
    for each in manifests:
        name = each["metadata"]["name"]
        try:
            client = api.resource(kinds.by_api(each["apiVersion"], each["kind"]))
            live = await client.get(name, namespace="shop")
            applied = await client.apply(copy.deepcopy(each), field_manager="steer", dry_run=True)
        except (errors.ApiError, kinds.UnknownKindError):
            names.add(name)
            continue
        has_owner = [it.name for it in live.metadata.owner_references] == ([owners[name]] if name in owners else [])
        lacks_data = each["kind"] == "PersistentVolumeClaim" and live.spec.volume_name != name
        if codec.encode(applied) != codec.encode(live) or not has_owner or lacks_data:
            names.add(name)
    return names


@contextmanager
def faults(api, chance):
    """Let some writes of a client be refused, lose their response, or be its last."""
    real = api.unary

    async def unary(method, request, **options):
        luck = 1 if options.get("idempotent") or "Review" in type(request).__name__ else chance.random()
        if luck < 0.04:
            raise errors.Forbidden("injected refusal")
        response = await real(method, request, **options)
        if luck < 0.08:
            raise errors.Unavailable("injected loss of the response")
        if luck < 0.09:
            raise Killed
        return response

    with mock.patch.object(api, "unary", unary):
        yield


async def check(api, chance, manifests, owners, run, lost=frozenset()):
    """Run twice with faults and once without. `lost` has the claims without data, which the run was told of."""
    with suppress(Killed):
        for _ in range(2):
            with faults(api, chance):
                named = {name.rpartition("/")[2] for name in await run()}
            await asyncio.sleep(SETTLE_S)
            assert await unequal(api, manifests, owners) <= named | lost
    named = {name.rpartition("/")[2] for name in await run()}
    await asyncio.sleep(SETTLE_S)
    assert await unequal(api, manifests, owners) == named | lost
    assert {each.metadata.name for each in await api.persistentvolumeclaims.list()}.isdisjoint(lost)
    return named


@pytest.mark.parametrize("seed", SEEDS)
def test_an_undo_gives_equal_objects_or_names_the_others(seed):
    async def main():
        chance = random.Random(seed)
        async with control_plane(seed=seed) as plane:
            manifests, owners = await populate(plane, chance)
            await plane.api.namespaces.delete("shop")
            await plane.api.namespaces.wait("shop", lambda found: found is None)
            api = await plane.connect("admin", "system:masters")
            assert (
                await check(
                    api,
                    chance,
                    manifests,
                    owners,
                    lambda: saved_objects.undo(api, "namespaces", "", "shop", only_deletions=True),
                )
                == set()
            )

    testing.run_virtual(main())


@pytest.mark.parametrize("seed", SEEDS)
def test_a_restore_gives_equal_objects_or_names_the_others(seed):
    async def main():
        chance = random.Random(-seed)
        async with control_plane(seed=seed) as plane:
            manifests, owners = await populate(plane, chance)
            saved = await saved_objects.save(plane.api, "shop")
        # No node has a disk here, so the data of all claims is lost; tests/faults/volumes restores data.
        lost = {each["metadata"]["name"] for each in manifests if each["kind"] == "PersistentVolumeClaim"}
        claims = tuple(Claim("shop", name, 1, ItemPhase.FAILED, target=name) for name in sorted(lost))
        async with control_plane(seed=seed + 1) as plane:
            await plane.node("n1")
            api = await plane.connect("admin", "system:masters")

            async def run():
                return saved_objects.failures(await saved_objects.restore(api, saved, claims))

            await check(api, chance, manifests, owners, run, lost)
            for each in manifests:
                if each["metadata"]["name"] in lost:
                    await apply(api, each)
            assert await run() == {}
            await asyncio.sleep(SETTLE_S)
            assert await unequal(api, manifests, owners) == lost

    testing.run_virtual(main())
