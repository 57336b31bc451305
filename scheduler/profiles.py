"""Profiles of a scheduler process: by name with the default plugins, or from a configuration file."""

from __future__ import annotations

import random
from collections.abc import Iterable, Mapping
from importlib import metadata
from pathlib import Path
from typing import Any

import structlog
from steersman._yaml.text import SyntaxProblem, Unquoted, UnreadableText, load_file
from steersman.server.run import StartError

from scheduler import config
from scheduler.columns.cluster import Cluster
from scheduler.config import ConfigurationError, Factory
from scheduler.core.framework import Framework, Profile
from scheduler.core.scheduler import Scheduler
from scheduler.model.reasons import Reasons
from scheduler.plugins.checked_plugin import CheckedPlugin
from scheduler.plugins.plugin import Plugin
from scheduler.plugins.registry import defaults
from scheduler.time_limit import TimeLimit

log = structlog.get_logger(__name__)

PLUGIN_TIMEOUT_S = 1.0
ENTRY_POINTS = "steersman.scheduler.plugins"


def make_scheduler(profiles: Iterable[str | Profile], reasons: Reasons, source: random.Random) -> Scheduler:
    """Create a scheduler for profiles; a profile given by name alone has the default plugins."""
    cluster = Cluster()
    frameworks = {}
    for entry in profiles:
        profile = Profile(entry, defaults(reasons)) if isinstance(entry, str) else entry
        frameworks[profile.name] = Framework(profile, cluster, reasons, source)
    return Scheduler(cluster, frameworks)


def out_of_tree_plugins() -> dict[str, Factory]:
    """Return the plugins of other packages by entry point; each is imported when a profile first uses it.

    An entry point names a callable that takes `Reasons` and the plugin's arguments and returns a `Plugin`. Its calls
    may take `PLUGIN_TIMEOUT_S` at most.
    """
    time_limit = TimeLimit(PLUGIN_TIMEOUT_S)

    def factory(entry: metadata.EntryPoint) -> Factory:
        def make(reasons: Reasons, args: Mapping[str, Any]) -> Plugin:
            try:
                plugin = entry.load()(reasons, args)
            except Exception as error:
                raise StartError(f"plugin {entry.name} ({entry.value}) cannot be made: {error}") from error
            if not isinstance(plugin, Plugin):
                raise StartError(f"plugin {entry.name} ({entry.value}) is not a scheduler.plugins.plugin.Plugin")
            return CheckedPlugin(plugin, time_limit.limit)

        return make

    return {entry.name: factory(entry) for entry in metadata.entry_points(group=ENTRY_POINTS)}


def read_profiles(path: Path, reasons: Reasons) -> tuple[Profile, ...]:
    """Read the profiles of a KubeSchedulerConfiguration file; log a warning for each setting without effect.

    Raises:
        StartError: the file is unreadable or invalid.
    """
    try:
        document = load_file(path, Unquoted.PREFER_TEXT)
        found, warnings = config.profiles(document, reasons, out_of_tree_plugins())
    except OSError as error:
        raise StartError(f"cannot read {path}: {error.strerror}") from error
    except (SyntaxProblem, UnreadableText) as error:
        raise StartError(f"{path} is not YAML: {error}") from error
    except ConfigurationError as error:
        raise StartError(f"{path}: {error}") from error
    for warning in warnings:
        log.warning("configuration warning", path=str(path), warning=warning)
    return found
