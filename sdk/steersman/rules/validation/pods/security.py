"""Rules of the security contexts of pods and containers."""

from __future__ import annotations

import re
from typing import TYPE_CHECKING

from steersman.errors import FieldViolation
from steersman.rules.validation.meta import one_of
from steersman.rules.validation.names import is_local_path, show, violation

if TYPE_CHECKING:
    from steersman.core.v1 import PodSecurityContext, PodSpec, SeccompProfile, SecurityContext

ID_MAX = 2**31 - 1
PATH_BYTES_MAX = 4095
SYSCTL_CHARACTERS_MAX = 253
PROFILES = ("RuntimeDefault", "Localhost", "Unconfined")
_IPC = ("kernel.shm", "kernel.msg", "kernel.sem", "fs.mqueue.")
_SYSCTL = re.compile(r"[a-z0-9](?:[-_a-z0-9]*[a-z0-9])?(?:[./][a-z0-9](?:[-_a-z0-9]*[a-z0-9])?)*")


def of_container(field: str, context: SecurityContext, *, host_users: bool) -> list[FieldViolation]:
    """Return the violations in a container's security context; `host_users`: the pod uses the host's user namespace."""
    found = _shared(field, context)
    if context.HasField("proc_mount"):
        found += one_of(f"{field}.procMount", context.proc_mount, ("Default", "Unmasked"))
        if context.proc_mount == "Unmasked" and host_users:
            found += violation(f"{field}.procMount", "Unmasked needs hostUsers false")
    if context.HasField("allow_privilege_escalation") and not context.allow_privilege_escalation:
        for what, given in (
            ("privileged", context.privileged),
            ("the capability CAP_SYS_ADMIN", "CAP_SYS_ADMIN" in context.capabilities.add),
        ):
            if given:
                found += violation(f"{field}.allowPrivilegeEscalation", f"may not be false together with {what}")
    return found


def of_pod(field: str, spec: PodSpec) -> list[FieldViolation]:
    """Return the violations in the security context and host namespaces of the pod spec at `field`."""
    context, here = spec.security_context, f"{field}.securityContext"
    found = _shared(here, context)
    if context.HasField("fs_group"):
        found += _id(f"{here}.fsGroup", context.fs_group)
    for index, group in enumerate(context.supplemental_groups):
        found += _id(f"{here}.supplementalGroups[{index}]", group)
    for name, choices in (
        ("fs_group_change_policy", ("OnRootMismatch", "Always")),
        ("supplemental_groups_policy", ("Merge", "Strict")),
        ("se_linux_change_policy", ("Recursive", "MountOption")),
    ):
        if context.HasField(name):
            shown = context.DESCRIPTOR.fields_by_name[name].json_name
            found += one_of(f"{here}.{shown}", getattr(context, name), choices)
    found += _sysctls(f"{here}.sysctls", spec)
    if spec.share_process_namespace and spec.host_pid:
        found += violation(f"{field}.shareProcessNamespace", "not allowed together with hostPID")
    if spec.HasField("host_users") and not spec.host_users:
        for name, shown in (("host_network", "hostNetwork"), ("host_pid", "hostPID"), ("host_ipc", "hostIPC")):
            if getattr(spec, name):
                found += violation(f"{field}.{shown}", "not allowed if hostUsers is false")
    return found


def _shared(field: str, context: PodSecurityContext | SecurityContext) -> list[FieldViolation]:
    found: list[FieldViolation] = []
    for name, shown in (("run_as_user", "runAsUser"), ("run_as_group", "runAsGroup")):
        if context.HasField(name):
            found += _id(f"{field}.{shown}", getattr(context, name))
    for name, shown in (("seccomp_profile", "seccompProfile"), ("app_armor_profile", "appArmorProfile")):
        if context.HasField(name):
            found += _profile(f"{field}.{shown}", getattr(context, name))
    return found


def _id(field: str, number: int) -> list[FieldViolation]:
    return [] if 0 <= number <= ID_MAX else violation(field, f"{number} is not from 0 to {ID_MAX}")


def _profile(field: str, profile: SeccompProfile) -> list[FieldViolation]:
    found = one_of(f"{field}.type", profile.type, PROFILES)
    here, path = f"{field}.localhostProfile", profile.localhost_profile
    if profile.type != "Localhost":
        if profile.HasField("localhost_profile"):
            found += violation(here, "only for type Localhost")
    elif not path.strip():
        found += violation(here, "required for type Localhost")
    elif path != path.strip() or len(path.encode()) > PATH_BYTES_MAX:
        found += violation(
            here, f"{show(path)} has leading or trailing white space, or more than {PATH_BYTES_MAX} bytes"
        )
    elif field.endswith("seccompProfile") and not is_local_path(path):
        found += violation(here, f"{show(path)} is not a relative path without '..'")
    return found


def _sysctls(field: str, spec: PodSpec) -> list[FieldViolation]:
    found: list[FieldViolation] = []
    seen: set[str] = set()
    for index, sysctl in enumerate(spec.security_context.sysctls):
        here, name = f"{field}[{index}].name", sysctl.name.replace("/", ".")
        if len(name) > SYSCTL_CHARACTERS_MAX or not _SYSCTL.fullmatch(sysctl.name):
            found += violation(here, f"{show(sysctl.name)} is not the name of a sysctl")
        if name in seen:
            found += violation(here, f"{show(sysctl.name)} is a duplicate")
        seen.add(name)
        if spec.host_network and name.startswith("net."):
            found += violation(here, "not allowed with hostNetwork: it would change the node")
        if spec.host_ipc and name.startswith(_IPC):
            found += violation(here, "not allowed with hostIPC: it would change the node")
    return found
