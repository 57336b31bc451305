"""The check against releases finds changes of metrics."""

import pytest
from prometheus_client import CollectorRegistry
from steersman.core.v1 import Pod

from controllers.kube_state.pods import of_pod
from netproxy.metrics import Metrics
from tests.docs.programs import REPOSITORY
from tools.compat import check, metrics

SOURCE = """
from prometheus_client import Counter, Gauge
from prometheus_client.core import GaugeMetricFamily

LABELS = ("node", "pod")
UNITS = {"bytes": "Size.", "inodes": "Files."}

def gauge(name):
    return GaugeMetricFamily(name, "Text.", labels=[*LABELS, "disk"])

class Metrics:
    def __init__(self):
        self.calls = Counter("calls", "Calls.", ["verb", "code"])
        self.used = [Gauge(f"used_{unit}", text) for unit, text in UNITS.items()]

    def collect(self):
        yield gauge("free_bytes")
"""


def read(tree, source):
    (tree / "service").mkdir(parents=True)
    (tree / "service" / "metrics.py").write_text(source)
    return metrics.read(tree)


@pytest.mark.parametrize(
    ("old", "new", "problems"),
    [
        ('"calls"', '"requests"', ["calls_total: removed"]),
        ('"verb", "code"', '"verb", "status"', ["calls_total: has no label code"]),
        ('Counter("calls"', 'Gauge("calls_total"', ["calls_total: was a counter, is a gauge"]),
        ('"inodes"', '"files"', ["used_inodes: removed"]),
        ('"node", "pod"', '"node",', ["free_bytes: has no label pod"]),
        ('"free_bytes"', '"available_bytes"', ["free_bytes: removed"]),
        ('"verb", "code"', '"code", "user", "verb"', []),
        ('"calls"', '"calls_total"', []),
    ],
)
def test_a_break_is_found_and_an_addition_is_none(tmp_path, old, new, problems):
    before, after = read(tmp_path / "old", SOURCE), read(tmp_path / "new", SOURCE.replace(old, new))
    assert list(check.problems({"r": before}, after, {})) == [f"release r: metric {each}" for each in problems]


def test_a_name_that_cannot_be_read_fails_the_check(tmp_path):
    with pytest.raises(SystemExit, match=r"service\.metrics, line 13"):
        read(tmp_path, SOURCE.replace('"calls"', "self.name"))


def test_the_source_gives_the_metrics_that_the_services_have():
    found = metrics.read(REPOSITORY)
    Metrics(registry := CollectorRegistry())
    for metric in registry.collect():
        [form] = found[f"metric {metric.name}{'_total' * (metric.type == 'counter')}"]
        assert form.split()[0] == metric.type
    status = {"container_statuses": [{"name": "main", "state": {"waiting": {"reason": "Pulling"}}}]}
    for sample in of_pod(Pod(status=status)):
        [form] = found[f"metric {sample.name}"]
        assert form.split()[1:] == sorted(sample.labels)
