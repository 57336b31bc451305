"""The registry of one kind: everything that happens to an object between a request and the store.

    reader.py         get and list, from the watch cache or the store
    read_defaults.py  defaults for objects that another build stored
    creator.py        default -> admit -> validate -> write
    updater.py        the same for updates, each write guarded by the revision that was read
    applier.py        server-side apply: an update, or a create
    field_tracker.py  records the manager of each write in `managedFields`
    deleter.py        remove, or mark while a grace period or finalizers hold the object

gRPC and bytes are in `rpc/`, permissions in `authz/`, the rules of single kinds in `strategies/`.
"""

from __future__ import annotations

import steersman
from steersman import kinds
from steersman.kinds import Kind

from apiserver.registry.applier import ObjectApplier
from apiserver.registry.creator import ObjectCreator
from apiserver.registry.deleter import ObjectDeleter
from apiserver.registry.read_defaults import ReadDefaults
from apiserver.registry.reader import ObjectReader
from apiserver.registry.strategy import Strategy
from apiserver.registry.updater import ObjectUpdater
from apiserver.registry.write_steps import RegistryDeps, WriteSteps
from apiserver.storage.conversion import KindConversionStorage
from apiserver.storage.interface import KEY_ROOT


class Registry:
    """All objects of one kind.

    Attributes:
        prefix: prefix of the kind's keys in the store, ending in "/".
        cache: the kind's watch cache.
        field_paths: fields by which objects can be selected.
    """

    def __init__(self, kind: Kind, strategy: Strategy, deps: RegistryDeps) -> None:
        self.kind = kind
        self.strategy = strategy
        storage, stored_kind = deps.storage, kind
        if strategy.has_read_defaults:
            defaults = ReadDefaults(kind.message, strategy, steersman.__version__)
            storage = KindConversionStorage(storage, defaults.from_stored, defaults.to_stored)
        if strategy.conversion is not None:
            # Another kind's objects, shown as this kind.
            if strategy.conversion.stored is not None:
                stored_kind = kinds.of(strategy.conversion.stored)
            conversion = strategy.conversion
            storage = KindConversionStorage(storage, conversion.from_stored, conversion.to_stored)
        self.prefix = f"{KEY_ROOT}{stored_kind.qualified_plural}/"

        reader = ObjectReader(kind, strategy, storage, self.prefix, deps.freshness)
        self.cache = reader.cache
        deps.caches.add(self.cache)
        self.field_paths = reader.field_paths
        self.key, self.key_prefix, self.entry = reader.key, reader.key_prefix, reader.entry
        self.get, self.get_object, self.read = reader.get, reader.get_object, reader.read
        self.read_all, self.list_page, self.scan = reader.read_all, reader.list_page, reader.scan
        self.select = reader.select

        steps = WriteSteps(kind, strategy, storage, reader, deps)
        self.admit, self.now = steps.admit, steps.now
        creator, updater, deleter = ObjectCreator(steps), ObjectUpdater(steps), ObjectDeleter(steps)
        self.create = creator.create
        self.update, self.update_status, self.modify = updater.update, updater.update_status, updater.modify
        self.apply = ObjectApplier(steps, creator, updater).apply
        self.delete, self.check_preconditions = deleter.delete, deleter.check_preconditions

    @property
    def resource(self) -> str:
        """The kind's name in messages and RBAC rules, such as "deployments.apps"."""
        return self.kind.qualified_plural
