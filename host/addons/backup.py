"""The objects of the addon `backup`: its kinds, its permissions, and its controller as a pod."""

from __future__ import annotations

from pathlib import Path
from typing import Any

from steersman._yaml.text import load_file

from host.addons.dashboard import NOBODY
from host.plan.common_flags import python
from host.runtime import images
from host.services.pods import NAMESPACE, QUICK_FAILOVER, mounted_folders, pod_spec
from host.services.program import Program

NAME, GROUP, ROLE = "backup", "backup.steersman.io", "steersman:backup"
DEFINITIONS = Path(__file__).parents[2] / "addons" / NAME / "definitions.yaml"
_RBAC = "rbac.authorization.k8s.io"
# Verbs, group and resources.
_CLUSTER_RULES = (
    ("get list watch", GROUP, "backuprepositories backups restores backupschedules"),
    ("update", GROUP, "backuprepositories/status backups/status restores/status backupschedules/status"),
    ("create delete", GROUP, "backups restores"),
    ("update", GROUP, "restores"),
    ("list watch", "", "namespaces nodes events resourcequotas"),
    ("create", "", "pods/exec"),
    ("get list watch create update delete", "", "pods persistentvolumeclaims persistentvolumes"),
    ("list watch", "storage.k8s.io", "storageclasses"),
    ("list watch", "snapshot.storage.k8s.io", "volumesnapshotclasses"),
    ("get list watch create delete", "snapshot.storage.k8s.io", "volumesnapshots"),
    ("get list watch create update delete", "snapshot.storage.k8s.io", "volumesnapshotcontents"),
)
_NAMESPACE_RULES = (
    ("get", "", "pods/log"),
    ("list watch create delete", "", "configmaps"),
    ("get list watch create update", "coordination.k8s.io", "leases"),
)


def objects() -> list[dict[str, Any]]:
    """Return the objects, in the order in which they are written."""
    labels = {"app": NAME}
    metadata = {"name": NAME, "namespace": NAMESPACE, "labels": labels}
    template = {"metadata": {"labels": labels}, "spec": _pod()}
    # Two controllers could start two backups of one repository at once. A Lease covers a node that is cut off.
    spec = {
        "replicas": 1,
        "strategy": {"type": "Recreate"},
        "selector": {"matchLabels": labels},
        "template": template,
    }
    return [
        *load_file(DEFINITIONS)["items"],
        {"apiVersion": "v1", "kind": "ServiceAccount", "metadata": metadata},
        *_role("ClusterRole", {"name": ROLE}, _CLUSTER_RULES),
        *_role("Role", {"name": ROLE, "namespace": NAMESPACE}, _NAMESPACE_RULES),
        *_objects_account(),
        {"apiVersion": "apps/v1", "kind": "Deployment", "metadata": metadata, "spec": spec},
    ]


def _objects_account() -> list[dict[str, Any]]:
    """Return the account of the movers that save and restore objects. Creating any role needs every permission."""
    name = f"{NAME}-objects"
    binding = {
        "metadata": {"name": f"{ROLE}-objects"},
        "roleRef": {"apiGroup": _RBAC, "kind": "ClusterRole", "name": "cluster-admin"},
        "subjects": [{"kind": "ServiceAccount", "name": name, "namespace": NAMESPACE}],
    }
    return [
        {"apiVersion": "v1", "kind": "ServiceAccount", "metadata": {"name": name, "namespace": NAMESPACE}},
        {"apiVersion": f"{_RBAC}/v1", "kind": "ClusterRoleBinding", **binding},
    ]


def _role(kind: str, metadata: dict[str, str], rows: tuple[tuple[str, str, str], ...]) -> list[dict[str, Any]]:
    """Return a role and its binding."""
    common = {"apiVersion": f"{_RBAC}/v1", "metadata": metadata}
    rules = [{"verbs": verbs.split(), "apiGroups": [group], "resources": names.split()} for verbs, group, names in rows]
    binding = {
        "roleRef": {"apiGroup": _RBAC, "kind": kind, "name": ROLE},
        "subjects": [{"kind": "ServiceAccount", "name": NAME, "namespace": NAMESPACE}],
    }
    return [{**common, "kind": kind, "rules": rules}, {**common, "kind": f"{kind}Binding", **binding}]


def _pod() -> dict[str, Any]:
    folders = [folder for folder in mounted_folders() if folder != Path("/etc")]
    command = python(
        "addons.backup",
        "--leader-elect",
        f"--image={images.BUSYBOX}",
        *(f"--host-directory={each}" for each in folders),
    )
    spec = pod_spec(Program(NAME, command), command, folders, [])
    [container] = spec["containers"]
    container |= {
        "terminationMessagePolicy": "FallbackToLogsOnError",
        "resources": {"requests": {"cpu": "10m", "memory": "64Mi"}},
        "securityContext": {
            "allowPrivilegeEscalation": False,
            "capabilities": {"drop": ["ALL"]},
            "readOnlyRootFilesystem": True,
        },
    }
    return {
        "serviceAccountName": NAME,
        "tolerations": [QUICK_FAILOVER],
        "securityContext": {"runAsNonRoot": True, "runAsUser": NOBODY, "runAsGroup": NOBODY},
        "containers": [container],
        "volumes": spec["volumes"],
    }
