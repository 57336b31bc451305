"""Custom controllers: reconcilers, finalizers and leader election, on virtual time."""

from __future__ import annotations

import asyncio
import subprocess
import sys
from collections import Counter
from itertools import pairwise

import pytest
from steersman import errors, testing, until
from steersman._base.retry import Bucket
from steersman.client import Api
from steersman.controller import finalizers
from steersman.controller.controller import Result
from steersman.controller.informer import Key
from steersman.controller.leader_election import LeaderElection
from steersman.controller.manager import Manager
from steersman.core.v1 import ConfigMap, Namespace, Pod, Secret
from steersman.meta.v1 import OwnerReference
from steersman.rbac.v1 import ClusterRoleBinding
from steersman.rules.conditions import is_terminating
from steersman.testing import run_virtual
from structlog.testing import capture_logs


def source(name: str, **data: str) -> ConfigMap:
    return ConfigMap(metadata={"name": name, "namespace": "default", "labels": {"kind": "source"}}, data=data)


def copies(runtime: Manager) -> Counter[str]:
    """Add a reconciler that copies ConfigMaps to Secrets; return its calls by key."""
    calls: Counter[str] = Counter()
    sources = runtime.informer(ConfigMap, label_selector="kind=source")

    @runtime.reconciler(ConfigMap, owns=[Secret], label_selector="kind=source", name="copies")
    async def reconcile(key: Key) -> Result | None:
        calls[key.name] += 1
        found = sources.get(key)
        if found is None:
            return None
        copy = Secret(metadata={"name": key.name, "namespace": key.namespace})
        copy.metadata.owner_references.append(
            OwnerReference(api_version="v1", kind="ConfigMap", name=key.name, uid=found.metadata.uid, controller=True)
        )
        for name, value in found.data.items():
            copy.data[name] = value.encode()
        await runtime.api.secrets.apply(copy, field_manager="copies", force=True)
        return None

    return calls


def holds(**data: str) -> until.Until:
    wanted = {name: value.encode() for name, value in data.items()}
    return until.Until(f"with {data}", lambda secret: secret is not None and dict(secret.data) == wanted)


def test_changes_of_an_object_and_its_dependents_trigger_a_reconcile() -> None:
    async def main() -> None:
        async with testing.control_plane("controllers") as plane:
            api = plane.api
            await api.configmaps.create(source("before", a="1"))
            await api.configmaps.create(ConfigMap(metadata={"name": "other", "namespace": "default"}))
            runtime = Manager(api, "copies")
            calls = copies(runtime)
            async with runtime:
                await api.secrets.wait("before", holds(a="1"), timeout_s=10)
                await api.configmaps.create(source("after", b="2"))
                await api.secrets.wait("after", holds(b="2"), timeout_s=10)
                # Deleted and changed dependents are restored.
                await api.secrets.delete("after")
                await api.secrets.wait("after", holds(b="2"), timeout_s=10)
                await api.secrets.modify("after", lambda found: found.data.update(b=b"broken"))
                await api.secrets.wait("after", holds(b="2"), timeout_s=10)
                # After the owner is deleted, the garbage collector deletes the dependent.
                await api.configmaps.delete("after")
                await api.secrets.wait("after", until.deleted(), timeout_s=60)
            assert "other" not in calls
            seen = calls.total()
            await api.configmaps.create(source("unseen"))
            await asyncio.sleep(60)
            assert calls.total() == seen, "a runtime that was stopped still works"

    run_virtual(main())


def test_a_failing_reconcile_is_tried_again_ever_later() -> None:
    async def main() -> None:
        async with testing.control_plane("apiserver") as plane:
            runtime = Manager(plane.api, "failing")
            tried: list[float] = []

            @runtime.reconciler(ConfigMap, label_selector="kind=source")
            async def reconcile(key: Key) -> None:
                tried.append(plane.clock.monotonic())
                if len(tried) < 8:
                    raise ValueError("not yet")

            async with runtime:
                await plane.api.configmaps.create(source("it"))
                await asyncio.sleep(3600)
            assert len(tried) == 8
            pauses = [later - earlier for earlier, later in pairwise(tried)]
            assert pauses == sorted(pauses)

    run_virtual(main())


