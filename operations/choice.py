"""The choice of the cluster that a command acts on."""

from __future__ import annotations

from collections.abc import Collection, Sequence
from dataclasses import dataclass
from enum import Enum, auto

from host.errors import ClusterError
from lab.layout import DEFAULT_NAME


class Kind(Enum):
    """The kinds of clusters, with their descriptions in messages."""

    NAMESPACES = "a lab of steer up"
    VIRTUAL = "a lab of virtual machines"
    INSTALLED = "installed on this machine"
    SSH = "a lab of machines that ssh reaches"
    SIMULATED = "simulated, and runs no containers"


class Effect(Enum):
    """The effect of a command on its cluster. The graver it is, the less is guessed."""

    READS = auto()
    CHANGES = auto()
    DESTROYS = auto()


class NoSuchCluster(ClusterError):
    """This machine has no cluster that the command could mean."""


class AmbiguousCluster(ClusterError):
    """The command could mean two clusters."""


@dataclass(frozen=True)
class Candidate:
    """A cluster that this machine can operate.

    Attributes:
        name: its name.
        kind: its kind.
        authorities: the public keys of its CA; empty: they cannot be read here.
    """

    name: str
    kind: Kind
    authorities: frozenset[bytes] = frozenset()


@dataclass(frozen=True)
class ContextFacts:
    """The client's context.

    Attributes:
        name: its name.
        authorities: the public keys of the CAs that it trusts; empty: they cannot be read.
        is_explicit: whether `--context` names it.
    """

    name: str
    authorities: frozenset[bytes] = frozenset()
    is_explicit: bool = False


def cluster_of(context: ContextFacts | None, here: Sequence[Candidate]) -> Candidate | None:
    """Return the cluster that a context leads to; None if that is elsewhere.

    Neither name nor CA decides alone: most clusters have a default name, and a restored copy has the original's CA.
    """
    if context is None:
        return None
    trusted = [each for each in here if each.authorities & context.authorities]
    unproven = [each for each in here if not (each.authorities and context.authorities)]
    named = (each for each in (*trusted, *unproven) if each.name == context.name)
    return next(named, trusted[0] if len(trusted) == 1 else None)


def choose(
    name: str | None, context: ContextFacts | None, here: Sequence[Candidate], kinds: Collection[Kind], effect: Effect
) -> Candidate:
    """Return the cluster of a name, or else of the context, or else the usual one: `lab`, or the installed cluster.

    Args:
        name: the value of `--name`.
        context: the context, if there is one.
        here: all clusters of this machine, labs first.
        kinds: the kinds that the command can act on.
        effect: the effect of the command.

    Raises:
        NoSuchCluster: none fits.
        AmbiguousCluster: the user has to name one.
    """
    current = cluster_of(context, here)
    usable = [each for each in here if each.kind in kinds]
    if name is not None:
        named = [each for each in usable if each.name == name]
        if not named:
            raise _missing(name, here)
        if current is not None and current in named:
            return current
        if len(named) > 1:
            both = " and one that is ".join(each.kind.value for each in named)
            raise AmbiguousCluster(f"{name!r} names a cluster that is {both}; choose with steer --context CONTEXT")
        return named[0]
    usual = next((each for each in usable if each.name == DEFAULT_NAME or each.kind is Kind.INSTALLED), None)
    wanted = current if current in usable else None
    chosen = wanted or usual
    if chosen is None:
        raise _missing(current.name if current else context.name if context else DEFAULT_NAME, here)
    if context is None:
        return chosen
    if wanted is None:
        is_doubtful = context.is_explicit or effect is not Effect.READS
    else:
        # Scripts count on reaching the usual cluster, and `steer up` changes the current context.
        is_doubtful = effect is Effect.DESTROYS and wanted != usual and not context.is_explicit
    if is_doubtful:
        choices = " or ".join(f"--name {each.name}" for each in (wanted, usual) if each)
        raise AmbiguousCluster(f"the current context is {context.name!r}; name the cluster with {choices}")
    return chosen


def _missing(name: str, here: Sequence[Candidate]) -> NoSuchCluster:
    if other := next((each for each in here if each.name == name), None):
        return NoSuchCluster(f"this command is not for the cluster {name!r}, which is {other.kind.value}; see --help")
    remedy = f"--name takes: {', '.join(each.name for each in here)}" if here else "steer up starts one"
    return NoSuchCluster(f"the cluster {name!r} does not exist on this machine; {remedy}")
