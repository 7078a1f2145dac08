"""Which of two clusters gives way after a restore."""

import pytest
from msgspec.structs import replace

from engine.raft.hello import Hello, find_exclusion
from engine.raft.membership import Member, Membership

RESTORED_US = 100
ORIGINAL = Membership(version=2, members=tuple(map(Member, "ABC")), cluster_id="c", log_id="log")


def hello(address, membership, up_since_us):
    return Hello(
        address=address,
        name=address,
        term=1,
        committed=membership,
        latest=membership,
        peers=frozenset(),
        is_empty=False,
        is_ready=True,
        is_tentative=False,
        has_leader=True,
        up_since_us=up_since_us,
    )


@pytest.mark.parametrize("backup", [ORIGINAL, Membership()], ids=["current", "older release"])
@pytest.mark.parametrize(
    ("up_since_us", "restored_nodes", "loser"),
    [(RESTORED_US - 1, "C", "C"), (RESTORED_US + 1, "C", "A"), (RESTORED_US - 1, "CD", "A")],
)
def test_exactly_one_cluster_stops(backup, up_since_us, restored_nodes, loser):
    members = tuple(map(Member, restored_nodes))
    successor = replace(backup.successor(), members=members, restored_us=RESTORED_US)
    old, restored = hello("A", ORIGINAL, up_since_us), hello("C", successor, RESTORED_US + 1)
    pairs = ((old, restored), (restored, old))
    assert [own.address for own, peer in pairs if find_exclusion(own, peer)] == [loser]


def test_a_new_region_and_its_restores_never_stop_the_original():
    region = replace(ORIGINAL.successor(), former_log_ids=())
    for membership in (region, region.successor()):
        grown = replace(membership, members=tuple(map(Member, "CD")))
        assert not find_exclusion(hello("A", ORIGINAL, 1), hello("C", grown, 1))
