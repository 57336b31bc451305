"""The identity of a kubeconfig for another machine: a service account with one role.

The binding owns the account, so deleting it ends both permissions and token. The other way round a ClusterRoleBinding
would stay, and give its role to the next account with that name. The cluster keeps no copy of the token.
"""

from __future__ import annotations

from collections.abc import AsyncIterator
from contextlib import AsyncExitStack, asynccontextmanager
from dataclasses import dataclass

from steer.apply.applier import delete_if_unchanged
from steer.errors import CommandError
from steersman import auth_reviews, errors
from steersman.client import Api
from steersman.core.v1 import ServiceAccount
from steersman.meta.v1 import ObjectMeta
from steersman.rbac.v1 import ClusterRoleBinding, RoleBinding, RoleRef, Subject


@dataclass(frozen=True)
class Grant:
    """The permissions of a kubeconfig.

    Attributes:
        name: name of the account and of the binding.
        role: a Role or ClusterRole.
        namespace: where the role applies; empty: in the whole cluster.
        lifetime_s: lifetime of the token.
    """

    name: str
    role: RoleRef
    namespace: str
    lifetime_s: int

    @property
    def account_namespace(self) -> str:
        """The namespace of the account. Anyone who may create pods there can use the account."""
        return self.namespace or "kube-system"

    @property
    def revocation(self) -> str:
        """The command that revokes the kubeconfig."""
        if self.namespace:
            return f"steer delete rolebinding {self.name} -n {self.namespace}"
        return f"steer delete clusterrolebinding {self.name}"


@asynccontextmanager
async def granted(api: Api, grant: Grant) -> AsyncIterator[str]:
    """Create binding and account, and yield a token. Both are deleted if a step or the block fails.

    Raises:
        CommandError: the name is in use.
        ApiError: the role does not exist, or the caller may not grant it.
    """
    if grant.role.kind == "Role":
        await api.roles.get(grant.role.name, namespace=grant.namespace)
    else:
        await api.clusterroles.get(grant.role.name)
    async with AsyncExitStack() as undo:
        binding = await _create_binding(api, grant)
        undo.push_async_callback(delete_if_unchanged, api, binding, "Background")
        account = await _create_account(api, grant, binding)
        undo.push_async_callback(delete_if_unchanged, api, account, "Background")
        # Only now: an account that had the name before must not get the role for a moment.
        subject = Subject(kind="ServiceAccount", name=grant.name, namespace=grant.account_namespace)
        binding.subjects.append(subject)
        await api.resource(type(binding)).update(binding)
        issued = await auth_reviews.create_token(
            api, grant.name, namespace=grant.account_namespace, expiration_s=grant.lifetime_s
        )
        yield issued.status.token
        undo.pop_all()


async def _create_binding(api: Api, grant: Grant) -> RoleBinding | ClusterRoleBinding:
    metadata = ObjectMeta(name=grant.name, namespace=grant.namespace)
    try:
        if grant.namespace:
            return await api.rolebindings.create(RoleBinding(metadata=metadata, role_ref=grant.role))
        return await api.clusterrolebindings.create(ClusterRoleBinding(metadata=metadata, role_ref=grant.role))
    except errors.AlreadyExists:
        raise CommandError(f"{grant.name} exists; choose another name, or revoke it: {grant.revocation}") from None


async def _create_account(api: Api, grant: Grant, owner: RoleBinding | ClusterRoleBinding) -> ServiceAccount:
    account = ServiceAccount(metadata=ObjectMeta(name=grant.name, namespace=grant.account_namespace))
    account.metadata.owner_references.add(
        api_version="rbac.authorization.k8s.io/v1", kind=owner.DESCRIPTOR.name, name=grant.name, uid=owner.metadata.uid
    )
    try:
        return await api.serviceaccounts.create(account)
    except errors.AlreadyExists:
        raise CommandError(
            f"serviceaccount/{grant.name} exists in {grant.account_namespace}; choose another name, or delete it"
        ) from None
