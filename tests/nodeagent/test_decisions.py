"""Domain logic: back-offs, probes, resources, resolvers, contents of volumes."""

from __future__ import annotations

from decimal import Decimal
from pathlib import Path

import cri
import pytest
from hypothesis import given
from hypothesis import strategies as st
from steersman.core.v1 import ConfigMap, Pod, Secret

from nodeagent.cri.images import credentials, pull_policy
from nodeagent.node.cgroups import Cgroups, weight_of
from nodeagent.pod import admission, backoff, local_storage, probe_state, resources
from nodeagent.pod.backoff import CrashBackoff
from nodeagent.pod.config import container_config, dns, downward_api, env, sandbox_config, volume_files
from nodeagent.pod.config.downward_api import NodeFacts
from nodeagent.pod.config.errors import MissingKeyError, MissingObjectError, PodConfigError
from nodeagent.pod.config.volume_files import FileContent, VolumeSources
from nodeagent.pod.local_storage import DiskUse
from nodeagent.pod.probe_state import ContainerHealth, ProbeCounter, ProbeKind, ProbeTiming
from tests.nodeagent.objects import NOW, ago, later, pod

# Delays between restarts.


def test_delays_double_up_to_five_minutes() -> None:
    entry: CrashBackoff | None = None
    delays = []
    for _ in range(8):
        entry = backoff.next_backoff(entry, NOW, NOW)
        delays.append(entry.delay_s)
    assert delays == [10, 20, 40, 80, 160, 300, 300, 300]


def test_a_container_that_ran_for_ten_minutes_starts_over() -> None:
    entry = CrashBackoff(160, ago(601))
    assert entry.hold_until(NOW) == NOW
    assert backoff.next_backoff(entry, NOW, NOW).delay_s == 10
    assert CrashBackoff(160, ago(599)).hold_until(NOW) == later(160)


@given(st.lists(st.floats(0, 2000), max_size=30))
def test_a_delay_is_never_outside_of_its_bounds(runs: list[float]) -> None:
    entry: CrashBackoff | None = None
    now = NOW
    for seconds in runs:
        ended = now + (later(seconds) - NOW)
        now = entry.hold_until(ended) if entry is not None else ended
        assert now >= ended
        entry = backoff.next_backoff(entry, now, ended)
        assert backoff.BASE_S <= entry.delay_s <= backoff.LIMIT_S


# Probes.


def test_a_verdict_needs_its_run_of_answers() -> None:
    cadence = ProbeTiming(0, 10, 1, success_threshold=2, failure_threshold=3)
    tally = ProbeCounter(verdict=True)
    seen = []
    for answer in (False, False, True, False, False, False, True, True):
        tally = tally.after(answer, cadence)
        seen.append(tally.verdict)
    assert seen == [True, True, True, True, True, False, False, True]


def test_health_of_a_container_that_starts() -> None:
    plain = pod("{containers: [{name: a}]}").spec.containers[0]
    assert probe_state.initial(plain) == ContainerHealth(started=True, ready=True)
    probed = pod("{containers: [{name: a, startupProbe: {}, readinessProbe: {}}]}").spec.containers[0]
    health = probe_state.initial(probed)
    assert health == ContainerHealth(started=False, ready=False)
    health = health.with_verdict(ProbeKind.STARTUP, True)
    assert health.started
    assert health.with_verdict(ProbeKind.LIVENESS, False).failed is ProbeKind.LIVENESS


# Resources.

CLASSES = [
    ("{containers: [{name: a}]}", "BestEffort"),
    ("{containers: [{name: a, resources: {requests: {cpu: 100m}}}]}", "Burstable"),
    ("{containers: [{name: a, resources: {limits: {cpu: 1, memory: 1Gi}}}]}", "Guaranteed"),
    ("{containers: [{name: a, resources: {limits: {cpu: 1, memory: 1Gi}, requests: {cpu: 500m}}}]}", "Burstable"),
    ("{containers: [{name: a, resources: {limits: {cpu: 1, memory: 1Gi}}}, {name: b}]}", "Burstable"),
    ("{initContainers: [{name: i}], containers: [{name: a, resources: {limits: {cpu: 1, memory: 1Gi}}}]}", "Burstable"),
]


