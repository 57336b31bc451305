"""The Secrets with names and passwords of users, which Ingresses name for HTTP's basic authentication."""

from __future__ import annotations

import asyncio
from collections import Counter
from collections.abc import Callable, Iterator

from steersman.client import Api
from steersman.clock import Clock
from steersman.controller.informer import Informer, Key
from steersman.core.v1 import Secret

from addons.ingress.routing.routes import SecretName

FILE = "auth"
# One namespace must not use up the memory that all share.
BYTES_MAX, NAMESPACE_MAX = 16 * 1024, 50


class PasswordFiles:
    """Follows these Secrets one by one, since the others are not for the ingress."""

    def __init__(self, api: Api, clock: Clock, on_change: Callable[[], None]) -> None:
        """Create it; `on_change` is called after changes."""
        self._api = api
        self._clock = clock
        self._on_change = on_change
        self._followed: dict[SecretName, tuple[Informer[Secret], asyncio.Task[None]]] = {}

    def follow(self, names: set[SecretName]) -> None:
        """Follow exactly these Secrets, up to the limit of each namespace."""
        counts: Counter[str] = Counter()
        chosen = set()
        for name in sorted(names):
            counts[name.namespace] += 1
            if counts[name.namespace] <= NAMESPACE_MAX:
                chosen.add(name)
        for name in self._followed.keys() - chosen:
            self._followed.pop(name)[1].cancel()
        for name in chosen - self._followed.keys():
            informer = Informer(
                self._api.secrets,
                namespace=name.namespace,
                field_selector=f"metadata.name={name.name}",
                clock=self._clock,
            )
            informer.on_change(lambda _old, _new: self._on_change())
            self._followed[name] = informer, asyncio.create_task(self._run(informer), name=f"passwords {name}")

    async def _run(self, informer: Informer[Secret]) -> None:
        async with asyncio.TaskGroup() as group:
            group.create_task(informer.run())
            await informer.synced()
            # Also if there is no such Secret.
            self._on_change()

    def close(self) -> None:
        """Follow none."""
        self.follow(set())

    def entries(self) -> Iterator[tuple[str, str]]:
        """Yield the entries of nginx."""
        for name in self._followed:
            text = self._text(name)
            if text:
                yield f"passwords {name}", text

    def problem(self, name: SecretName) -> str:
        """Return why nobody can log in; empty if the Secret has users."""
        followed = self._followed.get(name)
        if self._text(name) or (followed is not None and not followed[0].has_synced):
            return ""
        return f"Secret {name.name!r} is missing or has no htpasswd users in {FILE!r}, so all requests are refused"

    def _text(self, name: SecretName) -> str:
        followed = self._followed.get(name)
        found = followed[0].shared.get(Key(*name)) if followed is not None else None
        data = found.data.get(FILE, b"") if found is not None else b""
        return data.decode() if len(data) <= BYTES_MAX and data.isascii() else ""
