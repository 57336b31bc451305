"""Rules of pods and pod templates."""

from __future__ import annotations

from collections.abc import Iterable
from typing import TYPE_CHECKING

from steersman.errors import FieldViolation
from steersman.rules.nodes.heartbeats import FAILOVER, is_fenced
from steersman.rules.pods.static_pods import MIRROR
from steersman.rules.validation import names
from steersman.rules.validation.meta import frozen, one_of
from steersman.rules.validation.names import violation
from steersman.rules.validation.networking.addresses import address
from steersman.rules.validation.pods import container, resources, scheduling, security
from steersman.rules.validation.pods.volumes import claim_names, volumes

if TYPE_CHECKING:
    from steersman.core.v1 import Pod, PodSpec, PodTemplateSpec, Toleration
    from steersman.meta.v1 import ObjectMeta

RESTART_POLICIES = ("Always", "OnFailure", "Never")
GRACE_SECONDS_MAX = 10 * 365 * 86400
SECONDS_MAX = 2**31 - 1
DNS_POLICIES = ("ClusterFirst", "ClusterFirstWithHostNet", "Default", "None")
# Limits of the resolvers in C libraries.
NAMESERVERS_MAX, SEARCHES_MAX, SEARCH_CHARACTERS_MAX = 3, 32, 2048
HOST_NAME_CHARACTERS_MAX = 64

DELETION_COST = "controller.kubernetes.io/pod-deletion-cost"


def validate(obj: Pod) -> list[FieldViolation]:
    """Return the violations in a Pod."""
    return of_object(obj) + of_spec(obj.spec)


def of_object(obj: Pod) -> list[FieldViolation]:
    """Return the violations of the rules that concern more than a pod's spec."""
    found = _annotations("metadata.annotations", obj.metadata)
    if obj.metadata.name:
        found += claim_names("spec.volumes", obj.spec.volumes, obj.metadata.name)
    return found


def of_spec(spec: PodSpec) -> list[FieldViolation]:
    """Return the violations in a pod's spec."""
    found = pod_spec("spec", spec)
    for group, members in (("containers", spec.containers), ("initContainers", spec.init_containers)):
        for index, each in enumerate(members):
            if each.image != each.image.strip():
                found += violation(f"spec.{group}[{index}].image", "has leading or trailing white space")
            if spec.host_network and group == "containers":
                for number, port in enumerate(each.ports):
                    if port.host_port != port.container_port:
                        here = f"spec.{group}[{index}].ports[{number}].hostPort"
                        found += violation(here, "must be the containerPort where hostNetwork is true")
    return found


def template(field: str, obj: PodTemplateSpec, *, claims: Iterable[str] = ()) -> list[FieldViolation]:
    """Return the violations in the pod template at `field`; `claims` as for `pod_spec`."""
    found = names.labels(f"{field}.metadata.labels", obj.metadata.labels)
    found += names.annotation_map(f"{field}.metadata.annotations", obj.metadata.annotations)
    found += _annotations(f"{field}.metadata.annotations", obj.metadata)
    if obj.spec.ephemeral_containers:
        found += violation(f"{field}.spec.ephemeralContainers", "not allowed in a template")
    return found + pod_spec(f"{field}.spec", obj.spec, claims=claims)


def created(obj: Pod) -> list[FieldViolation]:
    """Return the violations of rules that apply only to new pods."""
    found: list[FieldViolation] = []
    if obj.spec.ephemeral_containers:
        found += violation("spec.ephemeralContainers", "not allowed in a new pod: they are added to a running one")
    if obj.spec.node_name and obj.spec.scheduling_gates:
        found += violation("spec.nodeName", "not allowed while there are schedulingGates")
    if MIRROR in obj.metadata.annotations and not obj.spec.node_name:
        found += violation(f"metadata.annotations[{MIRROR}]", "only allowed for a pod with nodeName")
    return found


def _annotations(field: str, metadata: ObjectMeta) -> list[FieldViolation]:
    cost = metadata.annotations.get(DELETION_COST)
    if cost is None:
        return []
    digits = cost.removeprefix("-")
    if digits.isascii() and digits.isdecimal() and len(digits) <= 10 and -SECONDS_MAX <= int(cost) <= SECONDS_MAX:
        return []
    return violation(f"{field}[{DELETION_COST}]", f"{names.show(cost)} is not a whole number of 32 bits")


