"""Which members a leader removes because of the lists in `cluster.raft.peers`."""

import pytest

from engine.raft.hello import Hello
from engine.raft.membership import Member, Membership
from engine.raft.reconfiguration import automatic_changes


@pytest.mark.parametrize(
    ("static", "joined", "lists", "removed"),
    [
        ("ABC", "", {"A": "AB", "B": "AB"}, "C"),
        ("ABC", "", {"A": "AB", "B": "ABC"}, ""),
        ("ABC", "", {"A": "A", "B": "ABC"}, ""),
        ("ABCDE", "", {"A": "ABC", "B": "ABC", "C": "ABC"}, "DE"),
        ("ABCDE", "", {"A": "ABC", "B": "ABC", "D": "ABCDE"}, ""),
        ("AB", "", {"A": "A", "B": "AB"}, "B"),
        ("AB", "", {"A": "A", "B": "B"}, ""),
        ("AB", "", {"A": "ABC", "B": "B"}, ""),
        ("AB", "C", {"A": "A", "B": "ABC", "C": "C"}, ""),
        ("A", "B", {"A": "A", "B": "B"}, ""),
    ],
)
def test_a_member_is_removed_only_by_agreement(static, joined, lists, removed):
    members = tuple(Member(name, name, is_static=name in static) for name in static + joined)
    current = Membership(version=2, members=members, log_id="log")
    hellos = {
        name: Hello(
            address=name,
            name=name,
            term=1,
            committed=current,
            latest=current,
            peers=frozenset(peers),
            is_empty=False,
            is_ready=True,
            is_tentative=False,
            has_leader=True,
        )
        for name, peers in lists.items()
    }
    changes = automatic_changes(hellos["A"], hellos)
    assert {name for change in changes for name in current.voters - change.voters} == set(removed)
