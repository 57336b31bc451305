"""Profiles and extenders from a KubeSchedulerConfiguration.

    apiVersion: kubescheduler.config.k8s.io/v1
    kind: KubeSchedulerConfiguration
    profiles:
    - schedulerName: packed
      plugins:
        score:
          disabled: [{name: ImageLocality}]
          enabled: [{name: NodeResourcesFit, weight: 5}]
      pluginConfig:
      - name: NodeResourcesFit
        args: {scoringStrategy: {type: MostAllocated}}
    extenders:                       # gRPC services, see extender.proto
    - {name: rack-planner, address: "planner:9000", weight: 2, ignorable: true, timeoutSeconds: 2}

Invalid settings are rejected with their path; settings without effect here cause a warning.
"""

from __future__ import annotations

import itertools
from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass, field, replace
from typing import Any

from steersman.core.v1 import NodeAffinity as NodeAffinityMessage
from steersman.messages import codec
from steersman.rules.pods.node_affinity import node_term

from scheduler.core.framework import Profile
from scheduler.model.extender import ExtenderSpec
from scheduler.model.pod import DEFAULT_SCHEDULER
from scheduler.model.reasons import Reasons
from scheduler.plugins.inter_pod_affinity import InterPodAffinity
from scheduler.plugins.node_affinity import NodeAffinity
from scheduler.plugins.node_resources_balanced import NodeResourcesBalancedAllocation
from scheduler.plugins.node_resources_fit import LEAST, MOST, RATIO, NodeResourcesFit, ScoringStrategy
from scheduler.plugins.plugin import Plugin
from scheduler.plugins.pod_topology_spread import SYSTEM_DEFAULTS, Default, PodTopologySpread
from scheduler.plugins.registry import CLASSES, WEIGHTS
from scheduler.plugins.volumes.volume_binding import BIND_TIMEOUT_S, VolumeBinding

API_VERSION, KIND = "kubescheduler.config.k8s.io/v1", "KubeSchedulerConfiguration"
PREEMPTION = "DefaultPreemption"
# kube-scheduler's plugins whose function is built in here, so that they cannot be replaced.
BUILT_IN = frozenset({"PrioritySort", "SchedulingGates", "DefaultBinder", PREEMPTION})
WITHOUT_EFFECT = {
    "parallelism": "all nodes are filtered at once",
    "percentageOfNodesToScore": "all nodes are always scored",
    "clientConnection": "the connection is configured by --config",
    "leaderElection": "a single instance decides",
    "enableProfiling": "there is no profiling endpoint",
    "enableContentionProfiling": "there is no profiling endpoint",
}
POINTS_WITHOUT_EFFECT = frozenset(
    {
        "preEnqueue",
        "queueSort",
        "preFilter",
        "postFilter",
        "preScore",
        "reserve",
        "permit",
        "preBind",
        "bind",
        "postBind",
    }
)

Factory = Callable[[Reasons, Mapping[str, Any]], Plugin]


class ConfigurationError(ValueError):
    """A configuration is invalid.

    Attributes:
        path: path of the invalid field, such as "profiles[0].plugins.score.enabled[1].name".
        reason: the cause.
    """

    def __init__(self, path: str, reason: str) -> None:
        super().__init__(f"{path}: {reason}" if path else reason)
        self.path = path
        self.reason = reason


@dataclass
class ConfigSection:
    """A mapping of the configuration that is read field by field; `finish` rejects fields that were not read."""

    data: Mapping[str, Any]
    path: str
    _read: set[str] = field(default_factory=set)

    @classmethod
    def of(cls, data: Any, path: str) -> ConfigSection:
        """Create a section; raise ConfigurationError if the data is not a mapping."""
        if not isinstance(data, Mapping):
            raise ConfigurationError(path, f"a mapping is expected, not {codec.describe(data)}")
        return cls(data, path)

    def at(self, name: str) -> str:
        """Return the path of a field."""
        return f"{self.path}.{name}" if self.path else name

    def take(self, name: str, kind: type, default: Any) -> Any:
        """Return a field's value, or the default if it is absent."""
        self._read.add(name)
        value = self.data.get(name)
        if value is None:
            return default
        if not isinstance(value, kind) or (kind is int and isinstance(value, bool)):
            words = {str: "a string", int: "a number", bool: "true or false", list: "a list", dict: "a mapping"}
            raise ConfigurationError(self.at(name), f"{words[kind]} is expected, not {codec.describe(value)}")
        return value

    def between(self, name: str, low: int, high: int, default: int) -> int:
        """Return a number and check its range."""
        value: int = self.take(name, int, default)
        if not low <= value <= high:
            raise ConfigurationError(self.at(name), f"{value} is not from {low} to {high}")
        return value

    def section(self, name: str) -> ConfigSection:
        """Return a nested mapping; an empty one if it is absent."""
        return ConfigSection.of(self.take(name, dict, {}), self.at(name))

    def sections(self, name: str) -> Iterator[ConfigSection]:
        """Yield the mappings of a list."""
        for position, entry in enumerate(self.take(name, list, [])):
            yield ConfigSection.of(entry, f"{self.at(name)}[{position}]")

    def finish(self) -> None:
        """Reject unknown fields, which are those that were not read."""
        for name in self.data:
            if name not in self._read:
                known = ", ".join(sorted(self._read))
                raise ConfigurationError(self.at(name), f"unknown field; known here: {known}")


