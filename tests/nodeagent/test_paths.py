"""The kubelet's directories, as stock manifests of plugins name them."""

from pathlib import Path

import cri
import pytest
from steersman.manifests.files import parse

from nodeagent.paths import NodePaths
from nodeagent.volumes import host_paths
from nodeagent.volumes.manager import VolumeManager

DRIVER = """
apiVersion: v1
kind: Pod
metadata: {name: driver, uid: u}
spec:
  containers:
  - name: driver
    volumeMounts:
    - {name: pods, mountPath: /var/lib/kubelet/pods, mountPropagation: Bidirectional}
    - {name: registry, mountPath: /registration}
  volumes:
  - {name: pods, hostPath: {path: /var/lib/kubelet/pods/, type: Directory}}
  - {name: registry, hostPath: {path: /var/lib/kubelet/plugins_registry, type: Directory}}
"""


@pytest.mark.parametrize(
    ("given", "expected"),
    [
        ("/var/lib/kubelet", "/agent"),
        ("/var/lib/kubelet/plugins/nfs/csi.sock", "/agent/plugins/nfs/csi.sock"),
        ("/var/lib/kubelet/plugins/kubernetes.io/csi", "/agent/plugins/csi"),
        ("/var/lib/kubelet/device-plugins", "/agent/device-plugins"),
        *((path, path) for path in ("/var/lib/kubelet/data", "/var/lib/kubelets", "/var/lib/kubelet/pods/../../x")),
    ],
)
def test_only_the_directories_of_plugins_lead_to_the_agent(given, expected):
    assert NodePaths(Path("/agent")).from_kubelet(Path(given)) == Path(expected)


def test_a_driver_has_the_pods_directory_under_both_paths(tmp_path):
    pod, paths = parse(DRIVER, "test")[0].obj, NodePaths(tmp_path)
    volumes = {
        each.name: host_paths.prepare(each.name, each.volume_source.host_path, paths) for each in pod.spec.volumes
    }
    mounts = VolumeManager(paths).mounts_of(pod, pod.spec.containers[0], 0, volumes, {})
    assert [(each.container_path, each.host_path, each.propagation) for each in mounts[:-1]] == [
        ("/var/lib/kubelet/pods", str(paths.pods), cri.PROPAGATION_BIDIRECTIONAL),
        ("/registration", str(paths.plugin_registrations), cri.PROPAGATION_PRIVATE),
        (str(paths.pods), str(paths.pods), cri.PROPAGATION_BIDIRECTIONAL),
    ]
