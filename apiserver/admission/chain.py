"""The admission chain that every write passes."""

from __future__ import annotations

from collections.abc import Sequence
from functools import cache
from typing import Any

from apiserver.admission.plugin import AdmissionPlugin, WriteAttributes
from apiserver.audit.annotations import annotate
from apiserver.watchcache.watcher import CacheEntry


class AdmissionChain:
    """Runs admission plugins in order.

    Registries write through the chain, and plugins read registries. So the chain is created empty, the registries are
    created on it, and then `use` sets the plugins.
    """

    def __init__(self) -> None:
        self._plugins: Sequence[AdmissionPlugin] = ()
        self._plugins_for = cache(self._find)
        self._in_use: dict[AdmissionPlugin, bool] = {}

    def use(self, plugins: Sequence[AdmissionPlugin]) -> None:
        """Set the plugins."""
        self._plugins = plugins
        self._plugins_for.cache_clear()
        for plugin in plugins:
            for objects in plugin.configuration():
                objects.observe(self._on_configuration_change)

    def _on_configuration_change(self, old: CacheEntry | None, new: CacheEntry | None) -> None:
        if old is None or new is None:
            self._in_use.clear()

    def _find(self, resource: str, operation: str) -> tuple[AdmissionPlugin, ...]:
        """Return the plugins that see an operation on a kind."""
        return tuple(plugin for plugin in self._plugins if plugin.sees(resource, operation))

    async def admit(self, write: WriteAttributes[Any]) -> None:
        """Pass a write, or the start of a stream, through the plugins that see it. Raises as `admit` of a plugin."""
        for plugin in self._plugins_for(write.kind.qualified_plural, write.operation):
            # Decided at its turn: the first quota or policy may arrive while the write waits for a webhook.
            if plugin not in self._in_use:
                self._in_use[plugin] = _is_in_use(plugin)
            if self._in_use[plugin]:
                await plugin.admit(write)
        for name, text in write.audit_annotations.items():
            annotate(name, text)


def _is_in_use(plugin: AdmissionPlugin) -> bool:
    caches = plugin.configuration()
    return not caches or any(map(len, caches))