@pytest.mark.parametrize(("spec", "expected"), CLASSES)
def test_quality_of_service(spec: str, expected: str) -> None:
    assert resources.qos_class(pod(spec)) == expected


def test_limits_of_containers_and_pods() -> None:
    wanted = pod(
        "{initContainers: [{name: i, resources: {requests: {cpu: 3}}},"
        " {name: s, restartPolicy: Always, resources: {requests: {cpu: 500m}}}],"
        " containers: [{name: a, resources: {requests: {cpu: 250m}, limits: {cpu: 500m, memory: 64Mi}}},"
        " {name: b, resources: {limits: {cpu: 1, memory: 64Mi}}}]}"
    )
    first, second = (resources.container_limits(each) for each in wanted.spec.containers)
    assert first == resources.CgroupLimits(256, 50_000, 64 * 1024**2)
    assert second == resources.CgroupLimits(1024, 100_000, 64 * 1024**2)
    assert resources.pod_request(wanted, "cpu") == Decimal(3)
    # One container without a limit leaves the pod without one.
    assert resources.pod_limits(wanted).cpu_quota_us == 0


def test_oom_scores_of_containers() -> None:
    def score(spec: str) -> int:
        wanted = pod(spec)
        return resources.oom_score_adj(wanted, wanted.spec.containers[0], 4 * 1024**3)

    assert score("{containers: [{name: a}]}") == 1000
    assert score("{containers: [{name: a, resources: {requests: {memory: 1Gi}}}]}") == 750
    assert score("{containers: [{name: a, resources: {limits: {cpu: 1, memory: 1Gi}}}]}") == -997
    assert score("{containers: [{name: a, resources: {requests: {memory: 1}}}]}") == 999


def test_cgroups_of_both_versions(tmp_path: object) -> None:
    from pathlib import Path

    root = Path(str(tmp_path))
    for controller in ("cpu", "memory", "pids"):
        (root / "v1" / controller).mkdir(parents=True)
    old = Cgroups("/lab/n1", root / "v1", pod_pids_max=99)
    assert old.missing() == []
    assert Cgroups("/", root / "none").missing() == ["cpu", "memory"]
    parent = old.parent_of("u", resources.BURSTABLE)
    assert parent == "/lab/n1/kubepods/burstable/podu"
    old.create(parent, resources.CgroupLimits(512, 20_000, 1 << 20))
    assert (root / "v1/cpu" / parent[1:] / "cpu.cfs_quota_us").read_text() == "20000"
    assert (root / "v1/memory" / parent[1:] / "memory.limit_in_bytes").read_text() == str(1 << 20)
    assert (root / "v1/pids" / parent[1:] / "pids.max").read_text() == "99"
    old.lift_cpu_limit(parent)
    assert (root / "v1/cpu" / parent[1:] / "cpu.cfs_quota_us").read_text() == "-1"

    (root / "v2").mkdir()
    (root / "v2/cgroup.controllers").write_text("cpuset cpu")
    new = Cgroups("/", root / "v2")
    assert new.missing() == ["memory"]
    parent = new.parent_of("u", resources.GUARANTEED)
    assert parent == "/kubepods/podu"
    new.create(parent, resources.CgroupLimits(1024))
    assert (root / "v2" / parent[1:] / "cpu.max").read_text() == "max 100000"
    new.create(parent, resources.CgroupLimits(1024, 5000))
    new.lift_cpu_limit(parent)
    assert (root / "v2" / parent[1:] / "cpu.max").read_text() == "max 100000"
    assert (root / "v2" / parent[1:] / "cpu.weight").read_text() == "39"
    assert (root / "v2" / parent[1:] / "pids.max").read_text() == "max"
    assert (root / "v2/cgroup.subtree_control").read_text() == "+cpu +memory +pids"
    assert (weight_of(2), weight_of(262_144)) == (1, 10_000)


ROOM = {"cpu": Decimal(2), "memory": Decimal(4 * 1024**3), "pods": Decimal(3)}


def asking(cpu: str, port: int = 0) -> Pod:
    ports = f"ports: [{{containerPort: 80, hostPort: {port}}}]," if port else ""
    return pod(f"{{containers: [{{name: a, {ports} resources: {{requests: {{cpu: {cpu}}}}}}}]}}")


