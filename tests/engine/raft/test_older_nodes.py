"""Tests how a node treats peers of older releases, whose hellos have no level."""

from types import SimpleNamespace

import pytest

from engine.core.version import LEVEL
from engine.raft.older_nodes import LoggedLevels, OlderNodes, find_older_nodes


def judge(sent, registered, *, is_migrated):
    """Judge the peers of n1. `sent` has the level in each peer's hello, or None for no hello."""
    hellos = [
        SimpleNamespace(address=address, level=level)
        for address, level in sent.items()
        if level is not None
    ]
    without_hello = [address for address, level in sent.items() if level is None]
    return find_older_nodes("n1", hellos, without_hello, LoggedLevels(is_migrated, registered))


@pytest.mark.parametrize("is_migrated", [False, True])
@pytest.mark.parametrize(
    ("sent", "registered"),
    [
        pytest.param({"n2": 0, "n3": 0}, {"n1": 7, "n2": 7, "n3": 7}, id="rolling upgrade"),
        pytest.param({"n2": LEVEL}, {"n1": 3, "n2": 3, "n3": 3}, id="all were stopped"),
        pytest.param({"n2": 0, "n3": LEVEL}, {"n1": 6, "n2": 7, "n3": 6}, id="skipped a release"),
    ],
)
def test_supported_peers_are_accepted(sent, registered, is_migrated):
    assert judge(sent, registered, is_migrated=is_migrated) == OlderNodes()


@pytest.mark.parametrize("level", [0, None])
def test_an_upgraded_cluster_refuses_an_older_node(level):
    found = judge({"n2": 0, "n3": level}, {"n2": 7, "n3": 6}, is_migrated=True)
    assert found == OlderNodes(refused=frozenset({"n3"}))
    (alarm,) = found.alarms()
    assert alarm.message.startswith("n3 runs a release older than 0.2.0, and is ignored: stop")


@pytest.mark.parametrize("sent", [{"n3": 0}, {"n3": None}, {"n2": 0}])
def test_a_node_writes_nothing_in_a_cluster_that_has_an_older_member(sent):
    found = judge(sent, {"n1": 6, "n2": 7, "n3": 6}, is_migrated=False)
    assert found.holds_proposals
    assert found.obstacle.startswith("cannot run beside n3, whose release is older than 0.2.0: ")


def test_an_empty_node_writes_nothing_until_the_log_shows_the_release_of_its_peers():
    assert judge({"n2": 0}, {}, is_migrated=False) == OlderNodes(holds_proposals=True)
