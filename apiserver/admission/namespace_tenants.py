"""NamespaceTenants: a new namespace inherits from an earlier one of its name only if an administrator says so."""

from __future__ import annotations

from collections.abc import Iterable
from typing import TYPE_CHECKING

from steersman.rules.tenants import EARLIER_UIDS, RESTORED_FROM, earlier_uids
from typing_extensions import override

from apiserver import errors
from apiserver.admission.namespace_lifecycle import PROTECTED
from apiserver.admission.plugin import CREATE, STATUS, UPDATE, AdmissionPlugin, WriteAttributes
from apiserver.authz.attributes import Attributes
from apiserver.authz.authorizer import Authorizer
from apiserver.authz.node_authorizer import LEASE_NAMESPACE
from apiserver.registry.registry import Registry
from apiserver.storage.interface import Storage
from apiserver.watchcache.cache import WatchCache

if TYPE_CHECKING:
    from steersman.core.v1 import Namespace

# A user with this permission could have recovered the data in the earlier namespace too.
_PERMISSION = Attributes("create", "persistentvolumeclaims")
# The apiserver does not become ready without these.
_SYSTEM = PROTECTED | {LEASE_NAMESPACE}


class NamespaceTenants(AdmissionPlugin):
    """Guards the annotations that name earlier namespaces, and rejects a name under which objects were left behind."""

    resources = ("namespaces",)
    operations = (CREATE, UPDATE, STATUS)

    def __init__(
        self, authorizer: Authorizer, namespaces: Registry, caches: Iterable[WatchCache], storage: Storage
    ) -> None:
        """`caches` has the current caches of all kinds whenever it is iterated."""
        self._authorizer = authorizer
        self._namespaces = namespaces
        self._caches = caches
        self._storage = storage

    @override
    async def admit(self, write: WriteAttributes[Namespace]) -> None:
        name = write.obj.metadata.name
        uids = earlier_uids(write.obj)
        if set(uids).difference(earlier_uids(write.old) if write.old is not None else ()):
            if self._authorizer.decide(write.user, _PERMISSION) is None:
                why = (
                    f"the annotations {RESTORED_FROM} and {EARLIER_UIDS} give access to the data of a deleted "
                    "namespace, and need permission to create persistentvolumeclaims in all namespaces; remove them"
                )
                raise errors.Forbidden(write.user.name, write.operation, f"namespaces {name!r}", why)
            write.obj.metadata.annotations[EARLIER_UIDS] = ",".join(uids)
        elif write.old is None and name not in _SYSTEM:
            await self._check_empty(name)

    async def _check_empty(self, name: str) -> None:
        """Raise `FailedPrecondition` if objects have outlived a namespace whose finalizer was removed by force."""
        for cache in list(self._caches):
            prefix = f"{cache.prefix}{name}/"
            # The store confirms, because the cache may lag behind a deletion.
            if any(cache.keys(prefix)) and (left := (await self._storage.list(prefix, limit=1)).items):
                if await self._storage.get(self._namespaces.key("", name)) is not None:
                    return
                resource, _, first = left[0].key.split("/")[-3:]
                raise errors.FailedPrecondition(
                    f"an earlier namespace {name!r} has left objects behind, such as {resource}/{first}: delete them "
                    f"(steer delete {resource} --all -n {name}), or take them over by creating the namespace with "
                    f"the annotation {RESTORED_FROM}"
                )
