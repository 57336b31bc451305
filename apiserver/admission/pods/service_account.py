"""ServiceAccount: every pod gets a service account of its namespace, and a volume with a token."""

from __future__ import annotations

from typing import TYPE_CHECKING

from steersman.core.v1 import ObjectFieldSelector, ProjectedVolumeSource, Volume, VolumeMount
from steersman.core.v1.service_account_pb2 import ServiceAccount
from steersman.meta.v1.requests_pb2 import WriteOptions
from steersman.rules.pods.static_pods import MIRROR
from typing_extensions import override

from apiserver import errors
from apiserver.admission.plugin import CREATE, AdmissionPlugin, WriteAttributes
from apiserver.authn.user import MASTERS, User
from apiserver.authz.graph import SECRET, references_of
from apiserver.registry.registry import Registry
from apiserver.registry.spec_cache import SpecCache
from apiserver.registry.system_fields import copy_of

if TYPE_CHECKING:
    from steersman.core.v1 import Pod, PodSpec

DEFAULT = "default"
MOUNT_PATH = "/var/run/secrets/kubernetes.io/serviceaccount"
# Kubernetes appends five random characters. Here the pods of a workload keep equal specs, which are checked once.
TOKEN_VOLUME = "kube-api-access-token"
ROOT_CA = "kube-root-ca.crt"
ENFORCE = "kubernetes.io/enforce-mountable-secrets"
# As in Kubernetes: an hour, and 7 seconds that distinguish these tokens from requested ones.
TOKEN_SECONDS = 3607
_USER = User("system:apiserver", (MASTERS,))


class ServiceAccounts(AdmissionPlugin):
    """Sets the account, its image pull secrets and the token volume of new pods."""

    resources = ("pods",)
    operations = (CREATE,)

    def __init__(self, accounts: Registry, *, mount_tokens: bool) -> None:
        """Create the plugin.

        Args:
            accounts: the registry of service accounts.
            mount_tokens: whether pods get a token volume.
        """
        self._accounts = accounts
        self._mount_tokens = mount_tokens
        self._mounted = SpecCache["PodSpec"]()

    @override
    async def admit(self, write: WriteAttributes[Pod]) -> None:
        pod = write.obj
        if MIRROR in pod.metadata.annotations and write.user.node is not None:
            # NodeRestriction ensures that the mirror of a static pod refers to nothing.
            return
        spec = pod.spec
        if not spec.service_account_name:
            spec.service_account_name = spec.service_account or DEFAULT
        spec.service_account = spec.service_account_name
        account = await self._account(pod.metadata.namespace, spec.service_account_name, pod.metadata.name)
        if account.metadata.annotations.get(ENFORCE) == "true":
            self._check_secrets(write, account)
        if not spec.image_pull_secrets:
            spec.image_pull_secrets.MergeFrom(account.image_pull_secrets)
        if self._mount_tokens and _automounts(spec, account):
            spec.CopyFrom(self._mounted.get(spec, lambda: _with_token(spec)))

    async def _account(self, namespace: str, name: str, pod_name: str) -> ServiceAccount:
        entry = self._accounts.cache.get(self._accounts.key(namespace, name))
        if entry is not None:
            return ServiceAccount.FromString(entry.data)
        try:
            return ServiceAccount.FromString((await self._accounts.get(namespace, name)).value)
        except (errors.ObjectNotFound, errors.BadRequest) as error:
            if name != DEFAULT:
                why = f"its service account {name!r} does not exist in namespace {namespace!r}"
                raise errors.AdmissionDenied("ServiceAccount", "pods", pod_name, why) from error
        # The namespace is new, and the controller has not created its default account yet.
        default = ServiceAccount()
        default.metadata.name, default.metadata.namespace = DEFAULT, namespace
        try:
            written = await self._accounts.create(_USER, default, WriteOptions(field_manager="apiserver"))
            return ServiceAccount.FromString(written.response())
        except errors.ObjectExists:
            return ServiceAccount.FromString((await self._accounts.get(namespace, DEFAULT)).value)

    @staticmethod
    def _check_secrets(write: WriteAttributes[Pod], account: ServiceAccount) -> None:
        """Check that the pod uses only Secrets that the account lists."""
        listed = {each.name for each in account.secrets}
        pull = {each.name for each in account.image_pull_secrets}
        needed = {name for kind, name in references_of_spec(write.obj) if kind == SECRET}
        for name in sorted(needed - listed - pull):
            why = f"its service account {account.metadata.name!r} may not use Secret {name!r}"
            raise errors.AdmissionDenied("ServiceAccount", "pods", write.obj.metadata.name, why)


def references_of_spec(pod: Pod) -> frozenset[tuple[str, str]]:
    """Return a pod's references, also if it is not bound to a node yet."""
    copy = copy_of(pod)
    copy.spec.node_name = copy.spec.node_name or "anywhere"
    return references_of(copy).needs


def _automounts(spec: PodSpec, account: ServiceAccount) -> bool:
    for each in (spec, account):
        if each.HasField("automount_service_account_token"):
            return bool(each.automount_service_account_token)
    return True


def _with_token(given: PodSpec) -> PodSpec:
    """Return a spec with the token volume, mounted in every container that has no mount at the same path."""
    spec = copy_of(given)
    containers = [*spec.init_containers, *spec.containers]
    containers = [each for each in containers if all(mount.mount_path != MOUNT_PATH for mount in each.volume_mounts)]
    if not containers:
        return spec
    # A pod comes again if a policy or webhook has added containers.
    if all(volume.name != TOKEN_VOLUME for volume in spec.volumes):
        spec.volumes.append(_VOLUME)
    for container in containers:
        container.volume_mounts.append(_VOLUME_MOUNT)
    return spec


_VOLUME_MOUNT = VolumeMount(name=TOKEN_VOLUME, mount_path=MOUNT_PATH, read_only=True)
_NAMESPACE_FIELD = ObjectFieldSelector(api_version="v1", field_path="metadata.namespace")
_VOLUME = Volume(
    name=TOKEN_VOLUME,
    projected=ProjectedVolumeSource(
        default_mode=0o644,
        sources=[
            {"serviceAccountToken": {"expirationSeconds": TOKEN_SECONDS, "path": "token"}},
            {"configMap": {"name": ROOT_CA, "items": [{"key": "ca.crt", "path": "ca.crt"}]}},
            {"downwardAPI": {"items": [{"path": "namespace", "fieldRef": _NAMESPACE_FIELD}]}},
        ],
    ),
)