def pod_spec(field: str, spec: PodSpec, *, claims: Iterable[str] = ()) -> list[FieldViolation]:
    """Return the violations in the pod spec at `field`.

    Args:
        field: path of the spec.
        spec: the spec.
        claims: names of additional volumes, from volumeClaimTemplates.
    """
    found = one_of(f"{field}.restartPolicy", spec.restart_policy, RESTART_POLICIES)
    grace_s = spec.termination_grace_period_seconds
    if not 0 <= grace_s <= GRACE_SECONDS_MAX:
        found += violation(
            f"{field}.terminationGracePeriodSeconds", f"{grace_s} is not from 0 to {GRACE_SECONDS_MAX} (ten years)"
        )
    if spec.HasField("active_deadline_seconds") and not 1 <= spec.active_deadline_seconds <= SECONDS_MAX:
        why = f"{spec.active_deadline_seconds} is not from 1 to {SECONDS_MAX}"
        found += violation(f"{field}.activeDeadlineSeconds", why)
    found += _dns(field, spec)
    found += _names(field, spec)
    mountable = volumes(f"{field}.volumes", spec.volumes, found) | set(claims)
    found += container.containers(field, spec, mountable)
    found += scheduling.validate(field, spec)
    found += security.of_pod(field, spec)
    found += _resources(field, spec)
    gates: set[str] = set()
    for index, gate in enumerate(spec.scheduling_gates):
        here = f"{field}.schedulingGates[{index}].name"
        found += names.label_key(here, gate.name)
        if gate.name in gates:
            found += violation(here, f"{gate.name!r} is a duplicate")
        gates.add(gate.name)
    for index, readiness in enumerate(spec.readiness_gates):
        found += names.label_key(f"{field}.readinessGates[{index}].conditionType", readiness.condition_type)
    return found


def _names(field: str, spec: PodSpec) -> list[FieldViolation]:
    """Return the violations in the pod's host name and in its references to other objects."""
    found: list[FieldViolation] = []
    for each, shown in (("hostname", "hostname"), ("subdomain", "subdomain")):
        if getattr(spec, each):
            found += names.label_1123(f"{field}.{shown}", getattr(spec, each))
    for each, shown in (
        ("node_name", "nodeName"),
        ("service_account_name", "serviceAccountName"),
        ("priority_class_name", "priorityClassName"),
        ("runtime_class_name", "runtimeClassName"),
    ):
        if getattr(spec, each):
            found += names.subdomain(f"{field}.{shown}", getattr(spec, each))
    if spec.HasField("hostname_override"):
        here = f"{field}.hostnameOverride"
        found += names.subdomain(here, spec.hostname_override)
        if len(spec.hostname_override) > HOST_NAME_CHARACTERS_MAX:
            found += violation(here, f"more than {HOST_NAME_CHARACTERS_MAX} characters")
        if spec.host_network or spec.set_hostname_as_fqdn:
            found += violation(here, "not allowed together with hostNetwork or setHostnameAsFQDN")
    if spec.HasField("preemption_policy"):
        found += one_of(f"{field}.preemptionPolicy", spec.preemption_policy, ("PreemptLowerPriority", "Never"))
    if spec.HasField("os"):
        found += one_of(f"{field}.os.name", spec.os.name, ("linux", "windows"))
    for index, alias in enumerate(spec.host_aliases):
        here = f"{field}.hostAliases[{index}]"
        found += address(f"{here}.ip", alias.ip)
        for number, host in enumerate(alias.hostnames):
            found += names.subdomain(f"{here}.hostnames[{number}]", host)
    return found


def _dns(field: str, spec: PodSpec) -> list[FieldViolation]:
    found = one_of(f"{field}.dnsPolicy", spec.dns_policy, DNS_POLICIES)
    config, here = spec.dns_config, f"{field}.dnsConfig"
    if spec.dns_policy == "None" and not config.nameservers:
        found += violation(f"{here}.nameservers", "required where dnsPolicy is None")
    if len(config.nameservers) > NAMESERVERS_MAX:
        found += violation(f"{here}.nameservers", f"{len(config.nameservers)} of them, at most {NAMESERVERS_MAX}")
    for index, text in enumerate(config.nameservers):
        found += address(f"{here}.nameservers[{index}]", text)
    size = len(" ".join(config.searches))
    if len(config.searches) > SEARCHES_MAX or size > SEARCH_CHARACTERS_MAX:
        why = f"at most {SEARCHES_MAX} domains and {SEARCH_CHARACTERS_MAX} characters are searched"
        found += violation(f"{here}.searches", why)
    for index, text in enumerate(config.searches):
        # Search domains may contain underscores, as in "_sip._tcp", and end with a dot.
        if text != ".":
            found += names.subdomain(f"{here}.searches[{index}]", text.removesuffix(".").replace("_", "a"))
    for index, option in enumerate(config.options):
        if not option.name:
            found += violation(f"{here}.options[{index}].name", "required")
    return found


