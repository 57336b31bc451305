"""Commands act on the cluster of their name or context, and never change one that was not meant."""

from dataclasses import replace

import pytest

from operations.choice import AmbiguousCluster, Candidate, ContextFacts, Effect, Kind, NoSuchCluster, choose

LAB = Candidate("lab", Kind.NAMESPACES, frozenset([b"lab"]))
SECOND = Candidate("second", Kind.NAMESPACES, frozenset([b"second"]))
SHOP = Candidate("shop", Kind.INSTALLED, frozenset([b"shop"]))
VIRTUAL = Candidate("vm", Kind.VIRTUAL)
COPY = replace(LAB, name="copy")
HERE = [LAB, SECOND, VIRTUAL, SHOP]
FOREIGN = frozenset([b"foreign"])


def context_of(cluster, **changes):
    return replace(ContextFacts(cluster.name, cluster.authorities), **changes)


@pytest.mark.parametrize(
    ("context", "here", "expected"),
    [
        pytest.param(context_of(SHOP), HERE, SHOP, id="a control plane that has a lab"),
        pytest.param(context_of(SECOND, name="alice"), HERE, SECOND, id="a user of a second lab"),
        pytest.param(context_of(VIRTUAL, authorities=FOREIGN), HERE, VIRTUAL, id="a CA that is not on this machine"),
        pytest.param(context_of(COPY), [LAB, COPY], COPY, id="a restored copy"),
        pytest.param(None, [SECOND, SHOP], SHOP, id="no context"),
    ],
)
def test_without_a_name_the_context_decides(context, here, expected):
    assert choose(None, context, here, list(Kind), Effect.CHANGES) == expected


@pytest.mark.parametrize("name", ["elsewhere", "shop"])
def test_with_the_context_of_a_cluster_elsewhere_the_local_one_is_only_read(name):
    context = ContextFacts(name, FOREIGN)
    assert choose(None, context, [SHOP], list(Kind), Effect.READS) == SHOP
    for given, effect in ((context, Effect.CHANGES), (replace(context, is_explicit=True), Effect.READS)):
        with pytest.raises(AmbiguousCluster, match=r"with --name shop$"):
            choose(None, given, [SHOP], list(Kind), effect)


@pytest.mark.parametrize(
    ("current", "here", "remedy"),
    [
        (SECOND, HERE, "--name second or --name lab$"),
        (SECOND, [SECOND], "--name second$"),
        (SHOP, HERE, "h --name lab$"),
    ],
)
def test_a_destructive_command_asks_for_the_name(current, here, remedy):
    with pytest.raises(AmbiguousCluster, match=remedy):
        choose(None, context_of(current), here, [Kind.NAMESPACES], Effect.DESTROYS)


@pytest.mark.parametrize("context", [None, context_of(LAB), context_of(LAB, name="alice")])
def test_a_destructive_command_needs_no_name_without_a_doubt(context):
    assert choose(None, context, HERE, [Kind.NAMESPACES], Effect.DESTROYS) == LAB


def test_a_name_of_two_clusters_needs_the_context():
    here = [replace(LAB, name="shop"), SHOP]
    assert choose("shop", context_of(SHOP), here, list(Kind), Effect.CHANGES) == SHOP
    with pytest.raises(AmbiguousCluster, match="--context"):
        choose("shop", None, here, list(Kind), Effect.READS)


def test_a_command_for_labs_says_that_a_cluster_is_of_another_kind():
    with pytest.raises(NoSuchCluster, match="'shop', which is installed on this machine"):
        choose("shop", None, HERE, [Kind.NAMESPACES], Effect.READS)