def fit(reasons: Reasons, args: Mapping[str, Any], path: str) -> Plugin:
    """Create the plugin from NodeResourcesFitArgs."""
    section = ConfigSection.of(args, path)
    strategy = section.section("scoringStrategy")
    kind = strategy.take("type", str, LEAST)
    if kind not in (LEAST, MOST, RATIO):
        raise ConfigurationError(strategy.at("type"), f"{kind!r} is none of {LEAST}, {MOST}, {RATIO}")
    weights = resources(strategy) or ScoringStrategy().weights
    ratio = strategy.section("requestedToCapacityRatio")
    shape = tuple(
        (point.between("utilization", 0, 100, 0), point.between("score", 0, 10, 0)) for point in ratio.sections("shape")
    )
    if any(later[0] <= earlier[0] for earlier, later in itertools.pairwise(shape)):
        raise ConfigurationError(ratio.at("shape"), "utilization must grow from point to point")
    if kind == RATIO and not shape:
        raise ConfigurationError(ratio.at("shape"), "at least one point is required")
    ignored = frozenset(map(str, section.take("ignoredResources", list, [])))
    groups = frozenset(map(str, section.take("ignoredResourceGroups", list, [])))
    strategy.finish()
    section.finish()
    return NodeResourcesFit(
        reasons,
        strategy=ScoringStrategy(kind, weights, shape or ScoringStrategy().shape),
        ignored=ignored,
        ignored_groups=groups,
    )


def resources(section: ConfigSection) -> tuple[tuple[str, int], ...]:
    """Read a list of resources with weights."""
    result = []
    for entry in section.sections("resources"):
        name = entry.take("name", str, "")
        if not name:
            raise ConfigurationError(entry.at("name"), "required")
        result.append((name, entry.between("weight", 1, 100, 1)))
        entry.finish()
    return tuple(result)


def balanced(reasons: Reasons, args: Mapping[str, Any], path: str) -> Plugin:
    """Create the plugin from NodeResourcesBalancedAllocationArgs."""
    section = ConfigSection.of(args, path)
    names = tuple(name for name, _ in resources(section))
    section.finish()
    return (
        NodeResourcesBalancedAllocation(reasons, resources=names) if names else NodeResourcesBalancedAllocation(reasons)
    )


def node_affinity(reasons: Reasons, args: Mapping[str, Any], path: str) -> Plugin:
    """Create the plugin from NodeAffinityArgs."""
    section = ConfigSection.of(args, path)
    added = section.take("addedAffinity", dict, None)
    section.finish()
    if added is None:
        return NodeAffinity(reasons)
    try:
        message = codec.decode(NodeAffinityMessage, added)
    except ValueError as error:
        raise ConfigurationError(section.at("addedAffinity"), str(error)) from error
    preferred = tuple(
        (one.weight, term)
        for one in message.preferred_during_scheduling_ignored_during_execution
        if one.weight and (term := node_term(one.preference)) is not None
    )
    if not message.HasField("required_during_scheduling_ignored_during_execution"):
        return NodeAffinity(reasons, added_preferred=preferred)
    required = message.required_during_scheduling_ignored_during_execution.node_selector_terms
    terms = tuple(term for term in map(node_term, required) if term is not None)
    return NodeAffinity(reasons, added=terms, added_preferred=preferred)