def test_a_pod_that_does_not_fit_is_refused() -> None:
    assert admission.refusal(asking("2"), [], ROOM) is None
    refused = admission.refusal(asking("1500m"), [asking("600m")], ROOM)
    assert refused is not None
    assert refused.reason == "OutOfcpu"
    assert refused.message.endswith("cpu, requested: 1.5, used: 0.6, capacity: 2")
    refused = admission.refusal(asking("0"), [asking("0")] * 3, ROOM)
    assert refused is not None
    assert refused.reason == "OutOfpods"
    refused = admission.refusal(asking("0", 80), [asking("0", 80)], ROOM)
    assert refused is not None
    assert refused.reason == "NodePorts"
    assert admission.refusal(asking("0", 80), [asking("0", 81)], ROOM) is None


# Names and addresses.

NODE_RESOLVER = dns.parse("# the node's\nnameserver 192.0.2.1\nsearch example.org .\noptions timeout:2\n")


def test_resolvers_by_policy() -> None:
    def of(spec: str) -> dns.ResolverConfig:
        return dns.resolver_of(pod(spec), NODE_RESOLVER, ["10.96.0.10"], "cluster.local")

    cluster = of("{containers: []}")
    assert cluster.servers == ["10.96.0.10"]
    assert cluster.searches == ["default.svc.cluster.local", "svc.cluster.local", "cluster.local", "example.org"]
    assert cluster.options == ["ndots:5"]
    assert of("{dnsPolicy: Default}") == dns.ResolverConfig(["192.0.2.1"], ["example.org"], ["timeout:2"])
    assert of("{hostNetwork: true}").servers == ["192.0.2.1"]
    assert of("{hostNetwork: true, dnsPolicy: ClusterFirstWithHostNet}").servers == ["10.96.0.10"]
    own = of(
        "{dnsPolicy: None, dnsConfig: {nameservers: [1.2.3.4], searches: [a.b], options: [{name: ndots, value: '1'},"
        " {name: edns0}]}}"
    )
    assert own == dns.ResolverConfig(["1.2.3.4"], ["a.b"], ["ndots:1", "edns0"])
    without = dns.resolver_of(pod("{containers: []}"), NODE_RESOLVER, [], "cluster.local")
    assert without.servers == ["192.0.2.1"]


def test_a_pod_in_the_network_of_its_node_has_the_hosts_of_the_node() -> None:
    aliases = "{hostNetwork: true, hostAliases: [{ip: 192.0.2.5, hostnames: [a, b]}]}"
    text = dns.node_hosts_file(pod(aliases), "127.0.0.1 localhost\n192.0.2.1 n1\n\n")
    assert text.splitlines()[1:] == [
        "127.0.0.1 localhost",
        "192.0.2.1 n1",
        "",
        "# Entries added by HostAliases.",
        "192.0.2.5\ta\tb",
    ]


def test_a_sandbox_s_configuration() -> None:
    place = sandbox_config.SandboxInputs("/kubepods/podu1", "/logs/p", None, "n1", "cluster.local", Path("/seccomp"))
    wanted = pod(
        "{hostname: h, subdomain: s, setHostnameAsFQDN: true, shareProcessNamespace: true,"
        " securityContext: {sysctls: [{name: net.ipv4.ip_forward, value: '1'}], fsGroup: 5},"
        " containers: [{name: a, ports: [{containerPort: 80, hostPort: 8080, protocol: UDP}, {containerPort: 81}]}]}",
        metadata=", labels: {app: x}",
    )
    found = sandbox_config.build_sandbox_config(wanted, 2, place)
    assert found.hostname == "h.s.default.svc.cluster.local"
    assert found.metadata == cri.PodSandboxMetadata(name="p", uid="u1", namespace="default", attempt=2)
    assert [(each.protocol, each.container_port, each.host_port) for each in found.port_mappings] == [(1, 80, 8080)]
    assert found.labels["io.kubernetes.pod.uid"] == "u1"
    assert found.labels["app"] == "x"
    assert found.linux.sysctls["net.ipv4.ip_forward"] == "1"
    assert found.linux.security_context.namespace_options.pid == cri.POD
    assert list(found.linux.security_context.supplemental_groups) == [5]


