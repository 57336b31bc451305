"""The mirror of a static pod, when its watch is faster than the response to a write."""

from __future__ import annotations

from steersman.clock import RealClock
from steersman.core.v1.pod_pb2 import Pod, PodStatus
from steersman.testing import control_plane

from nodeagent.workers.mirror_writer import MirrorWriter
from tests.support.eventually import eventually


async def test_a_late_response_does_not_hide_the_deletion_of_the_mirror(monkeypatch):
    async with control_plane() as plane:
        api = plane.api
        writer = MirrorWriter(api, RealClock(), lambda: None, print)
        spec = {"node_name": "n1", "containers": [{"name": "main", "image": "busybox"}]}
        writer.saw(Pod(metadata={"name": "alone", "namespace": "default", "uid": "1"}, spec=spec))
        update_status = type(api.pods).update_status
        written = []

        async def respond_after_deletion(pods, pod):
            response = await update_status(pods, pod)
            if not written:
                await pods.delete("alone", namespace="default", grace_period_s=0)
                writer.saw_mirror(None)
            written.append(response.metadata.uid)
            return response

        monkeypatch.setattr(type(api.pods), "update_status", respond_after_deletion)
        writer.publish(PodStatus(phase="Running", qos_class="BestEffort"))
        await eventually(lambda: len(set(written)) == 2)
        writer.close()