def _resources(field: str, spec: PodSpec) -> list[FieldViolation]:
    """Return the violations in the pod-level resources, resource claims and overhead."""
    found: list[FieldViolation] = []
    if spec.HasField("resources"):
        here = f"{field}.resources"
        found += resources.requirements(here, spec.resources, known=resources.OF_PODS)
        if spec.resources.claims:
            found += violation(f"{here}.claims", "only containers have claims")
    for resource, amount in spec.overhead.items():
        here = f"{field}.overhead[{resource}]"
        found += names.label_key(here, resource)
        resources.amount(here, resource, amount.value, found)
    seen: set[str] = set()
    for index, each in enumerate(spec.resource_claims):
        here = f"{field}.resourceClaims[{index}]"
        found += names.label_1123(f"{here}.name", each.name)
        if each.name in seen:
            found += violation(f"{here}.name", f"{each.name!r} names two claims")
        seen.add(each.name)
        if each.HasField("resource_claim_name") == each.HasField("resource_claim_template_name"):
            found += violation(here, "needs exactly one of resourceClaimName and resourceClaimTemplateName")
    return found


# Mutable fields of a pod's spec.
_MUTABLE = ("active_deadline_seconds", "tolerations", "scheduling_gates")


def validate_update(new: Pod, old: Pod) -> list[FieldViolation]:
    """Return the changes to a pod that are not allowed.

    Allowed are other images, a shorter deadline, more tolerations and fewer scheduling gates.
    """
    was, is_ = type(old.spec)(), type(new.spec)()
    was.CopyFrom(old.spec)
    is_.CopyFrom(new.spec)
    for spec in (was, is_):
        for one in (*spec.containers, *spec.init_containers):
            one.ClearField("image")
        for name in _MUTABLE:
            spec.ClearField(name)
        if old.spec.scheduling_gates:
            # The node selection of a gated pod may become narrower.
            spec.ClearField("node_selector")
            spec.affinity.ClearField("node_affinity")
            if not spec.affinity.ListFields():
                spec.ClearField("affinity")
    found: list[FieldViolation] = []
    if old.spec.node_name and is_fenced(new) != is_fenced(old):
        # A node that has lost the control plane would not know of it, and the pod would run twice.
        found += violation(f"metadata.annotations[{FAILOVER}]", "field is immutable once the pod has a node")
    if new.metadata.annotations.get(MIRROR) != old.metadata.annotations.get(MIRROR):
        found += violation(f"metadata.annotations[{MIRROR}]", "field is immutable")
    if was != is_:
        changed = [f.json_name for f in was.DESCRIPTOR.fields if getattr(was, f.name) != getattr(is_, f.name)]
        mutable = "images, activeDeadlineSeconds, tolerations (added) and schedulingGates (removed)"
        field = f"spec.{changed[0]}" if changed else "spec"
        found += violation(field, f"field is immutable; a pod can change only in its {mutable}")
    kept = {_without_time(toleration) for toleration in new.spec.tolerations}
    if any(_without_time(toleration) not in kept for toleration in old.spec.tolerations):
        found += violation("spec.tolerations", "only tolerationSeconds of existing tolerations may change")
    found += _deadline(new.spec, old.spec)
    if any(new.spec.node_selector.get(key) != value for key, value in old.spec.node_selector.items()):
        found += violation("spec.nodeSelector", "existing labels may not be removed or changed")
    if {gate.name for gate in new.spec.scheduling_gates} - {gate.name for gate in old.spec.scheduling_gates}:
        found += violation("spec.schedulingGates", "none may be added")
    return found


def _without_time(toleration: Toleration) -> bytes:
    copy = type(toleration)()
    copy.CopyFrom(toleration)
    copy.ClearField("toleration_seconds")
    return frozen(copy)


def _deadline(new: PodSpec, old: PodSpec) -> list[FieldViolation]:
    """Require that a deadline is not removed or extended."""
    if not old.HasField("active_deadline_seconds"):
        return []
    if new.HasField("active_deadline_seconds") and new.active_deadline_seconds <= old.active_deadline_seconds:
        return []
    return violation(
        "spec.activeDeadlineSeconds", f"may not be increased from {old.active_deadline_seconds} or removed"
    )
