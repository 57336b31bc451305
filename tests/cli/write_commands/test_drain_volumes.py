"""Which volumes `steer drain --move-volumes` moves together, and where; and the advice of `steer why`."""

from __future__ import annotations

from datetime import UTC, datetime

from steer.drain.move_plan import choose, groups, obstacle, why_it_stays
from steer.why.facts import Facts
from steer.why.pod import diagnose_pod
from steersman.core.v1 import Node, PersistentVolume, Pod
from steersman.rules.volumes.local_volumes import DRIVER, TOPOLOGY
from steersman.rules.volumes.volume_moves import REQUEST, Move

GIB = 1 << 30


def volume(claim: str, node: str = "n1", driver: str = DRIVER) -> PersistentVolume:
    made = PersistentVolume(metadata={"name": f"pv-{claim}"}, status={"phase": "Bound"})
    made.spec.capacity["storage"] = "1Gi"
    made.spec.claim_ref.namespace, made.spec.claim_ref.name = "shop", claim
    made.spec.persistent_volume_source.csi.driver = driver
    term = made.spec.node_affinity.required.node_selector_terms.add()
    term.match_expressions.add(key=TOPOLOGY, operator="In", values=[node])
    return made


def pod(name: str, *claims: str, node: str = "n1") -> Pod:
    made = Pod(metadata={"name": name, "namespace": "shop", "uid": name}, spec={"node_name": node})
    for claim in claims:
        made.spec.volumes.add(name=claim).volume_source.persistent_volume_claim.claim_name = claim
    return made


def test_volumes_that_pods_share_go_together_and_stopped_pods_first() -> None:
    pods = [pod("one", "a", "b"), pod("two", "c", "d"), pod("both", "b", "c"), pod("waiting", "e", node=""), pod("x")]
    pods[-1].spec.volumes.add(name="tmp").volume_source.ephemeral.SetInParent()
    volumes = [*map(volume, ("a", "b", "c", "d", "e", "u", "v", "x-tmp")), volume("far", "n2"), volume("o", driver="o")]
    assert [str(each) for each in groups("n1", volumes, pods)] == [
        "shop/e",
        "shop/u, shop/v",
        "shop/a, shop/b, shop/c, shop/d",
    ]


def test_a_request_that_only_some_volumes_have_is_continued() -> None:
    first, second = volume("a"), volume("b")
    move = Move("m", "n1", "n2", ("pv-a", "pv-b"))
    first.metadata.annotations[REQUEST] = move.encode()
    [group] = groups("n1", [first, second], [])
    assert (group.move, len(group.volumes)) == (move, 2)


def test_volumes_stay_with_a_pod_that_stays_or_would_return() -> None:
    pods = [pod("web", "a"), pod("agent", "a")]
    [group] = groups("n1", [volume("a")], pods)
    assert why_it_stays(group, {"web"}, is_whole_node=True) == "pod shop/agent is not evicted"
    assert not why_it_stays(group, {"web", "agent"}, is_whole_node=True) and not obstacle(group, "n1")
    pods[0].spec.tolerations.add(operator="Exists")
    assert "tolerates the cordon" in obstacle(group, "n1")


def test_the_node_suits_the_pods_and_has_space_for_all_volumes() -> None:
    [group] = groups("n1", [volume("a"), volume("b")], [pod("db", "a", "b")])
    verdicts = {"n2": ["Insufficient cpu"], "n3": [], "n4": [], "n5": []}
    free = {"n2": 9 * GIB, "n3": GIB}
    assert choose(group, verdicts, free) == (
        "",
        [
            "n2: Insufficient cpu",
            "n3: 1Gi left for volumes, 2Gi needed",
            "n4: no local volumes",
            "n5: no local volumes",
        ],
    )
    assert choose(group, verdicts, free | {"n5": 2 * GIB}) == ("n5", [])


def test_why_names_the_flag_for_a_pod_whose_volume_is_on_a_cordoned_node() -> None:
    waiting = pod("db", "a", node="")
    waiting.status.phase = "Pending"
    node = Node(metadata={"name": "n1"}, spec={"unschedulable": True})
    node.status.conditions.add(type="Ready", status="True")
    facts = Facts(waiting, datetime.now(UTC), nodes=[node], volumes={"a": volume("a")})
    assert "steer drain n1 --ignore-daemonsets --move-volumes" in str(diagnose_pod(facts).as_data())
