"""Rows of any kind, with the columns of `steer get -o wide`."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator, Callable, Sequence
from datetime import UTC, datetime
from typing import TYPE_CHECKING, Any

from steersman import kinds
from steersman.dashboard.v1 import TableRequest, TableResponse, TableRow
from steersman.rules import selectors

from steer.columns import registry
from steer.columns.cells import AGE, Column
from steer.dashboard.data import health
from steer.dashboard.data.live_kinds import LiveKinds
from steer.why.facts import moment_of

if TYPE_CHECKING:
    from steersman.dashboard.v1 import Health

ROWS_AT_ONCE = 500


async def table(live: LiveKinds, request: TableRequest) -> AsyncIterator[TableResponse]:
    """Yield the rows of a kind, then their changes."""
    kind = kinds.by_name(request.resource)
    columns = registry.columns(kind, wide=True, with_namespace=False)
    is_wanted = _filter(request)
    yield TableResponse(headings=[column.heading for column in columns])
    async with live.follow(kind, request.namespace) as changes:
        is_complete = False
        shown: set[str] = set()
        while True:
            changed = sorted(changes.take())
            for start in range(0, len(changed), ROWS_AT_ONCE):
                response = TableResponse()
                now = datetime.now(UTC)
                for key in changed[start : start + ROWS_AT_ONCE]:
                    obj = changes.objects.get(key)
                    if obj is not None and is_wanted(obj):
                        level, _ = changes.derived.get(health.of, key, obj)
                        response.rows.append(row(obj, level, columns, now))
                        shown.add(str(key))
                    elif str(key) in shown:
                        response.removed.append(str(key))
                        shown.discard(str(key))
                if response.rows or response.removed:
                    yield response
                await asyncio.sleep(0)
            if not is_complete:
                is_complete = True
                yield TableResponse(complete=True)
            await changes.wait()


def _filter(request: TableRequest) -> Callable[[Any], bool]:
    selector = selectors.parse(request.label_selector)

    def is_wanted(obj: Any) -> bool:
        return (
            (not request.namespace or obj.metadata.namespace in ("", request.namespace))
            and (not request.node or obj.spec.node_name == request.node)
            and selector.matches(obj.metadata.labels)
        )

    return is_wanted


def row(obj: Any, level: Health, columns: Sequence[Column], now: datetime) -> TableRow:
    """Return the row of an object."""
    metadata = obj.metadata
    return TableRow(
        key=f"{metadata.namespace}/{metadata.name}" if metadata.namespace else metadata.name,
        namespace=metadata.namespace,
        name=metadata.name,
        cells=["" if column is AGE else column.cell(obj, now) for column in columns],
        health=level,
        created=int(moment_of(obj).timestamp())
        if hasattr(obj, "involved_object")
        else metadata.creation_timestamp.seconds,
    )
