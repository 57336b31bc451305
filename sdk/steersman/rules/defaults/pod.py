"""Defaults of pods and pod templates."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from contextlib import suppress
from itertools import chain
from typing import TYPE_CHECKING

from steersman import quantity
from steersman.meta.v1.values_pb2 import IntOrString
from steersman.rules.defaults import certificates, volume
from steersman.rules.defaults.image import pull_policy

if TYPE_CHECKING:
    from steersman.core.v1 import (
        LifecycleHandler,
        Pod,
        PodAffinityTerm,
        PodSpec,
        Probe,
        ProbeHandler,
        TopologySpreadConstraint,
        VolumeSource,
    )
    from steersman.messages.types import ContainerLike, Quantity


def pod(spec: PodSpec) -> None:
    """Fill in the spec of a pod: the defaults of templates, and those of pods only."""
    pod_spec(spec)
    if not spec.HasField("enable_service_links"):
        spec.enable_service_links = True
    if spec.termination_grace_period_seconds < 0:
        spec.termination_grace_period_seconds = 1
    if spec.host_network:
        for container in chain(spec.init_containers, spec.containers):
            for port in container.ports:
                port.host_port = port.host_port or port.container_port
    _requests_from_limits(spec)


def pod_spec(spec: PodSpec) -> None:
    """Fill in the spec of a pod or pod template."""
    spec.restart_policy = spec.restart_policy or "Always"
    spec.dns_policy = spec.dns_policy or "ClusterFirst"
    spec.scheduler_name = spec.scheduler_name or "default-scheduler"
    if not spec.HasField("termination_grace_period_seconds"):
        spec.termination_grace_period_seconds = 30
    spec.security_context.SetInParent()
    # `serviceAccount` is the deprecated alias of `serviceAccountName`.
    spec.service_account_name = spec.service_account_name or spec.service_account
    spec.service_account = spec.service_account_name
    for container in every_container(spec):
        _container(container)
    for each in spec.volumes:
        _volume(each.volume_source)
    for constraint in spec.topology_spread_constraints:
        if not constraint.HasField("node_affinity_policy"):
            constraint.node_affinity_policy = "Honor"
        if not constraint.HasField("node_taints_policy"):
            constraint.node_taints_policy = "Ignore"


def label_keys(obj: Pod) -> None:
    """Add the values of a new pod's labels in matchLabelKeys and mismatchLabelKeys to the selectors.

    Later changes of the labels do not affect the selectors.
    """
    spec = obj.spec
    if not spec.topology_spread_constraints and not spec.HasField("affinity"):
        return
    labels = obj.metadata.labels
    terms: list[TopologySpreadConstraint | PodAffinityTerm] = list(spec.topology_spread_constraints)
    for affinity in (spec.affinity.pod_affinity, spec.affinity.pod_anti_affinity) if spec.HasField("affinity") else ():
        terms += affinity.required_during_scheduling_ignored_during_execution
        preferred = affinity.preferred_during_scheduling_ignored_during_execution
        terms += [weighted.pod_affinity_term for weighted in preferred]
    for term in terms:
        if not term.HasField("label_selector"):
            continue
        for name, operator in (("match_label_keys", "In"), ("mismatch_label_keys", "NotIn")):
            for key in getattr(term, name, ()):
                if key in labels:
                    term.label_selector.match_expressions.add(key=key, operator=operator, values=[labels[key]])


def every_container(spec: PodSpec) -> Iterator[ContainerLike]:
    """Return all containers of a pod: init, regular and ephemeral ones."""
    ephemeral = (c.ephemeral_container_common for c in spec.ephemeral_containers)
    return chain(spec.init_containers, spec.containers, ephemeral)


def _container(container: ContainerLike) -> None:
    container.image_pull_policy = container.image_pull_policy or pull_policy(container.image)
    container.termination_message_path = container.termination_message_path or "/dev/termination-log"
    container.termination_message_policy = container.termination_message_policy or "File"
    if not container.resources.ByteSize():
        # `resources: {}` means the same as no resources, and must not start a rollout.
        container.ClearField("resources")
    else:
        _round_up(container.resources.requests)
        _round_up(container.resources.limits)
    for port in container.ports:
        port.protocol = port.protocol or "TCP"
    for variable in container.env:
        if variable.HasField("value_from") and variable.value_from.HasField("field_ref"):
            reference = variable.value_from.field_ref
            reference.api_version = reference.api_version or "v1"
    for name in ("liveness_probe", "readiness_probe", "startup_probe"):
        if container.HasField(name):
            _probe(getattr(container, name))
    if container.HasField("lifecycle"):
        for name in ("post_start", "pre_stop"):
            if container.lifecycle.HasField(name):
                _http(getattr(container.lifecycle, name))


def _round_up(amounts: Mapping[str, Quantity]) -> None:
    """Round canonical quantities up to thousandths."""
    for amount in amounts.values():
        if amount.value.endswith(("u", "n")):
            # Validation reports an invalid quantity.
            with suppress(quantity.QuantityError):
                amount.value = quantity.canonical(f"{quantity.milli(amount.value)}m")


def _probe(probe: Probe) -> None:
    probe.timeout_seconds = probe.timeout_seconds or 1
    probe.period_seconds = probe.period_seconds or 10
    probe.success_threshold = probe.success_threshold or 1
    probe.failure_threshold = probe.failure_threshold or 3
    _http(probe.handler)
    if probe.handler.HasField("grpc") and not probe.handler.grpc.HasField("service"):
        probe.handler.grpc.service = ""


def _http(handler: LifecycleHandler | ProbeHandler) -> None:
    if handler.HasField("http_get"):
        handler.http_get.path = handler.http_get.path or "/"
        handler.http_get.scheme = handler.http_get.scheme or "HTTP"


_MODE = 0o644


def _volume(source: VolumeSource) -> None:
    if not source.ListFields():
        source.empty_dir.SetInParent()
    for name in ("secret", "config_map", "downward_api", "projected"):
        if source.HasField(name):
            files = getattr(source, name)
            if not files.HasField("default_mode"):
                files.default_mode = _MODE
    volume.storage(source)
    if source.HasField("ephemeral") and source.ephemeral.HasField("volume_claim_template"):
        claim = source.ephemeral.volume_claim_template.spec
        claim.volume_mode = claim.volume_mode or "Filesystem"
    if source.HasField("image"):
        source.image.pull_policy = source.image.pull_policy or pull_policy(source.image.reference)
    items = list(source.downward_api.items) if source.HasField("downward_api") else []
    for projection in source.projected.sources if source.HasField("projected") else ():
        if projection.HasField("downward_api"):
            items += projection.downward_api.items
        if projection.HasField("service_account_token"):
            token = projection.service_account_token
            if not token.HasField("expiration_seconds"):
                token.expiration_seconds = 3600
        if projection.HasField("pod_certificate"):
            certificates.lifetime(projection.pod_certificate)
    for item in items:
        if item.HasField("field_ref"):
            item.field_ref.api_version = item.field_ref.api_version or "v1"


def _requests_from_limits(spec: PodSpec) -> None:
    """Set missing requests to the limits."""
    for container in chain(spec.init_containers, spec.containers):
        if not container.HasField("resources"):
            container.resources.SetInParent()
        for name, limit in container.resources.limits.items():
            if name not in container.resources.requests:
                container.resources.requests[name] = limit


def percentage(text: str) -> IntOrString:
    """Return a percentage such as "25%"."""
    return IntOrString(type=1, str_val=text)