def test_a_container_s_configuration() -> None:
    wanted = pod(
        "{terminationGracePeriodSeconds: 9, containers: [{name: a, image: i, command: [run, $(X)],"
        " args: [$$(X)], securityContext: {privileged: true}}]}"
    )
    place = container_config.ContainerInputs(3, "sha256:1", {"X": "y"}, [], 1 << 30)
    found = container_config.build_container_config(wanted, wanted.spec.containers[0], place)
    assert (list(found.command), list(found.args)) == (["run", "y"], ["$(X)"])
    assert found.annotations["io.kubernetes.container.restartCount"] == "3"
    assert found.annotations["io.kubernetes.pod.terminationGracePeriod"] == "9"
    assert found.log_path == "a/3.log"
    assert found.linux.security_context.privileged
    assert not found.linux.security_context.masked_paths


def test_security_profiles_of_a_container_override_those_of_its_pod() -> None:
    wanted = pod(
        "{securityContext: {seccompProfile: {type: RuntimeDefault}, appArmorProfile: {type: Unconfined},"
        " seLinuxOptions: {type: pod_t}}, containers: [{name: a, securityContext: {"
        "appArmorProfile: {type: Localhost, localhostProfile: tight}}}]}"
    )
    place = container_config.ContainerInputs(0, "sha256:1", {}, [], 1 << 30)
    found = container_config.build_container_config(wanted, wanted.spec.containers[0], place).linux.security_context
    assert found.seccomp.profile_type == cri.SecurityProfile.RuntimeDefault
    assert (found.apparmor.profile_type, found.apparmor.localhost_ref) == (cri.SecurityProfile.Localhost, "tight")
    assert found.selinux_options.type == "pod_t"
    assert len(found.masked_paths) > 5


@pytest.mark.parametrize(("image_user", "shown"), [(0, (0, "")), (7, (7, "")), ("www", (0, "www"))])
def test_a_group_without_a_user_is_for_the_user_of_the_image(image_user: int | str, shown: tuple[int, str]) -> None:
    wanted = pod("{securityContext: {runAsGroup: 5}, containers: [{name: a}]}")
    place = container_config.ContainerInputs(0, "sha256:1", {}, [], 1 << 30, image_user=image_user)
    found = container_config.build_container_config(wanted, wanted.spec.containers[0], place).linux.security_context
    assert found.run_as_group.value == 5
    assert (found.run_as_user.value, found.run_as_username) == shown
    assert found.HasField("run_as_user") == isinstance(image_user, int)


def test_seccomp_profiles_are_in_a_folder_of_the_node() -> None:
    wanted = pod(
        "{containers: [{name: a, securityContext: {seccompProfile: {type: Localhost, localhostProfile: a/b}}}]}"
    )
    place = container_config.ContainerInputs(0, "sha256:1", {}, [], 1 << 30, seccomp_profiles=Path("/seccomp"))
    found = container_config.build_container_config(wanted, wanted.spec.containers[0], place).linux.security_context
    assert found.seccomp.localhost_ref == "/seccomp/a/b"


def test_proc_stays_masked_without_a_user_namespace() -> None:
    wanted = pod("{hostUsers: false, containers: [{name: a, securityContext: {procMount: Unmasked}}]}")
    place = container_config.ContainerInputs(0, "sha256:1", {}, [], 1 << 30)
    found = container_config.build_container_config(wanted, wanted.spec.containers[0], place).linux.security_context
    assert "/proc/sys" in found.readonly_paths and "/proc/kcore" in found.masked_paths


def test_run_as_non_root_rejects_root() -> None:
    strict = pod("{securityContext: {runAsNonRoot: true}, containers: [{name: a}]}")
    container = strict.spec.containers[0]
    container_config.check_user(strict, container, 1000, "")
    for uid, user in ((0, ""), (None, ""), (None, "www")):
        with pytest.raises(PodConfigError):
            container_config.check_user(strict, container, uid, user)
    container.security_context.run_as_user = 0
    with pytest.raises(PodConfigError, match="runAsUser"):
        container_config.check_user(strict, container, 1000, "")


# Environment and files.


def test_expansion() -> None:
    values = {"A": "1", "B": "$(A)"}
    table = {"$(A)": "1", "$(B)": "$(A)", "$(C)": "$(C)", "$$(A)": "$(A)", "$A $": "$A $", "$$$(A)": "$1", "$(": "$("}
    assert {text: env.expand(text, values) for text in table} == table