def test_creations_in_a_terminating_namespace_are_not_retried() -> None:
    async def main() -> None:
        async with testing.control_plane("apiserver") as plane:
            runtime = Manager(plane.api, "copies")
            calls = copies(runtime)
            async with runtime:
                await plane.api.namespaces.create(Namespace(metadata={"name": "brief"}))
                late = source("late")
                late.metadata.namespace = "brief"
                await plane.api.configmaps.create(late)
                await plane.api.secrets.wait("late", until.exists(), namespace="brief", timeout_s=10)
                # No controller empties the namespace here.
                await plane.api.namespaces.delete("brief")
                before = calls["late"]
                await plane.api.secrets.delete("late", namespace="brief")
                await asyncio.sleep(3600)
                assert calls["late"] == before + 1

    run_virtual(main())


def test_a_standby_takes_over_from_the_leader() -> None:
    async def main() -> None:
        async with testing.control_plane("apiserver") as plane:
            terms = LeaderElection("kube-system", lease_duration_s=15, renew_deadline_s=10, retry_period_s=2)
            first, second = (Manager(plane.api, "copies", leader_election=terms) for _ in range(2))
            by_first, by_second = copies(first), copies(second)
            await first.start()
            await asyncio.sleep(10)
            await second.start()
            await plane.api.configmaps.create(source("one"))
            await plane.api.secrets.wait("one", until.exists(), timeout_s=10)
            await asyncio.sleep(600)
            assert first.leads()
            assert by_second.total() == 0, "two worked at once"
            stopped_at = plane.clock.monotonic()
            await first.stop()
            await plane.api.configmaps.create(source("two"))
            await plane.api.secrets.wait("two", until.exists(), timeout_s=60)
            # The Lease was given back: there was no need to wait until it ran out.
            assert plane.clock.monotonic() - stopped_at < terms.lease_duration_s
            assert "two" not in by_first
            lease = await plane.api.leases.get("copies", namespace="kube-system")
            assert lease.spec.holder_identity
            await second.stop()

    run_virtual(main())


def test_a_leader_that_cannot_renew_steps_down_before_another_takes_over() -> None:
    async def main() -> None:
        async with testing.control_plane("apiserver") as plane:
            terms = LeaderElection("kube-system", lease_duration_s=15, renew_deadline_s=10, retry_period_s=2)
            doubtful: Api = await plane.connect("system:kube-controller-manager")
            first = Manager(doubtful, "copies", leader_election=terms)
            second = Manager(plane.api, "copies", leader_election=terms)
            for runtime in (first, second):
                copies(runtime)
                await runtime.start()
                await asyncio.sleep(5)
            assert (first.leads(), second.leads()) == (True, False)
            await doubtful.close()
            while not second.leads():
                both = first.leads() and second.leads()
                await asyncio.sleep(0.5)
                assert not both
            assert not first.leads()
            for runtime in (first, second):
                await runtime.stop()

    run_virtual(main())


@pytest.mark.parametrize(
    "wrong", [{"lease_duration_s": 5}, {"renew_deadline_s": 15}, {"retry_period_s": 10}, {"retry_period_s": 0}]
)
def test_terms_with_which_two_could_lead_are_refused(wrong: dict[str, float]) -> None:
    with pytest.raises(ValueError, match="renew_deadline_s < lease_duration_s"):
        LeaderElection("default", **wrong)


def test_a_finalizer_delays_the_deletion_of_an_object() -> None:
    async def main() -> None:
        async with testing.control_plane("apiserver") as plane:
            clients = plane.api.configmaps
            made = await clients.create(source("kept"))
            kept = await finalizers.add(clients, made, "example.org/cleanup")
            again = await finalizers.add(clients, kept, "example.org/cleanup")
            assert list(again.metadata.finalizers) == ["example.org/cleanup"]
            await clients.delete("kept")
            going = await clients.get("kept")
            assert is_terminating(going)
            with pytest.raises(errors.Conflict, match="being deleted"):
                await finalizers.add(clients, going, "example.org/late")
            await finalizers.remove(clients, going, "example.org/cleanup")
            await clients.wait("kept", until.deleted(), timeout_s=10)
            await finalizers.remove(clients, going, "example.org/cleanup")
            # A new object with the same name keeps its finalizer.
            other = source("kept")
            other.metadata.finalizers.append("example.org/cleanup")
            await clients.create(other)
            await finalizers.remove(clients, going, "example.org/cleanup")
            with pytest.raises(errors.Conflict, match="another one"):
                await finalizers.add(clients, going, "example.org/x")
            assert finalizers.has(await clients.get("kept"), "example.org/cleanup")

    run_virtual(main())


def test_the_end_of_a_background_task_ends_the_manager() -> None:
    async def main() -> None:
        async with testing.control_plane("apiserver") as plane:
            runtime = Manager(plane.api, "short")

            async def short() -> None:
                await asyncio.sleep(5)
                raise ValueError("over")

            runtime.background(short)
            async with runtime:
                with pytest.raises(RuntimeError, match="short has ended") as caught:
                    await runtime.ended()
                assert isinstance(caught.value.__cause__, ValueError)

    run_virtual(main())


