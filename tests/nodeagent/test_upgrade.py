"""The hashes by which the node agent recognizes the pods that an earlier release started."""

from steersman.core.v1.container_pb2 import Container
from steersman.manifests import files
from steersman.rules.defaults import pod as defaults

from nodeagent.pod.config.cri_labels import container_hash
from nodeagent.sources.static_pod import static_pod
from tests.support.stored_objects import each_release, sample_of
from tools.releases import releases

STATIC_PODS = [found for release in releases() if (found := sample_of(release.name)["static_pod"])]


def pod_of(sample, text=None):
    [manifest] = files.parse(text or sample["manifest"], sample["path"])
    return static_pod(manifest.obj, "n1", sample["path"])


@each_release
def test_a_running_container_keeps_its_hash(release):
    container = Container(name="web", image="web:1", working_dir="/a-later-default")
    assert container_hash(container) == sample_of(release)["container_hash"]


def test_a_static_pod_keeps_its_uid():
    assert STATIC_PODS
    assert [pod_of(sample).metadata.uid for sample in STATIC_PODS] == [sample["uid"] for sample in STATIC_PODS]


def test_a_later_default_does_not_change_the_uid_of_a_static_pod_but_the_same_value_in_its_manifest_does(monkeypatch):
    fill_in = defaults._container

    def fill_in_more(container):
        fill_in(container)
        container.working_dir = container.working_dir or "/"

    monkeypatch.setattr(defaults, "_container", fill_in_more)
    sample = STATIC_PODS[-1]
    pod = pod_of(sample)
    assert (pod.spec.containers[0].working_dir, pod.metadata.uid) == ("/", sample["uid"])
    edited = sample["manifest"].replace("image: prepare", "image: prepare, workingDir: /")
    assert pod_of(sample, edited).metadata.uid != sample["uid"]