def test_a_path_needs_the_values_of_its_variables() -> None:
    assert env.expand_path("$(A)/$$(B)", {"A": "1"}) == "1/$(B)"
    for values in ({}, {"A": ""}):
        with pytest.raises(PodConfigError, match="no value for A"):
            env.expand_path("$(A)", values)


@given(st.text())
@pytest.mark.slow
def test_text_without_dollars_stays(text: str) -> None:
    plain = text.replace("$", "")
    assert env.expand(plain, {"A": "1"}) == plain


def downward(wanted: Pod, path: str) -> str:
    return downward_api.pod_field(wanted, path, NodeFacts(("10.1.0.1", "fd00::1"), ("10.0.0.5",)))


def test_the_downward_api() -> None:
    wanted = pod("{nodeName: n1}", metadata=', labels: {b: "2", a: "1"}, annotations: {x: "two\\nlines"}')
    assert downward(wanted, "metadata.labels") == 'a="1"\nb="2"'
    assert downward(wanted, "metadata.annotations['x']") == "two\nlines"
    assert downward(wanted, "metadata.labels['none']") == ""
    assert downward(wanted, "status.hostIPs") == "10.1.0.1,fd00::1"
    with pytest.raises(PodConfigError):
        downward(wanted, "spec.containers")


def sources(config_map: ConfigMap | None = None, secret: Secret | None = None) -> VolumeSources:
    return VolumeSources(lambda _: config_map, lambda _: secret, lambda *_: None, lambda _: None, list, NodeFacts())


SETTINGS = ConfigMap(data={"a": "1", "b": "2"}, binary_data={"c": b"\x00"})


def files(volume: str, given: VolumeSources) -> dict[str, FileContent]:
    wanted = pod(f"{{volumes: [{{name: v, {volume}}}]}}", metadata=", labels: {k: w}")
    return volume_files.files_of(wanted, wanted.spec.volumes[0], given)


def test_files_of_a_config_map() -> None:
    assert files("configMap: {name: c}", sources(SETTINGS)) == {
        "a": FileContent(b"1", 0o644),
        "b": FileContent(b"2", 0o644),
        "c": FileContent(b"\x00", 0o644),
    }
    chosen = "configMap: {name: c, defaultMode: 256, items: [{key: a, path: deep/a}, {key: b, path: b, mode: 511}]}"
    assert files(chosen, sources(SETTINGS)) == {"deep/a": FileContent(b"1", 0o400), "b": FileContent(b"2", 0o777)}


def test_missing_objects_are_errors_unless_optional() -> None:
    with pytest.raises(MissingObjectError):
        files("configMap: {name: c}", sources())
    assert files("configMap: {name: c, optional: true}", sources()) == {}
    with pytest.raises(MissingKeyError):
        files("configMap: {name: c, items: [{key: z, path: z}]}", sources(SETTINGS))
    with pytest.raises(MissingObjectError):
        files("secret: {secretName: s}", sources())


@pytest.mark.parametrize("path", ["../x", "/x", "a/../../x", "..x"])
def test_paths_must_stay_inside(path: str) -> None:
    with pytest.raises(PodConfigError):
        files(f"configMap: {{name: c, items: [{{key: a, path: {path}}}]}}", sources(SETTINGS))


def test_a_projection_of_several_sources() -> None:
    projected = (
        "projected: {sources: [{configMap: {name: c, items: [{key: a, path: a}]}}, {secret: {name: s}},"
        " {downwardAPI: {items: [{path: labels, fieldRef: {fieldPath: metadata.labels}}]}}]}"
    )
    assert files(projected, sources(SETTINGS, Secret(data={"k": b"v"}))) == {
        "a": FileContent(b"1", 0o644),
        "k": FileContent(b"v", 0o644),
        "labels": FileContent(b'k="w"', 0o644),
    }


def test_references_of_a_pod_to_config_maps_and_secrets() -> None:
    wanted = pod(
        "{imagePullSecrets: [{name: pull}], volumes: [{name: v, projected: {sources: [{secret: {name: s1}}]}}],"
        " containers: [{name: a, envFrom: [{configMapRef: {name: c1}}],"
        " env: [{name: X, valueFrom: {secretKeyRef: {name: s2, key: k}}}]}]}"
    )
    debug = wanted.spec.ephemeral_containers.add().ephemeral_container_common
    debug.env_from.add().config_map_ref.local_object_reference.name = "c2"
    assert volume_files.referenced(wanted) == (frozenset({"c1", "c2"}), frozenset({"pull", "s1", "s2"}))


