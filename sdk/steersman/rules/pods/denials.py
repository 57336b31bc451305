"""Requests of a pod that no RBAC rule allowed. The apiserver records them as events, and `steer why` reads them."""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple

if TYPE_CHECKING:
    from steersman.core.v1 import Event

REASON = "Forbidden"
_PREFIX = "denied.steersman.io/"


class Denial(NamedTuple):
    """A denied request.

    Attributes:
        user: the user name of the pod's service account.
        verb: the RBAC verb.
        resource: such as "deployments.apps/scale", or a path.
        namespace: empty: the whole cluster.
        name: the object; empty: all.
    """

    user: str
    verb: str
    resource: str
    namespace: str
    name: str

    def __str__(self) -> str:
        where = f"in namespace {self.namespace}" if self.namespace else "in the whole cluster"
        return f"service account {self.user.rpartition(':')[2]} may not {self.verb} {self.resource} {where}"

    @property
    def annotations(self) -> dict[str, str]:
        """The annotations of its event."""
        return {_PREFIX + field: value for field, value in self._asdict().items()}


def denial_of(event: Event) -> Denial | None:
    """Return the request that an event reports; None for other events."""
    found = Denial(*(event.metadata.annotations.get(_PREFIX + field, "") for field in Denial._fields))
    return found if event.reason == REASON and found.verb else None
