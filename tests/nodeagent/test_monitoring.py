"""Parts of the pages for monitoring; tests/parity/test_kube_api_lab.py reads them from a node."""

from dataclasses import fields, replace

from nodeagent.monitoring import collectors
from nodeagent.usage.cadvisor import Measured
from nodeagent.usage.cgroup import CgroupUsage


def test_only_the_newer_of_two_pods_with_one_name_has_resource_metrics():
    idle = CgroupUsage(*(0 for _ in fields(CgroupUsage)))
    uses = [
        (Measured("/", pod="db-0", namespace="shop", started_at=number), replace(idle, working_set_bytes=number))
        for number in (2, 1)
    ]
    [memory] = [each for each in collectors.resources(uses) if each.name == "pod_memory_working_set_bytes"]
    assert [sample.value for sample in memory.samples] == [2]