# Images.

POLICIES = [
    ("busybox", "", "Always"),
    ("busybox:latest", "", "Always"),
    ("busybox:1", "", "IfNotPresent"),
    ("host:5000/busybox", "", "Always"),
    ("busybox@sha256:ab", "", "IfNotPresent"),
    ("busybox", "Never", "Never"),
]


@pytest.mark.parametrize(("image", "given_policy", "expected"), POLICIES)
def test_pull_policy(image: str, given_policy: str, expected: str) -> None:
    assert pull_policy(image, given_policy) == expected


def test_credentials_of_a_registry() -> None:
    import json

    document = {"auths": {"https://r.example:5000/v1/": {"auth": "dTpw"}, "r.example:5000/deep": {"username": "d"}}}
    secret = Secret(data={".dockerconfigjson": json.dumps(document).encode(), "other": b"x"})
    broken = Secret(data={".dockerconfigjson": b"{"})
    found = credentials("r.example:5000/deep/image:1", [secret, broken])
    assert [(each.username, each.password) for each in found] == [("d", ""), ("u", "p")]
    assert credentials("elsewhere.example/image", [secret]) == []
    wild = Secret(data={".dockercfg": json.dumps({"*.r.example": {"username": "w"}}).encode()})
    hosts = ("eu.r.example", "r.example", "a.eu.r.example", "eu.r.example:5000", "eu.r.example.org")
    assert [len(credentials(f"{host}/image", [wild])) for host in hosts] == [1, 0, 0, 0, 0]


# Disk space.

GIB = 1024**3
STORAGE = (
    "{containers: [{name: a, resources: {limits: {ephemeral-storage: 2Gi}}},"
    " {name: b, resources: {limits: {ephemeral-storage: 1Gi}}}],"
    " volumes: [{name: v, emptyDir: {sizeLimit: 1Gi}}, {name: m, emptyDir: {medium: Memory, sizeLimit: 1Gi}}]}"
)
USES = [
    (DiskUse({"v": GIB}, {"a": GIB, "b": GIB}), ""),
    (DiskUse({"v": GIB + 1}), 'emptyDir volume "v"'),
    (DiskUse({"v": GIB}, {"a": GIB, "b": GIB}, 1), "pod exceeds"),
    (DiskUse({}, {"b": GIB + 1}), "container b"),
]


@pytest.mark.parametrize(("use", "words"), USES)
def test_a_pod_over_a_limit_of_disk_space_is_evicted(use: DiskUse, words: str) -> None:
    wanted = pod(STORAGE)
    assert local_storage.is_limited(wanted)
    assert local_storage.empty_dirs(wanted) == ["v"]
    verdict = local_storage.excess(wanted, use)
    assert (verdict.message if verdict is not None else "").startswith(words)
    assert bool(words) == (verdict is not None)


def test_pods_without_limits_and_critical_ones_are_not_measured() -> None:
    assert not local_storage.is_limited(pod("{containers: [{name: a}], volumes: [{name: v, emptyDir: {}}]}"))
    assert not local_storage.is_limited(pod(STORAGE[:-1] + ", priority: 2000000000}"))


def test_resources_of_a_pod_as_a_whole_count_on_its_node() -> None:
    wanted = pod(
        "{resources: {requests: {cpu: 2}, limits: {cpu: 3, memory: 1Gi}}, overhead: {cpu: 1},"
        " containers: [{name: a, resources: {requests: {cpu: 500m}}}, {name: b}]}"
    )
    assert resources.pod_request(wanted, "cpu") == Decimal(3)
    limits = resources.pod_limits(wanted)
    assert limits == resources.CgroupLimits(3 * 1024, 4 * resources.CPU_PERIOD_US, GIB)
    assert resources.qos_class(wanted) == "Burstable"
    same = "{resources: {limits: {cpu: 1, memory: 1Gi}}, containers: [{name: a}]}"
    assert resources.qos_class(pod(same)) == "Guaranteed"
