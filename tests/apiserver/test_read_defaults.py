"""Objects that another build stored."""

import base64
from contextlib import aclosing

import pytest
from steersman import errors, testing
from steersman.batch.v1 import Job
from steersman.core.v1 import Pod

from apiserver.registry.read_defaults import ReadDefaults
from apiserver.strategies.job import JobStrategy
from apiserver.watchcache.encoding import with_resource_version
from tests.support.stored_objects import control_plane_on, sample_of, storage_of

FIRST = sample_of("33aeb180")
KEY = "/registry/jobs.batch/shop/import"
STORED_JOB = base64.b64decode(FIRST["store"][KEY])


def has_current_defaults(job):
    spec = job.spec.template.spec
    return spec.service_account == "default" and not spec.containers[0].HasField("resources")


def test_every_read_has_the_current_defaults():
    assert not has_current_defaults(Job.FromString(STORED_JOB))

    async def read():
        storage = await storage_of(FIRST)
        async with control_plane_on(storage, FIRST, "apiserver") as plane:
            jobs = plane.api.jobs
            seen = [await jobs.get("import", namespace="shop"), *await jobs.list(namespace="shop")]
            seen += await jobs.list(namespace="shop", page=1)
            async with aclosing(jobs.watch(namespace="shop")) as events:
                async for event in events:
                    if event.object is not None:
                        seen.append(event.object)
                        if len(seen) == 5:
                            break
                        # An apiserver of the release writes it again.
                        await storage.update(KEY, STORED_JOB, revision=(await storage.get(KEY)).revision)
            assert [has_current_defaults(job) for job in seen] == [True] * 5

    testing.run_virtual(read())


def test_a_stored_violation_may_stay_but_no_other_may_be_added():
    async def write():
        async with control_plane_on(await storage_of(FIRST), FIRST, "apiserver") as plane:
            pods = plane.api.pods
            pod = await pods.patch("lenient", {"metadata": {"labels": {"a": "b"}}}, namespace="shop")
            with pytest.raises(errors.Invalid) as refused:
                await pods.patch("lenient", {"metadata": {"labels": {"a": "not valid"}}}, namespace="shop")
            assert "labels" in refused.value.message and "hostAliases" not in refused.value.message
            with pytest.raises(errors.Invalid, match="hostAliases"):
                await pods.create(Pod(metadata={"name": "copy", "namespace": "shop"}, spec=pod.spec))

    testing.run_virtual(write())


def test_only_objects_of_other_builds_are_decoded():
    ours, theirs = (ReadDefaults(Job, JobStrategy(), build) for build in ("0.2.1", "0.2.2"))
    # It lacks defaults, so decoding would change it.
    marked = ours.to_stored(STORED_JOB)
    assert ours.from_stored(marked) == STORED_JOB
    assert Job.FromString(theirs.from_stored(marked)) == Job.FromString(theirs.from_stored(STORED_JOB))
    assert has_current_defaults(Job.FromString(theirs.from_stored(marked)))


def test_a_release_that_knows_no_mark_serves_the_real_resource_version():
    marked = ReadDefaults(Job, JobStrategy(), "0.2.1").to_stored(STORED_JOB)
    assert Job.FromString(with_resource_version(marked, 7)) == Job.FromString(with_resource_version(STORED_JOB, 7))


@pytest.mark.parametrize("value", [b"", b"\x0a", b"\x0a\xff", b"\x0a\x7fshort", b"k8s:enc:aesgcm:v1:key1:x"])
def test_an_undecodable_value_stays_as_it_is(value):
    assert ReadDefaults(Job, JobStrategy(), "0.2.1").from_stored(value) == value
