"""Events that name a permission that a pod lacks. The pod itself may not even be allowed to write events."""

from __future__ import annotations

from collections import OrderedDict
from collections.abc import Callable

from steersman.clock import Clock, to_timestamp
from steersman.core.v1 import Event, EventSource, ObjectReference
from steersman.rules.pods.denials import REASON, Denial

from apiserver import errors
from apiserver.authn.service_account_tokens import EXTRA
from apiserver.authn.user import User
from apiserver.authz.rule_resolver import SERVICE_ACCOUNT
from apiserver.deletion_events import COMPONENT

# A pod without any permission must not be able to fill the store.
PERIOD_S = 1200.0
EVENTS_PER_PERIOD_MAX = 10
PODS_MAX = 4096
FIELD_CHARACTERS_MAX = 350


class DenialEvents:
    """Reports each missing permission of a pod once in a period."""

    def __init__(self, queue: Callable[[Event], None], clock: Clock) -> None:
        self._queue = queue
        self._clock = clock
        # By the UID of a pod: the start of its period, and the hashes of the reported permissions. Oldest first.
        self._periods: OrderedDict[str, tuple[float, set[int]]] = OrderedDict()

    def record(self, user: User, error: errors.NoPermission) -> None:
        """Queue an event if the user's token is bound to a pod."""
        extra = {key: values[0][:FIELD_CHARACTERS_MAX] for key, values in user.extra if values}
        pod = extra.get(f"{EXTRA}pod-name")
        uid = extra.get(f"{EXTRA}pod-uid")
        if not pod or not uid or not user.name.startswith(SERVICE_ACCOUNT):
            return
        if not self._admit(uid, hash((error.verb, error.resource, error.namespace))):
            return
        fields = (user.name, error.verb, error.resource, error.namespace, error.name)
        denial = Denial(*(each[:FIELD_CHARACTERS_MAX] for each in fields))
        namespace = user.name.removeprefix(SERVICE_ACCOUNT).partition(":")[0]
        now = to_timestamp(self._clock.now(), whole_seconds=True)
        event = Event(
            involved_object=ObjectReference(api_version="v1", kind="Pod", namespace=namespace, name=pod, uid=uid),
            type="Warning",
            reason=REASON,
            message=str(denial),
            source=EventSource(component=COMPONENT),
            reporting_component=COMPONENT,
            first_timestamp=now,
            last_timestamp=now,
            count=1,
        )
        event.metadata.namespace = namespace
        event.metadata.generate_name = f"{pod}-"
        event.metadata.annotations.update(denial.annotations)
        self._queue(event)

    def _admit(self, uid: str, permission: int) -> bool:
        now = self._clock.monotonic()
        while self._periods and next(iter(self._periods.values()))[0] + PERIOD_S <= now:
            self._periods.popitem(last=False)
        if uid not in self._periods and len(self._periods) >= PODS_MAX:
            return False
        _, reported = self._periods.setdefault(uid, (now, set()))
        if permission in reported or len(reported) >= EVENTS_PER_PERIOD_MAX:
            return False
        reported.add(permission)
        return True
