"""CRI configuration of pod sandboxes."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from pathlib import Path

import cri
from steersman.core.v1.pod_pb2 import Pod
from steersman.core.v1.security_pb2 import AppArmorProfile, SeccompProfile, SELinuxOptions

from nodeagent.pod import resources
from nodeagent.pod.config import cri_labels
from nodeagent.pod.config.dns import ResolverConfig

HOSTNAME_MAX = 63
_PROTOCOLS = {"": cri.TCP, "TCP": cri.TCP, "UDP": cri.UDP, "SCTP": cri.SCTP}


@dataclass(frozen=True)
class SandboxInputs:
    """Inputs of a sandbox's configuration that depend on the node.

    Attributes:
        cgroup_parent: cgroup of the sandbox and its containers.
        log_directory: absolute path of the pod's log directory.
        resolver: contents of resolv.conf; None: the node's own.
        node_name: name of this node, the host name of pods with the node's network.
        cluster_domain: DNS domain of the cluster.
        seccomp_profiles: folder of the node's seccomp profiles.
    """

    cgroup_parent: str
    log_directory: str
    resolver: ResolverConfig | None
    node_name: str
    cluster_domain: str
    seccomp_profiles: Path


def host_names(pod: Pod, place: SandboxInputs) -> tuple[str, str]:
    """Return the pod's host name and its fully qualified name ("" without a subdomain)."""
    if pod.spec.host_network:
        return place.node_name, ""
    if pod.spec.HasField("hostname_override"):
        return pod.spec.hostname_override, ""
    short = (pod.spec.hostname or pod.metadata.name)[:HOSTNAME_MAX].rstrip("-.")
    if not pod.spec.subdomain:
        return short, ""
    domain = f"{pod.spec.subdomain}.{pod.metadata.namespace}.svc.{place.cluster_domain}"
    return short, f"{short}.{domain}"


def build_sandbox_config(pod: Pod, attempt: int, place: SandboxInputs) -> cri.PodSandboxConfig:
    """Return the CRI configuration of the pod's sandbox."""
    config = cri.PodSandboxConfig(
        metadata=cri.PodSandboxMetadata(
            name=pod.metadata.name, uid=pod.metadata.uid, namespace=pod.metadata.namespace, attempt=attempt
        ),
        log_directory=place.log_directory,
        labels=_labels(pod),
        annotations=dict(pod.metadata.annotations),
    )
    short, full = host_names(pod, place)
    if not pod.spec.host_network:
        config.hostname = full if full and pod.spec.set_hostname_as_fqdn else short
    if place.resolver is not None:
        config.dns_config.servers.extend(place.resolver.servers)
        config.dns_config.searches.extend(place.resolver.searches)
        config.dns_config.options.extend(place.resolver.options)
    if not pod.spec.host_network:
        config.port_mappings.extend(
            cri.PortMapping(
                protocol=_PROTOCOLS[port.protocol],
                container_port=port.container_port,
                host_port=port.host_port,
                host_ip=port.host_ip,
            )
            for container in (*pod.spec.init_containers, *pod.spec.containers)
            for port in container.ports
            if port.host_port
        )
    config.linux.cgroup_parent = place.cgroup_parent
    config.linux.sysctls.update({_dotted(each.name): each.value for each in pod.spec.security_context.sysctls})
    own, overhead = resources.sandbox_limits(pod)
    config.linux.resources.CopyFrom(linux_resources(own))
    if overhead is not None:
        config.linux.overhead.CopyFrom(linux_resources(overhead))
    security = config.linux.security_context
    security.namespace_options.CopyFrom(namespaces(pod))
    context = pod.spec.security_context
    if context.HasField("run_as_user"):
        security.run_as_user.value = context.run_as_user
    if context.HasField("run_as_group") and context.HasField("run_as_user"):
        security.run_as_group.value = context.run_as_group
    security.supplemental_groups.extend(context.supplemental_groups)
    if context.HasField("fs_group"):
        security.supplemental_groups.append(context.fs_group)
    if context.supplemental_groups_policy == "Strict":
        security.supplemental_groups_policy = cri.Strict
    security.privileged = any(
        each.security_context.privileged for each in (*pod.spec.init_containers, *pod.spec.containers)
    )
    # A profile of the node is made for the pod's programs, and may forbid calls that the sandbox's process needs.
    is_confined = context.seccomp_profile.type not in ("", "Unconfined")
    security.seccomp.profile_type = (
        cri.SecurityProfile.RuntimeDefault if is_confined else cri.SecurityProfile.Unconfined
    )
    security.seccomp.SetInParent()
    if context.HasField("se_linux_options"):
        security.selinux_options.CopyFrom(selinux(context.se_linux_options))
    return config


def linux_resources(limits: resources.CgroupLimits) -> cri.LinuxContainerResources:
    """Return limits for the CRI."""
    return cri.LinuxContainerResources(
        cpu_shares=limits.cpu_shares,
        cpu_period=resources.CPU_PERIOD_US,
        cpu_quota=limits.cpu_quota_us,
        memory_limit_in_bytes=limits.memory_bytes,
    )


def _dotted(sysctl: str) -> str:
    """Return the name of a sysctl as runtimes know it: net/ipv4/conf/eth0.1/x is net.ipv4.conf.eth0/1.x."""
    return sysctl.translate(str.maketrans("./", "/.")) if "/" in sysctl.partition(".")[0] else sysctl


def _labels(pod: Pod) -> Mapping[str, str]:
    return {
        **pod.metadata.labels,
        cri_labels.POD_NAME: pod.metadata.name,
        cri_labels.POD_NAMESPACE: pod.metadata.namespace,
        cri_labels.POD_UID: pod.metadata.uid,
    }


def seccomp(profile: SeccompProfile | None, folder: Path) -> cri.SecurityProfile:
    """Return a seccomp profile for the CRI; the default is Unconfined, as in Kubernetes.

    Args:
        profile: the profile of the pod or container.
        folder: the folder with the profiles of the node.
    """
    if profile is None or profile.type in ("", "Unconfined"):
        return cri.SecurityProfile(profile_type=cri.SecurityProfile.Unconfined)
    if profile.type == "Localhost":
        path = str(folder / profile.localhost_profile)
        return cri.SecurityProfile(profile_type=cri.SecurityProfile.Localhost, localhost_ref=path)
    return cri.SecurityProfile(profile_type=cri.SecurityProfile.RuntimeDefault)


def app_armor(profile: AppArmorProfile) -> cri.SecurityProfile:
    """Return an AppArmor profile for the CRI."""
    if profile.type == "Localhost":
        return cri.SecurityProfile(profile_type=cri.SecurityProfile.Localhost, localhost_ref=profile.localhost_profile)
    if profile.type == "Unconfined":
        return cri.SecurityProfile(profile_type=cri.SecurityProfile.Unconfined)
    return cri.SecurityProfile(profile_type=cri.SecurityProfile.RuntimeDefault)


def selinux(options: SELinuxOptions) -> cri.SELinuxOption:
    """Return an SELinux label for the CRI."""
    return cri.SELinuxOption(user=options.user, role=options.role, type=options.type, level=options.level)


def namespaces(pod: Pod) -> cri.NamespaceOption:
    """Return the network, PID and IPC namespace modes of the pod's containers."""
    if pod.spec.host_pid:
        pid = cri.NODE
    elif pod.spec.share_process_namespace:
        pid = cri.POD
    else:
        pid = cri.CONTAINER
    return cri.NamespaceOption(
        network=cri.NODE if pod.spec.host_network else cri.POD,
        pid=pid,
        ipc=cri.NODE if pod.spec.host_ipc else cri.POD,
    )
