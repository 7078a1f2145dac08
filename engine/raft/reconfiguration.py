"""Decides which membership a leader writes next, and whether a change is safe.

Every function takes the hellos of the nodes that currently respond, including the leader's own.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping

from msgspec.structs import replace

from engine.raft.hello import Hello
from engine.raft.membership import Member, Membership, new_identifier

Hellos = Mapping[str, Hello]

NO_IDENTITY = (
    "the cluster has no ID yet; it gets one once all nodes in cluster.raft.peers are upgraded, "
    "connected and have the same list"
)


def refusal(leader: Hello, wanted: Membership, hellos: Hellos) -> str:
    """Return why a leader must not write a membership now, or "" if it may."""
    current = leader.latest
    same_log = {address for address, hello in hellos.items() if hello.log_id == leader.log_id}
    # A node can still lose an identity that it has only appended, and would then be shut out.
    has_stored_id = {address for address in same_log if hellos[address].committed.version}
    if not wanted.log_id or (current.version == 1 and not wanted.voters <= has_stored_id):
        return NO_IDENTITY
    if wanted.voters == current.voters:
        return ""
    if len(wanted.voters ^ current.voters) > 1:
        return "only one voter can be added or removed at a time"
    if not wanted.voters:
        return "a cluster's last node cannot be removed"
    absent = [
        member.name
        for member in wanted.members
        if member.is_voter and not (member.address in same_log and hellos[member.address].is_ready)
    ]
    return quorum_refusal(absent) if 2 * len(absent) >= len(wanted.voters) else ""


def quorum_refusal(absent: list[str]) -> str:
    return (
        "the cluster would lose its quorum, because these nodes are down or catching up: "
        f"{', '.join(absent)}; start or remove them first"
    )


def automatic_changes(leader: Hello, hellos: Hellos) -> Iterator[Membership]:
    """Yield the memberships that a leader should write without a request, most urgent first."""
    current = leader.latest
    if not current.version:
        yield from _first_membership(leader, hellos)
        return
    if not current.is_confirmed:
        yield current
    ready = [a for a in current.addresses & hellos.keys() if hellos[a].is_ready]
    lacks_third = len(current.voters) == 1 and len(ready) < 3
    for member in current.members:
        hello = hellos.get(member.address)
        if hello is None or hello.log_id != leader.log_id:
            continue
        if hello.member_id not in ("", member.id):
            yield current.with_member(replace(member, assigned_id=hello.member_id))
        if hello.is_ready and not member.is_voter and not (member.awaits_third and lacks_third):
            yield current.with_member(replace(member, is_voter=True, awaits_third=False))
        if hello.name != member.name and current.find(hello.name) is None:
            yield current.with_member(replace(member, name=hello.name))
    yield from _changes_in_settings(leader, hellos)
    # A new peer that has not started yet may be a former member, which is added when it responds.
    has_met_new_peers = leader.new_peers and leader.new_peers.issubset(hellos)
    if current.former_members or (len(current.voters) == 1 and has_met_new_peers):
        yield replace(current, former_members=(), known_peers=tuple(sorted(leader.peers)))


def _first_membership(leader: Hello, hellos: Hellos) -> Iterator[Membership]:
    """Yield an identity for the cluster, once all of its nodes can store one and agree on peers."""
    addresses = tuple(sorted(leader.peers))
    nodes = [hellos.get(address) for address in addresses]
    if all(node and node.peers == leader.peers and node.shares_log(leader) for node in nodes):
        yield Membership(
            members=tuple(Member(address, hellos[address].name) for address in addresses),
            cluster_id=new_identifier(),
            log_id=new_identifier(),
            known_peers=addresses,
        )


def _changes_in_settings(leader: Hello, hellos: Hellos) -> Iterator[Membership]:
    """Yield the changes that follow from `cluster.raft.peers`. One node's typo causes none."""
    current = leader.latest
    static = {member.address for member in current.members if member.is_static}
    voters = static & current.voters
    lists = {
        address: hellos[address].peers
        for address in sorted(voters & hellos.keys())
        if hellos[address].log_id == leader.log_id
    }
    if not lists:
        return
    # Of two nodes, only the one that stays gets a new list. The other must show that it is new.
    is_pair = len(current.voters) == 2 and current.voters in lists.values()
    for peers in lists.values():
        agrees = [lists[address] == peers for address in peers if address in lists]
        if all(agrees) and (2 * len(agrees) > len(voters) or is_pair):
            yield from map(current.without, sorted(static - peers))

    listed_by_all = frozenset.intersection(*lists.values())
    for address in sorted((listed_by_all - current.addresses) & hellos.keys()):
        hello = hellos[address]
        # A node that was removed by a command is still listed, and must stay removed.
        is_listed_again = hello.log_id == leader.log_id and address not in current.known_peers
        if (hello.is_empty or is_listed_again) and current.find(hello.name) is None:
            learner = Member(address, hello.name, is_voter=False)
            if learner.id in leader.moves:  # a member has taken this address's ID with it
                member_id = new_identifier() if hello.is_empty else hello.member_id
                learner = replace(learner, assigned_id=member_id)
            added = current.with_member(learner)
            yield replace(added, known_peers=tuple(sorted({*current.known_peers, address})))

    in_use = current.addresses.union(*lists.values())
    if not in_use.issuperset(current.known_peers):
        yield replace(current, known_peers=tuple(sorted(in_use.intersection(current.known_peers))))