def topology_spread(reasons: Reasons, args: Mapping[str, Any], path: str) -> Plugin:
    """Create the plugin from PodTopologySpreadArgs."""
    section = ConfigSection.of(args, path)
    kind = section.take("defaultingType", str, "System")
    defaults = []
    for entry in section.sections("defaultConstraints"):
        key = entry.take("topologyKey", str, "")
        if not key:
            raise ConfigurationError(entry.at("topologyKey"), "required")
        if entry.take("whenUnsatisfiable", str, "ScheduleAnyway") != "ScheduleAnyway":
            raise ConfigurationError(entry.at("whenUnsatisfiable"), "only ScheduleAnyway can be a default here")
        defaults.append(Default(key, entry.between("maxSkew", 1, 2**31 - 1, 1)))
        entry.finish()
    section.finish()
    if kind == "System" and defaults:
        raise ConfigurationError(section.at("defaultConstraints"), "defaultingType List is needed for a list")
    if kind not in ("System", "List"):
        raise ConfigurationError(section.at("defaultingType"), f"{kind!r} is neither System nor List")
    return PodTopologySpread(reasons, defaults=SYSTEM_DEFAULTS if kind == "System" else tuple(defaults))


def pod_affinity(reasons: Reasons, args: Mapping[str, Any], path: str) -> Plugin:
    """Create the plugin from InterPodAffinityArgs."""
    section = ConfigSection.of(args, path)
    plugin = InterPodAffinity(
        reasons,
        hard_weight=section.between("hardPodAffinityWeight", 0, 100, 1),
        ignore_preferred_of_existing=section.take("ignorePreferredTermsOfExistingPods", bool, False),
    )
    section.finish()
    return plugin


def volume_binding(reasons: Reasons, args: Mapping[str, Any], path: str) -> Plugin:
    """Create the plugin from VolumeBindingArgs."""
    section = ConfigSection.of(args, path)
    plugin = VolumeBinding(reasons, timeout_s=section.between("bindTimeoutSeconds", 0, 2**31 - 1, BIND_TIMEOUT_S))
    section.finish()
    return plugin


WITH_ARGUMENTS: Mapping[str, Callable[[Reasons, Mapping[str, Any], str], Plugin]] = {
    NodeResourcesFit.name: fit,
    NodeResourcesBalancedAllocation.name: balanced,
    NodeAffinity.name: node_affinity,
    PodTopologySpread.name: topology_spread,
    InterPodAffinity.name: pod_affinity,
    VolumeBinding.name: volume_binding,
}


@dataclass
class PluginSelection:
    """The enabled plugins of a profile.

    Attributes:
        weights: score weight by plugin, in filter order.
        filters: plugins that filter.
        scores: plugins that score.
        preemption: whether the profile's pods may preempt others.
    """

    weights: dict[str, int]
    filters: set[str]
    scores: set[str]
    preemption: bool = True


def _extenders(top: ConfigSection) -> tuple[ExtenderSpec, ...]:
    found: dict[str, ExtenderSpec] = {}
    for section in top.sections("extenders"):
        address = section.take("address", str, "")
        if not address:
            hint = "; extenders are gRPC services here" if "urlPrefix" in section.data else ""
            raise ConfigurationError(section.at("address"), f"required{hint}")
        spec = ExtenderSpec(
            name=section.take("name", str, address),
            address=address,
            server_name=section.take("serverName", str, ""),
            weight=section.between("weight", 0, 100, 1),
            ignorable=section.take("ignorable", bool, False),
            timeout_s=section.between("timeoutSeconds", 1, 60, 5),
            resources=frozenset(map(str, section.take("managedResources", list, []))),
        )
        section.finish()
        if spec.name in found or spec.name in CLASSES:
            raise ConfigurationError(section.at("name"), f"{spec.name!r} is there already")
        found[spec.name] = spec
    return tuple(found.values())


