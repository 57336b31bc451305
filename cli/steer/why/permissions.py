"""Diagnosis of the permissions that a pod has tried to use and does not have."""

from __future__ import annotations

import re
import shlex
from collections.abc import Iterator
from typing import TYPE_CHECKING

from steersman.controller.permissions import OPERATOR_LABEL
from steersman.rules.pods.denials import Denial, denial_of

from steer.why.facts import Facts, Finding, ago, moment_of

if TYPE_CHECKING:
    from steersman.core.v1 import Pod


def missing_permissions(facts: Facts[Pod]) -> Iterator[Finding]:
    """Yield a finding for each permission, with the commands that grant it."""
    newest = {
        denial._replace(name=""): event for event in sorted(facts.events, key=moment_of) if (denial := denial_of(event))
    }
    for denial, event in newest.items():
        yield Finding(
            f"missing permission: {denial}",
            (f"the apiserver denied a request {ago(event.last_timestamp, facts.now)} ago",),
            _remedy(facts.obj, denial),
        )


def _remedy(pod: Pod, denial: Denial) -> tuple[str, ...]:
    is_path = denial.resource.startswith("/")
    if OPERATOR_LABEL in pod.metadata.labels and not is_path:
        call = f"manager.allow({denial.resource!r}, {denial.verb!r})"
        return (f"add {call} to the set-up, and run steer operator deploy again",)
    account = f"{pod.metadata.namespace}:{pod.spec.service_account_name}"
    name = re.sub(r"[^a-z0-9]+", "-", f"{account}-{denial.verb}-{denial.resource}").strip("-")
    role = "role" if denial.namespace else "clusterrole"
    where = [f"--namespace={denial.namespace}"] if denial.namespace else []
    target = f"--non-resource-url={denial.resource}" if is_path else f"--resource={denial.resource}"
    # The pod has chosen these words, and an administrator may paste them.
    return (
        shlex.join(["steer", "create", role, name, f"--verb={denial.verb}", target, *where]),
        shlex.join(
            ["steer", "create", f"{role}binding", name, f"--{role}={name}", f"--serviceaccount={account}", *where]
        ),
    )