def test_an_exception_in_an_event_handler_fails_the_start() -> None:
    async def main() -> None:
        async with testing.control_plane("apiserver") as plane:
            runtime = Manager(plane.api, "wrong")

            def wrong(_old: ConfigMap | None, _new: ConfigMap | None) -> None:
                raise KeyError("a bug")

            runtime.informer(ConfigMap).on_change(wrong)
            await plane.api.configmaps.create(source("one"))
            with pytest.raises(RuntimeError, match="informer of configmaps has ended") as caught:
                async with asyncio.timeout(60):
                    await runtime.start()
            assert isinstance(caught.value.__cause__, KeyError)
            await runtime.stop()

    with capture_logs() as said:
        run_virtual(main())
    told = [entry for entry in said if entry["event"] == "informer of configmaps has ended"]
    assert [repr(entry["exc_info"]) for entry in told] == ["KeyError('a bug')"]


def test_a_kind_that_may_not_be_read_is_named_and_tried_again() -> None:
    async def main() -> None:
        async with testing.control_plane("apiserver") as plane:
            nobody = await plane.connect("nobody")
            runtime = Manager(nobody, "curious")
            secrets = runtime.informer(Secret)
            with pytest.raises(errors.Forbidden):
                await nobody.secrets.list()
            with pytest.raises(TimeoutError):
                async with asyncio.timeout(60), runtime:
                    pass
            assert not {"informer of secrets", "recorder"} & {task.get_name() for task in asyncio.all_tasks()}
            starting = asyncio.create_task(runtime.start())
            await asyncio.sleep(60)
            allowed = ClusterRoleBinding(metadata={"name": "curious"})
            allowed.role_ref.api_group, allowed.role_ref.kind = "rbac.authorization.k8s.io", "ClusterRole"
            allowed.role_ref.name = "cluster-admin"
            allowed.subjects.add(kind="User", name="nobody", api_group="rbac.authorization.k8s.io")
            await plane.api.clusterrolebindings.create(allowed)
            async with asyncio.timeout(60):
                await starting
            assert len(secrets) == 0
            await runtime.stop()

    with capture_logs() as said:
        run_virtual(main())
    assert {(e["kind"], e["code"]) for e in said if e["event"] == "watch failed, retrying"} == {
        ("Secret", "PERMISSION_DENIED")
    }


def test_recorded_events_are_sent_before_the_shutdown() -> None:
    async def main() -> None:
        async with testing.control_plane("apiserver") as plane:
            made = await plane.api.configmaps.create(source("one"))
            runtime = Manager(plane.api, "talker")
            await runtime.start()
            for number in range(3):
                runtime.recorder.event(made, "Normal", "Said", f"number {number}")
            # The recorder has taken them up, and not sent them.
            await asyncio.sleep(0)
            await runtime.stop()
            said = {event.message for event in await plane.api.events.list(namespace="default")}
            assert said == {"number 0", "number 1", "number 2"}

    run_virtual(main())


def test_equal_informers_are_shared() -> None:
    async def main() -> None:
        async with testing.control_plane("apiserver") as plane:
            runtime = Manager(plane.api, "sharing")
            assert runtime.informer(Pod) is runtime.informer(Pod)
            assert runtime.informer(Pod) is not runtime.informer(Pod, label_selector="a=b")

    run_virtual(main())


def test_a_token_bucket_allows_a_burst_and_then_its_rate() -> None:
    bucket = Bucket(per_s=10, burst=5)
    waits = [round(bucket.take(100.0), 3) for _ in range(8)]
    assert waits == [0, 0, 0, 0, 0, 0.1, 0.2, 0.3]
    assert bucket.take(200.0) == 0


def test_an_election_names_the_namespace_of_its_lease() -> None:
    """Replicas inside and outside of a cluster have different default namespaces, so both would become leader."""

    with pytest.raises(TypeError, match="lease_namespace"):
        LeaderElection()  # type: ignore[call-arg]
    with pytest.raises(ValueError, match="needs the namespace of its Lease"):
        LeaderElection("")
    program = [sys.executable, "-m", "examples.website.controller", "--leader-elect"]
    done = subprocess.run(program, capture_output=True, text=True, timeout=60, check=False)
    assert done.returncode == 2
    assert "--leader-elect-namespace NAMESPACE" in done.stderr
