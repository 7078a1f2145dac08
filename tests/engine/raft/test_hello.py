"""Which of two clusters gives way after a restore."""

import pytest
from msgspec.structs import replace

from engine.raft.hello import Hello, find_exclusion, find_rival
from engine.raft.membership import Member, Membership

RESTORED_US = 100
ORIGINAL = Membership(version=2, members=tuple(map(Member, "ABC")), cluster_id="c", log_id="log")


def hello(address, membership):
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
    )


@pytest.mark.parametrize("backup", [ORIGINAL, Membership()], ids=["current", "older release"])
@pytest.mark.parametrize("restored_nodes", ["C", "CD"])
def test_the_old_cluster_stops_once_its_successor_has_led(backup, restored_nodes):
    members = tuple(map(Member, restored_nodes))
    successor = replace(backup.successor(), members=members, restored_us=RESTORED_US)
    old, restored = hello("A", ORIGINAL), hello("C", successor)
    pairs = ((old, restored), (restored, old))
    assert [own.address for own, peer in pairs if find_exclusion(own, peer)] == ["A"]


def test_a_new_region_and_its_restores_never_stop_the_original():
    region = replace(ORIGINAL.successor(), former_log_ids=())
    for membership in (region, region.successor()):
        grown = replace(membership, members=tuple(map(Member, "CD")))
        assert not find_exclusion(hello("A", ORIGINAL), hello("C", grown))


@pytest.mark.parametrize("is_recovered", [False, True])
def test_a_restore_gives_way_to_a_running_cluster_but_a_recovery_does_not(is_recovered):
    successor = replace(ORIGINAL.successor(), members=(Member("C"),), is_recovered=is_recovered)
    assert bool(find_rival(hello("C", successor), [hello("A", ORIGINAL)])) is not is_recovered
