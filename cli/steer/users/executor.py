"""Adds, renews and removes people, with the permissions of the caller."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from contextlib import AsyncExitStack, suppress
from dataclasses import dataclass, field
from datetime import UTC, datetime, timedelta

from google.protobuf.message import Message
from steersman import auth_reviews, errors
from steersman.authentication.v1 import SelfSubjectReview
from steersman.client import Api
from steersman.core.v1 import Namespace, ServiceAccount
from steersman.meta.v1 import ObjectMeta
from steersman.rbac.v1 import RoleRef
from steersman.rules.pods.pod_security import BASELINE

from steer.apply.applier import delete_if_unchanged
from steer.errors import NOT_FOUND, CommandError
from steer.output.results import print_note
from steer.users import NAMESPACE, USER_PREFIX, accounts, namespaces
from steer.users.accounts import Binding
from steer.users.files import Files


@dataclass(frozen=True)
class Access:
    """The access that a new person gets.

    Attributes:
        role: name of a ClusterRole, or else of a Role in the namespace.
        namespace: where the role applies; empty: in the whole cluster.
        needs_new_namespace: whether to refuse a namespace that exists. It may have the data of an earlier person.
        quota: amounts by resource; empty: the namespace keeps its quota, if it has one.
        pod_security: the enforced level; empty: baseline for a new namespace, and no change for another.
    """

    role: str
    namespace: str
    needs_new_namespace: bool = False
    quota: Mapping[str, str] = field(default_factory=dict)
    pod_security: str = ""


async def read_bindings(api: Api) -> list[Binding]:
    """Return all bindings of the cluster."""
    return [*await api.clusterrolebindings.list(), *await api.rolebindings.list(namespace="")]


async def add(api: Api, name: str, access: Access, lifetime_s: int, files: Files, bound: Sequence[Binding]) -> None:
    """Add a person and write the files. If a step fails, the earlier ones are taken back.

    Args:
        api: the client.
        name: the person.
        access: role, namespace and limits.
        lifetime_s: lifetime of the token.
        files: writes the files.
        bound: the bindings that name the person already.
    """
    if await _read_account(api, name) is not None:
        raise CommandError(f"the user {name} exists; steer users renew {name} writes new files")
    if bound:
        roles = ", ".join(map(accounts.describe_role, bound))
        raise CommandError(f"{name} would get the roles of an earlier user ({roles}); run steer users remove {name}")
    files.check_writable(name)
    role = await _find_role(api, access)
    with suppress(errors.AlreadyExists):
        await api.namespaces.create(Namespace(metadata=ObjectMeta(name=NAMESPACE)))
    if access.quota:
        # A namespace takes seconds to go away, so a mistake must show before one is created.
        await api.resourcequotas.create(namespaces.quota(NAMESPACE, access.quota), dry_run=True)
    async with AsyncExitStack() as undo:
        await _create(api, accounts.account(name, access.namespace, _expiry(lifetime_s)), undo)
        token = await _create_token(api, name, lifetime_s)
        if access.namespace:
            await _ensure_namespace(api, access, undo)
            await _ensure_quota(api, access, undo)
        await _create(api, accounts.binding(name, role, access.namespace), undo)
        files.write(name, token, access.namespace or "default")
        undo.pop_all()


async def renew(api: Api, name: str, lifetime_s: int, files: Files, bound: Sequence[Binding]) -> None:
    """Replace the account of a person, which revokes the old files, and write new ones. It can be repeated."""
    old = await _existing_account(api, name, bound)
    earlier = files.earlier_paths(name)
    files.check_writable(name, earlier)
    if old is None:
        namespace = bound[0].metadata.namespace
    else:
        namespace = old.metadata.annotations.get(accounts.DEFAULT_NAMESPACE, "")
        await delete_if_unchanged(api, old, "Background")
        await _check_deleted(api, name)
    for path in earlier:
        path.unlink()
    await api.serviceaccounts.create(accounts.account(name, namespace, _expiry(lifetime_s)))
    files.write(name, await _create_token(api, name, lifetime_s), namespace or "default")


async def remove(api: Api, name: str, bound: Sequence[Binding]) -> None:
    """Delete the account of a person, and take the name out of all bindings. It can be repeated."""
    account = await _existing_account(api, name, bound)
    if account is not None:
        await delete_if_unchanged(api, account, "Background")
    for binding in bound:
        with suppress(errors.NotFound):
            await _unbind(api, binding, name)
    await _check_deleted(api, name)


async def _unbind(api: Api, binding: Binding, name: str) -> None:
    def drop_subject(current: Binding) -> None:
        kept = accounts.other_subjects(current, name)
        del current.subjects[:]
        current.subjects.extend(kept)

    # Not only deleted: a finalizer would keep the binding in force.
    client = api.resource(binding.DESCRIPTOR.name)
    changed = await client.modify(binding.metadata.name, drop_subject, namespace=binding.metadata.namespace)
    if not changed.subjects:
        await delete_if_unchanged(api, changed, "Background")


async def _read_account(api: Api, name: str) -> ServiceAccount | None:
    try:
        return await api.serviceaccounts.get(name, namespace=NAMESPACE)
    except errors.NotFound:
        return None


async def _existing_account(api: Api, name: str, bound: Sequence[Binding]) -> ServiceAccount | None:
    """Return the account of another person; None if only bindings are left."""
    caller = (await auth_reviews.ask(api, SelfSubjectReview())).status.user_info.username
    if caller == USER_PREFIX + name:
        raise CommandError(f"you are {name}, and would lose access halfway; ask another administrator")
    account = await _read_account(api, name)
    if account is None and not bound:
        raise CommandError(f"there is no user {name}; steer users list shows all", NOT_FOUND)
    return account


async def _check_deleted(api: Api, name: str) -> None:
    if (account := await _read_account(api, name)) is not None:
        raise CommandError(
            f"the files of {name} are still valid: serviceaccount/{name} in {NAMESPACE} has the finalizers "
            f"{', '.join(account.metadata.finalizers)}; remove them, and repeat the command"
        )


def _expiry(lifetime_s: int) -> datetime:
    return datetime.now(UTC) + timedelta(seconds=lifetime_s)


async def _create_token(api: Api, name: str, lifetime_s: int) -> str:
    return (await auth_reviews.create_token(api, name, namespace=NAMESPACE, expiration_s=lifetime_s)).status.token


async def _create(api: Api, obj: Message, undo: AsyncExitStack) -> None:
    created = await api.resource(type(obj)).create(obj)
    undo.push_async_callback(delete_if_unchanged, api, created, "Background")


async def _find_role(api: Api, access: Access) -> RoleRef:
    with suppress(errors.NotFound):
        await api.clusterroles.get(access.role)
        return RoleRef(kind="ClusterRole", name=access.role)
    if access.namespace:
        with suppress(errors.NotFound):
            await api.roles.get(access.role, namespace=access.namespace)
            return RoleRef(kind="Role", name=access.role)
    raise CommandError(f"there is no role {access.role}; use view, edit, admin, or one of steer get clusterroles")


async def _ensure_namespace(api: Api, access: Access, undo: AsyncExitStack) -> None:
    name = access.namespace
    labels = namespaces.security_labels(access.pod_security or BASELINE)
    try:
        before = (await api.namespaces.get(name)).metadata.labels
    except errors.NotFound:
        await _create(api, Namespace(metadata=ObjectMeta(name=name, labels=labels)), undo)
        return
    if access.needs_new_namespace:
        raise CommandError(f"the namespace {name} exists; to give access to its objects and data, use -n {name}")
    enforced = before.get(namespaces.ENFORCE, "")
    if enforced and access.pod_security not in ("", enforced):
        raise CommandError(
            f"the namespace {name} enforces the pod security level {enforced}; leave out --pod-security, or run "
            f"steer label namespace {name} {namespaces.ENFORCE}={access.pod_security} --overwrite"
        )
    if not enforced and access.pod_security:
        added = {key: value for key, value in labels.items() if key not in before}
        await api.namespaces.patch(name, {"metadata": {"labels": added}})
        undo.push_async_callback(api.namespaces.patch, name, {"metadata": {"labels": dict.fromkeys(added)}})
    elif not enforced and access.role != "view":
        print_note(
            f"warning: the namespace {name} enforces no pod security, so anyone who may create pods in it can become "
            f"root on the nodes; steer label namespace {name} {namespaces.ENFORCE}={BASELINE} prevents that"
        )


async def _ensure_quota(api: Api, access: Access, undo: AsyncExitStack) -> None:
    if not access.quota:
        return
    try:
        await _create(api, namespaces.quota(access.namespace, access.quota), undo)
    except errors.AlreadyExists:
        current = await api.resourcequotas.get(namespaces.NAME, namespace=access.namespace)
        if not namespaces.has_amounts(current, access.quota):
            raise CommandError(
                f"the namespace {access.namespace} has another quota; leave out --quota, or run "
                f"steer edit quota {namespaces.NAME} -n {access.namespace}"
            ) from None
    defaults = namespaces.default_amounts(access.namespace, access.quota)
    if defaults is not None and not await api.limitranges.list(namespace=access.namespace):
        await _create(api, defaults, undo)
