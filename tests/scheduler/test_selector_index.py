"""Selectors are matched only against pods that they may select. test_against_reference.py checks the counts."""

from steersman.rules.selectors import of_map

from scheduler.columns.pods import Pods
from scheduler.model.affinity_terms import PodSelector
from scheduler.model.pod import PodReader
from tests.scheduler.objects import pod

WORKLOADS = 200


def test_a_workload_is_not_matched_against_other_workloads(monkeypatch):
    matched = []
    matches = PodSelector.matches
    monkeypatch.setattr(PodSelector, "matches", lambda *arguments: matched.append(1) or matches(*arguments))
    pods, reader = Pods(), PodReader()
    for number in range(WORKLOADS):
        namespace, labels = f"team-{number % 2}", {"part-of": "shop", "app": f"app-{number // 2}"}
        term = {"labelSelector": {"matchLabels": labels}, "topologyKey": "kubernetes.io/hostname"}
        apart = {"podAntiAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": [term]}}
        info = reader.read(pod(labels=labels, namespace=namespace, affinity=apart))
        count = pods.count(PodSelector(frozenset([namespace]), None, of_map(labels)))
        pods.add(info, 0)
        assert count.total == 1 and len(pods.terms_matching(info.template)) == 1
    assert len(matched) <= 6 * WORKLOADS
