"""Exchanges hellos, and keeps Raft messages from crossing between clusters.

The rules are in `engine/raft/hello.py`. Those for peers of older releases are in
`engine/raft/older_nodes.py`.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable
from typing import Any, Final

from msgspec.structs import replace

from engine.core.alarms import Alarm
from engine.core.version import LEVEL
from engine.raft.hello import (
    Hello,
    conflict_alarms,
    find_exclusion,
    find_obstacle,
    find_rival,
    should_adopt,
    unknown_secret_alarm,
)
from engine.raft.membership import StoredMembership, new_identifier
from engine.raft.older_nodes import LoggedLevels, OlderNodes, find_older_nodes
from engine.raft.pysync.append import Message
from engine.raft.pysync.library import SyncObj, log, now
from engine.raft.pysync.messages import hello_message

RIVAL_WAIT_TIMEOUTS: Final = 4
"""Election timeouts for which a tentative node looks for a leader among its peers."""
HELLO_TIMEOUTS: Final = 10
"""Election timeouts for which the hello of a silent peer is remembered."""
HELLOS_MAX: Final = 64


class Handshake(SyncObj):  # type: ignore[misc]  # the library has no type hints
    """Raft mixin that decides which peers this node works with, and whether it may lead.

    Attributes:
        greetings: the hello on each open link, or None if it has had none.
        heard: the recent hello of each address, also of visitors.
        obstacle: why this node takes no part in a cluster, if it does not.
        rival: the obstacle of a tentative node that has given way.
    """

    name: str
    configured_peers: frozenset[str]
    stored: StoredMembership
    is_standby: bool
    is_ready: Callable[[], bool]
    logged_levels: Callable[[], LoggedLevels]

    def __init__(self, *args: Any, **kwargs: Any) -> None:
        self.greetings: dict[Any, Hello | None] = {}
        self.heard: dict[str, Hello] = {}
        self.heard_at: dict[str, float] = {}
        self.obstacle = self.rival = ""
        self.conflicts: tuple[Alarm, ...] = ()
        self.older_nodes = OlderNodes()
        self._without_hello: set[str] = set()
        self._contacts: set[Any] = set()
        self.sent_hello: Hello | None = None
        self._review_at = self._repeat_at = self._first_review_at = 0.0
        self._may_lead = self._has_checked_rivals = False
        super().__init__(*args, **kwargs)

    @property
    def is_tentative(self) -> bool:
        return self.is_standby or not self._has_checked_rivals

    def hello(self) -> Hello:
        return Hello(
            address=self.selfNode.id,
            name=self.name,
            term=self.raftCurrentTerm,
            committed=self.committed,
            latest=self.latest,
            peers=self.configured_peers,
            is_empty=self.journal.is_empty and self.latest.voters != {self.selfNode.id},
            is_ready=self.has_caught_up and not self.obstacle and self.is_ready(),
            is_tentative=self.is_tentative,
            has_leader=self.recent_leader() is not None,
            member_id=self.stored.member_id,
            is_replacement=self.stored.is_replacement,
            moves=self.stored.moves,
            is_leader=self._isLeader(),
            applied_index=self.raftLastApplied,
            term_starts=self.journal.term_starts,
            level=LEVEL,
        )

    def begin_as_member(self, reason: str) -> None:
        """Start with an empty log in an existing cluster, under a new ID unless a join gave one."""
        self.begin_rejoin(reason)
        if not self.stored.assigned_id:
            self.stored = replace(self.stored, assigned_id=new_identifier(), is_replacement=True)

    def release(self) -> None:
        self.is_standby = False
        self._review()

    def set_peers(self, peers: Iterable[str]) -> None:
        addresses = frozenset({self.selfNode.id, *peers})
        # Until the log has members, the list at the start defines the quorum.
        if addresses != self.configured_peers and self.committed.version:
            self.configured_peers = addresses
            self._update_links()

    # Links

    def _update_links(self) -> None:
        """Connect to every node that is, or might be, a member."""
        addresses = self.latest.addresses | self.committed.addresses | self.configured_peers
        if self.selfNode.id in self.committed.former_members:
            addresses.update(self.committed.former_members)
        if self.hello().is_displaced_in(self.committed):
            addresses = set()  # its links would replace those of the real member
        before, self._contacts = self._contacts, self.nodes_at(addresses)
        self._send_hellos()  # first, so that a removed node learns of its removal
        for node in before - self._contacts:
            self._SyncObj__transport.dropNode(node)
            self._SyncObj__onNodeDisconnected(node)
        for node in self._contacts - before:
            self._SyncObj__transport.addNode(node)
        self._admit_peers()

    def _admit_peers(self) -> None:
        """Let the library see only the links to members of this cluster."""
        own, members = self.hello(), self.latest.addresses | self.committed.addresses
        self._review_at = 0.0
        self.older_nodes = self._find_older_nodes()
        self._SyncObj__connectedNodes = {
            node
            for node, hello in self.greetings.items()
            if node.id in members
            and node.id not in self.older_nodes.refused
            and not self.stored.exclusion
            and hello is not None
            and own.accepts(hello)
        }

    def _find_older_nodes(self) -> OlderNodes:
        hellos = [hello for hello in self.greetings.values() if hello]
        return find_older_nodes(self.selfNode.id, hellos, self._without_hello, self.logged_levels())

    def _SyncObj__onNodeConnected(self, node: Any) -> None:  # noqa: N802  # the library's name
        if node in self._contacts:
            self.greetings[node] = None
            self._admit_peers()
            self._SyncObj__transport.send(node, hello_message(self.hello()))

    def _SyncObj__onNodeDisconnected(self, node: Any) -> None:  # noqa: N802  # the library's name
        self.greetings.pop(node, None)
        self._without_hello.discard(node.id)
        super()._SyncObj__onNodeDisconnected(node)

    def _send_hellos(self) -> None:
        """Send this node's hello if it has changed, and regularly as a sign of life."""
        own = self.hello()
        settled = replace(own, applied_index=0)
        has_changed, self.sent_hello = settled != self.sent_hello, settled
        if has_changed or now() >= self._repeat_at:
            self._repeat_at = now() + self.conf.raftMinTimeout
            for node in list(self.greetings):
                self._SyncObj__transport.send(node, hello_message(own))

    # Receiving

    def _SyncObj__onMessageReceived(self, node: Any, message: Message) -> None:  # noqa: N802  # the library's name
        if "hello" not in message:
            if node in self._SyncObj__connectedNodes:
                super()._SyncObj__onMessageReceived(node, message)
            elif node in self.greetings and self.greetings[node] is None:
                self._without_hello.add(node.id)
        elif node in self.greetings and message["hello"].address == node.id:
            self._without_hello.discard(node.id)
            self.greetings[node] = message["hello"]
            self.receive_hello(message["hello"])

    def receive_hello(self, peer: Hello) -> None:
        """Act on the hello of a peer or a visitor."""
        self.heard[peer.address], self.heard_at[peer.address] = peer, now()
        own = self.hello()
        if self.stored.exclusion:
            return
        if peer.log_id == own.log_id:
            self._learn_moves(peer)
        if exclusion := find_exclusion(own, peer):
            self._store_membership(replace(self.stored, exclusion=exclusion))
        elif should_adopt(own, peer) and not own.is_contradicted_by(peer):
            if own.is_empty and own.log_id != peer.log_id:
                self.stored = replace(self.stored, assigned_id="", moves=peer.moves)
                self.begin_as_member(f"{peer.address} lists it as a member")
            if peer.committed != self.latest:
                self.step_down()  # its votes and acknowledgements came from other majorities
            self._commit_membership(peer.committed)
        is_follower = peer.address in self.latest.addresses and peer.log_id == own.log_id
        if self._isLeader() and is_follower and peer.term > own.term and own.accepts(peer):
            # It ignores this leader, and may never ask for its vote.
            self._SyncObj__setCurrentTerm(peer.term, None)
            self.step_down()
        self._admit_peers()

    def _learn_moves(self, peer: Hello) -> None:
        known = self.stored.moves
        moves = known | {key: max(move, known.get(key, move)) for key, move in peer.moves.items()}
        if moves != known:
            self._store_membership(replace(self.stored, moves=moves))

    def receive_visit(self, peer: Hello) -> None:
        """Act on a hello that arrived outside of a link.

        Without a secret, a node of any local cluster could send one, so a single node then ignores
        it, except while it looks for the cluster from which it was restored.
        """
        has_room = peer.address in self.heard or len(self.heard) < HELLOS_MAX
        is_expected = self.encryptor or self._contacts or self.committed.former_members
        if has_room and is_expected and peer.address != self.selfNode.id:
            self.receive_hello(peer)

    # Deciding

    def _onTick(self, timeToWait: float = 0.0) -> None:  # noqa: N802, N803  # the library's name
        if now() >= self._review_at:
            self._review()
        if not self._may_lead:
            self._stand_at(now() + self.conf.raftMinTimeout)
        super()._onTick(timeToWait)

    def _review(self) -> None:
        """Draw the conclusions from the recent hellos."""
        if self._find_older_nodes() != self.older_nodes:  # it also depends on the applied log
            self._admit_peers()
        self._review_at = now() + self.conf.raftMinTimeout / 2
        self._first_review_at = self._first_review_at or now()
        own = self.hello()
        if not own.is_empty:  # an empty node must not found a cluster while its peer restarts
            since = now() - HELLO_TIMEOUTS * self.conf.raftMaxTimeout
            self.heard = {a: hello for a, hello in self.heard.items() if self.heard_at[a] > since}
        contacts = {node.id for node in self._contacts}
        peers = [
            peer
            for peer in self.heard.values()
            if peer.address in contacts or own.address in peer.latest.addresses
        ]
        obstacle = self.stored.exclusion or find_obstacle(own, peers) or self.older_nodes.obstacle
        if not self._has_checked_rivals and not self.is_standby:
            obstacle = obstacle or self._check_rivals(own, peers)
        if obstacle and obstacle != self.obstacle:
            log.error("this node %s", obstacle)
            self.step_down()
        self.obstacle = obstacle
        self.conflicts = (*conflict_alarms(own, self.heard.values()), *self.older_nodes.alarms())
        if own.committed.restored_us and self.encryptor and self.encryptor.keeps_rejecting(now()):
            self.conflicts += (unknown_secret_alarm(own),)
        is_cleared = self._has_checked_rivals or self.is_standby
        self._may_lead = is_cleared and not obstacle and own.address in self.latest.voters
        self._send_hellos()
        self._make_automatic_change()

    def _check_rivals(self, own: Hello, peers: list[Hello]) -> str:
        """Hold back a sole voter whose new or former peers may be running a cluster without it.

        Return its obstacle, if it has one.
        """
        if own.latest.voters == {own.address} and (own.new_peers or own.is_restored):
            self.rival = self.rival or find_rival(own, peers)
            if self.rival and own.is_restored:  # after a power failure, it might start first
                self._store_membership(replace(self.stored, exclusion=self.rival))
            if self.rival:
                return self.rival
            is_early = (
                now() - self._first_review_at < RIVAL_WAIT_TIMEOUTS * self.conf.raftMaxTimeout
            )
            is_uncertain = sum(peer.is_empty for peer in peers) < len(self._contacts)
            # Members that joined after the backup are unknown here, but they will visit.
            if is_early and (own.is_restored or is_uncertain):
                return ""
            silent = own.peers - self.heard.keys() - {own.address}
            if own.new_peers and 2 * len(silent) >= len(own.peers):
                return (
                    f"has not reached its new peers {', '.join(sorted(silent))}: start them, or "
                    "remove them from cluster.raft.peers"
                )
        self._has_checked_rivals = True
        return ""