def profiles(
    document: Any, reasons: Reasons, out_of_tree: Mapping[str, Factory] | None = None
) -> tuple[tuple[Profile, ...], list[str]]:
    """Return the profiles of a configuration, and warnings about settings without effect.

    Args:
        document: the parsed YAML document.
        reasons: assigns numbers to the plugins' reasons.
        out_of_tree: factories of out-of-tree plugins by name.

    Raises:
        ConfigurationError: the configuration is invalid.
    """
    top = ConfigSection.of(document, "")
    for name, expected in (("apiVersion", API_VERSION), ("kind", KIND)):
        given = top.take(name, str, "")
        if given != expected:
            raise ConfigurationError(name, f"{given!r} is not {expected}")
    warnings = []
    for name, why in WITHOUT_EFFECT.items():
        if top.data.get(name) is not None:
            top.take(name, object, None)
            warnings.append(f"{name} has no effect: {why}")
    extenders = _extenders(top)
    made: dict[str, Profile] = {}
    for section in top.sections("profiles"):
        profile = _profile(section, reasons, out_of_tree or {}, warnings)
        if profile.name in made:
            raise ConfigurationError(section.at("schedulerName"), f"{profile.name!r} is there already")
        made[profile.name] = replace(profile, extenders=extenders)
    top.finish()
    if not made:
        raise ConfigurationError("profiles", "at least one is required")
    return tuple(made.values()), warnings


def _profile(
    section: ConfigSection, reasons: Reasons, out_of_tree: Mapping[str, Factory], warnings: list[str]
) -> Profile:
    name = section.take("schedulerName", str, DEFAULT_SCHEDULER)
    if section.data.get("percentageOfNodesToScore") is not None:
        section.take("percentageOfNodesToScore", int, 0)
        warnings.append(f"{section.at('percentageOfNodesToScore')} has no effect: all nodes are always scored")
    selection = PluginSelection(dict(WEIGHTS), set(WEIGHTS), set(WEIGHTS))
    points = section.section("plugins")
    for point in ("multiPoint", "filter", "score"):
        _select(points.section(point), point, selection, out_of_tree)
    for point in POINTS_WITHOUT_EFFECT:
        if points.data.get(point) is not None:
            taken = points.section(point)
            warnings.append(f"{taken.path} has no effect: only multiPoint, filter and score can be chosen")
    points.finish()
    arguments: dict[str, tuple[Mapping[str, Any], str]] = {}
    for entry in section.sections("pluginConfig"):
        configured = _known(entry, out_of_tree)
        arguments[configured] = entry.take("args", dict, {}), entry.at("args")
        entry.finish()
    section.finish()
    chosen = []
    for plugin_name, weight in selection.weights.items():
        args, path = arguments.get(plugin_name, ({}, f"{section.path}.pluginConfig"))
        args = {key: value for key, value in args.items() if key not in ("apiVersion", "kind")}
        plugin = _make(plugin_name, reasons, args, path, out_of_tree)
        plugin.filters = plugin.filters and plugin_name in selection.filters
        plugin.scores = plugin.scores and plugin_name in selection.scores
        chosen.append((plugin, weight))
    return Profile(name, tuple(chosen), preemption=selection.preemption)


def _make(
    name: str, reasons: Reasons, args: Mapping[str, Any], path: str, out_of_tree: Mapping[str, Factory]
) -> Plugin:
    if name in out_of_tree:
        return out_of_tree[name](reasons, args)
    if name in WITH_ARGUMENTS:
        return WITH_ARGUMENTS[name](reasons, args, path)
    if args:
        raise ConfigurationError(path, f"{name} has no arguments")
    return CLASSES[name](reasons)


def _known(entry: ConfigSection, out_of_tree: Mapping[str, Factory]) -> str:
    name: str = entry.take("name", str, "")
    if name not in CLASSES and name not in out_of_tree and name not in BUILT_IN and name != "*":
        known = ", ".join(sorted({*CLASSES, *out_of_tree, *BUILT_IN}))
        raise ConfigurationError(entry.at("name"), f"unknown plugin {name!r}; known are {known}")
    return name


def _select(section: ConfigSection, point: str, selection: PluginSelection, out_of_tree: Mapping[str, Factory]) -> None:
    used = {"filter": [selection.filters], "score": [selection.scores]}.get(
        point, [selection.filters, selection.scores]
    )
    for entry in section.sections("disabled"):
        name = _known(entry, out_of_tree)
        entry.finish()
        if name in (PREEMPTION, "*") and point == "multiPoint":
            selection.preemption = False
        for some in used:
            some -= set(selection.weights) if name == "*" else {name}
    for entry in section.sections("enabled"):
        name = _known(entry, out_of_tree)
        weight = entry.between("weight", 0, 100, 0)
        entry.finish()
        if name == PREEMPTION:
            selection.preemption = True
        elif name not in BUILT_IN:
            for some in used:
                some.add(name)
            selection.weights[name] = weight or selection.weights.get(name) or WEIGHTS.get(name) or 1
    section.finish()
