"""Today's apiserver and controllers on the store of each release."""

import asyncio
import base64

import steersman
from steersman import errors, kinds, testing
from steersman.custom_resources import discovery
from steersman.messages import codec
from steersman.rules.defaults import pod as pod_defaults

from tests.support.stored_objects import control_plane_on, each_release, sample_of, storage_of
from tools.releases import releases

WORKLOADS = ("Deployment", "StatefulSet", "DaemonSet")
# Less than the grace period of the sample's node, which sends no heartbeats.
SETTLE_S = 3


def stored_objects(sample):
    """Return the objects as the release stored them, by kind, namespace and name."""
    found = {}
    for kind in kinds.built_in():
        for key, value in sample["store"].items():
            if key.startswith(f"/registry/{kind.qualified_plural}/"):
                obj = kind.message.FromString(base64.b64decode(value))
                found[kind.kind, obj.metadata.namespace, obj.metadata.name] = obj
    return found


async def served_objects(api):
    return {
        (kind.kind, obj.metadata.namespace, obj.metadata.name): obj
        for kind in kinds.built_in()
        if kind.api_version != "events.k8s.io/v1"
        for obj in await api.resource(kind.message).list()
    }


def history(objects):
    """Return the pods, Jobs and revisions of each workload that has some, and each pod without an owner."""
    found = {}
    for (kind, _, name), obj in objects.items():
        if kind in ("Pod", "Job", "ReplicaSet", "ControllerRevision"):
            number = getattr(obj, "revision", obj.metadata.annotations.get("deployment.kubernetes.io/revision"))
            for owner in obj.metadata.owner_references or ([obj.metadata] if kind == "Pod" else []):
                state = (kind, name, obj.metadata.uid, number, obj.metadata.HasField("deletion_timestamp"))
                found.setdefault((owner.name, owner.uid), set()).add(state)
    return found


async def assert_nothing_rolled_out(api, before, *, same_generations=True):
    await asyncio.sleep(SETTLE_S)
    now = await served_objects(api)
    # 33aeb18 had controllers for Deployments alone, so its other workloads only begin now.
    old, new = history(before), history(now)
    assert {owner: new.get(owner) for owner in old} == old
    if same_generations:
        # The controller of 33aeb18 gave ports to EndpointSlices without endpoints.
        kept = [key for key in before.keys() & now.keys() if key[0] != "EndpointSlice"]
        changed = [key for key in kept if before[key].metadata.generation != now[key].metadata.generation]
        assert not changed


async def label_everything(api, objects):
    refused = {}
    for (kind, namespace, name), obj in objects.items():
        try:
            await api.resource(type(obj)).patch(name, {"metadata": {"labels": {"new": "yes"}}}, namespace=namespace)
        except errors.NotFound:
            continue
        except errors.ApiError as error:
            refused[kind, name] = error.message
    assert not refused


@each_release
def test_an_upgrade_and_later_writes_delete_no_pod_and_make_no_revision(release):
    sample = sample_of(release)
    before = stored_objects(sample)
    assert sum(kind == "ReplicaSet" for kind, _, _ in before) >= 4

    async def upgrade():
        async with control_plane_on(await storage_of(sample), sample) as plane:
            api = plane.api
            await assert_nothing_rolled_out(api, before)
            await label_everything(api, await served_objects(api))
            await assert_nothing_rolled_out(api, before)
            manifests = [codec.decode_object(each) for each in sample["manifests"]]
            for obj in manifests:
                await api.resource(type(obj)).apply(obj, field_manager="sample")
            await assert_nothing_rolled_out(api, before)
            # This removes the defaults that only the release wrote into templates.
            started = await served_objects(api)
            for obj in manifests:
                if kinds.of(obj).kind in WORKLOADS:
                    await api.resource(type(obj)).update(obj)
            await assert_nothing_rolled_out(api, started, same_generations=False)

    testing.run_virtual(upgrade())


@each_release
def test_every_stored_object_can_be_read_written_back_and_deleted(release):
    sample = sample_of(release)
    before = stored_objects(sample)

    async def write():
        async with control_plane_on(await storage_of(sample), sample, "apiserver") as plane:
            api = plane.api
            objects = await served_objects(api)
            assert objects.keys() >= before.keys()
            for kind in await discovery.load(api):
                [obj] = await api.resource(kind.message).list()
                objects[kind.kind, obj.metadata.namespace, obj.metadata.name] = obj
            changed = []
            for key, obj in objects.items():
                client = api.resource(type(obj))
                written = await client.update(obj)
                if written != obj:
                    changed.append(key)
                if kinds.of(obj).has_status:
                    await client.update_status(written)
            assert not changed
            await label_everything(api, objects)
            for (kind, namespace, name), obj in objects.items():
                if kind not in ("Namespace", "CustomResourceDefinition") and not name.startswith("system"):
                    client = api.resource(type(obj))
                    await client.patch(name, {"metadata": {"finalizers": None}}, namespace=namespace)
                    await client.delete(name, namespace=namespace)

    testing.run_virtual(write())


def test_a_default_of_a_later_release_makes_no_revision(monkeypatch):
    sample = sample_of(releases()[-1].name)
    fill_in = pod_defaults._container

    def fill_in_more(container):
        fill_in(container)
        container.working_dir = container.working_dir or "/"

    async def upgrade_twice():
        storage = await storage_of(sample)
        async with control_plane_on(storage, sample, "apiserver") as plane:
            # Now this build has written them.
            await label_everything(plane.api, await served_objects(plane.api))
            before = await served_objects(plane.api)
        monkeypatch.setattr(pod_defaults, "_container", fill_in_more)
        monkeypatch.setattr(steersman, "__version__", "9.0.0")
        async with control_plane_on(storage, sample) as plane:
            job = await plane.api.jobs.get("import", namespace="shop")
            assert job.spec.template.spec.containers[0].working_dir == "/"
            await plane.api.jobs.modify(job, lambda job: job.metadata.labels.update(newer="yes"))
            await plane.api.deployments.patch("plain", {"metadata": {"labels": {"newer": "yes"}}}, namespace="shop")
            await assert_nothing_rolled_out(plane.api, before)

    testing.run_virtual(upgrade_twice())
