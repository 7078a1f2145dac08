"""Cluster time: the clock on which a majority of the nodes agree.

Every message between nodes carries a timestamp from the sender's clock. A node estimates the
offsets of its peers' clocks from the round trips, and applies the first of these rules that fits:

- If a majority of clocks agree within half a second, their time is the cluster time.
- Otherwise the node follows its leader. A node whose time was never confirmed also follows a peer
  whose time was.
- Otherwise it advances its current time with its monotonic clock until a majority agrees. If no
  time was ever confirmed, it uses its own clock.

A node whose clock agrees uses its own clock. A node whose clock was reset or is wrong still follows
the cluster time, but is marked as off and may not lead. A single node uses its own clock.
"""

from __future__ import annotations

import logging
from collections import defaultdict
from collections.abc import Collection
from dataclasses import dataclass, field
from typing import Final, NamedTuple

from engine.core.clock import Clock
from engine.core.ids import Instant
from engine.raft.peer_clock import PeerClock

log = logging.getLogger(__name__)

OFFSET_US_MAX: Final = 500_000
"""The largest difference at which two clocks still agree."""
RECOVERY_OFFSET_US_MAX: Final = 400_000
"""The offset below which a wrong clock agrees again; the lower limit prevents flapping."""
ERROR_US_MAX: Final = 250_000
"""The largest uncertainty at which a clock estimate is still used."""
READ_US_MAX: Final = 20_000
"""The longest gap between two clock readings that still count as simultaneous."""


def agree(offset_us: int) -> bool:
    """Return whether two clocks with this offset are close enough to agree."""
    return abs(offset_us) <= OFFSET_US_MAX


class Stamp(NamedTuple):
    """The sender's clock readings in a Raft message, in microseconds.

    `echo_us` is the last `sent_us` that the sender got from the receiver, `held_us` ago; 0 if there
    was none.
    """

    wall_us: Instant
    time_us: Instant
    is_confirmed: bool
    sent_us: int
    echo_us: int
    held_us: int


@dataclass
class _Peer:
    """Estimates of a peer's wall clock and cluster time, and the timestamp to echo to it."""

    wall: PeerClock = field(default_factory=PeerClock)
    time: PeerClock = field(default_factory=PeerClock)
    is_confirmed: bool = False
    sent_us: int = 0
    received_us: int = 0


class _Reference(NamedTuple):
    """A reference clock's offset from this node's monotonic clock, with its error bound.

    It also records whether a majority of the nodes has confirmed that time.
    """

    lead_us: int
    error_us: int
    is_confirmed: bool


class ClusterTime:
    """A clock that shows the cluster time.

    `now_us` may be called from any thread; everything else only from the Raft tick thread.

    Args:
        clock: this machine's clock.
        address: this node's Raft address.
        peers: the Raft addresses of the other nodes.
    """

    def __init__(self, clock: Clock, address: str, peers: Collection[str] = ()):
        self._clock = clock
        self.monotonic_us = clock.monotonic_us
        self._address = address
        self._peers: dict[str, _Peer] = defaultdict(_Peer)
        self.set_voters(peers)
        self._lead_us = self._own_us = clock.now_us() - clock.monotonic_us()
        self._set_us = 0
        """When this node's clock last jumped. Earlier readings of other clocks are ignored."""
        self._offset_us = 0
        self._is_disputed = False
        self.is_known = not peers
        """Whether this node knows the offset between its clock and those of its peers."""
        self.is_confirmed = False
        """Whether a majority of clocks have agreed with this node's time since it started."""
        self.is_off = False
        """Whether this node's clock is more than half a second from the cluster time."""

    def set_voters(self, addresses: Collection[str]) -> None:
        """Set the nodes whose clocks count, in addition to this node's own."""
        self._voters = [self._peers[peer] for peer in sorted(addresses) if peer != self._address]
        self._majority = (len(self._voters) + 1) // 2 + 1

    # Clock interface

    def now_us(self) -> Instant:
        """Return the cluster time, in microseconds since the epoch, UTC.

        A sudden jump of the local clock is not followed until the other nodes agree with it.
        """
        wall, tracked = self._clock.now_us(), self._clock.monotonic_us() + self._lead_us
        return wall if not self.is_off and agree(wall - tracked) else tracked

    # Exchanging timestamps

    def stamp(self, peer: str) -> Stamp:
        """Return the clock readings to attach to a message that is sent to `peer` now."""
        peer_state = self._peers[peer]
        sent = self._clock.monotonic_us()  # read first, so that the other readings are later
        held_us = sent - peer_state.received_us if peer_state.sent_us else 0
        wall, now = self._clock.now_us(), self.now_us()
        return Stamp(wall, now, self.is_confirmed, sent, peer_state.sent_us, held_us)

    def record_stamp(self, peer: str, stamp: Stamp) -> None:
        """Record the clock readings in a message that has just arrived from `peer`."""
        now, peer_state = self._clock.monotonic_us(), self._peers[peer]
        peer_state.sent_us, peer_state.received_us = stamp.sent_us, now
        peer_state.is_confirmed = stamp.is_confirmed
        round_us = now - stamp.echo_us - stamp.held_us
        if stamp.echo_us and round_us >= 0:
            peer_state.wall.take(stamp.wall_us, round_us=round_us, now_us=now)
            peer_state.time.take(stamp.time_us, round_us=round_us, now_us=now)

    def do_without(self) -> None:
        """Fall back to this node's clock, because the leader's version sends no timestamps."""
        self.is_known = True

    # Determining the cluster time

    def recompute(self, leader: str | None) -> None:
        """Recompute the cluster time from current estimates; `leader` is a Raft address."""
        before, wall = self._clock.monotonic_us(), self._clock.now_us()
        now = self._clock.monotonic_us()
        if now - before > READ_US_MAX:
            return
        own_lead = wall - now
        if not agree(own_lead - self._own_us):
            self._set_us = now
        self._own_us = own_lead
        reference = self._reference(own_lead, now, leader)
        self.is_known |= reference is not None or leader == self._address
        if reference is None:
            lead = self._lead_us if self.is_confirmed else own_lead
            reference = _Reference(lead, error_us=0, is_confirmed=False)
        self.is_confirmed |= reference.is_confirmed
        apart = own_lead - reference.lead_us
        self._set_off(abs(apart) > self._bound_us + reference.error_us, apart)
        if self.is_off:
            low, high = (
                reference.lead_us - reference.error_us,
                reference.lead_us + reference.error_us,
            )
            self._set_lead(min(max(self._lead_us, low), high))
        else:
            self._set_lead(own_lead)
        self._offset_us = own_lead - self._lead_us
        self._is_disputed = not self.is_confirmed and any(
            not agree(lead - own_lead) for lead, _ in self._peer_clock_leads(now)
        )

    def _reference(self, own_lead: int, now: int, leader: str | None) -> _Reference | None:
        agreed = self._majority_lead(sorted([(own_lead, 0), *self._peer_clock_leads(now)]))
        if agreed is not None:
            return _Reference(*agreed, is_confirmed=True)
        for peer in self._time_sources(leader):
            lead = peer.time.lead(now)
            if lead is not None and lead[1] <= ERROR_US_MAX:
                return _Reference(*lead, is_confirmed=peer.is_confirmed)
        return None

    def _time_sources(self, leader: str | None) -> list[_Peer]:
        """Return the peers whose time to follow if no majority agrees, best first."""
        head = self._peers.get(leader) if leader else None
        if self.is_confirmed:
            return [head] if head is not None and head.is_confirmed else []
        confirmed = [peer for peer in self._voters if peer.is_confirmed]
        return confirmed if head is None else [*confirmed, head]

    def _peer_clock_leads(self, now: int) -> list[tuple[int, int]]:
        """Return the offset and error bound of each peer's clock that is known precisely enough."""
        leads = (peer.wall.lead(now, self._set_us) for peer in self._voters)
        return [lead for lead in leads if lead is not None and lead[1] <= ERROR_US_MAX]

    def _majority_lead(self, leads: list[tuple[int, int]]) -> tuple[int, int] | None:
        """Return the median clock if a majority agrees; it is then part of that majority."""
        last = self._majority - 1
        if any(
            leads[index + last][0] - leads[index][0] <= self._bound_us
            for index in range(len(leads) - last)
        ):
            return leads[len(leads) // 2]
        return None

    @property
    def _bound_us(self) -> int:
        """The current limit on the difference between clocks that agree."""
        return RECOVERY_OFFSET_US_MAX if self.is_off else OFFSET_US_MAX

    def _set_off(self, is_off: bool, offset_us: int) -> None:
        if is_off and not self.is_off:
            log.error("this node's clock is %+.3f s off the cluster's time", offset_us / 1e6)
        elif self.is_off and not is_off:
            log.warning("this node's clock agrees with the cluster's time again")
        self.is_off = is_off

    def _set_lead(self, lead_us: int) -> None:
        leap_us = lead_us - self._lead_us
        if not agree(leap_us):
            log.error("this node's cluster time jumped by %+.3f s", leap_us / 1e6)
        self._lead_us = lead_us

    # Clock health

    @property
    def is_fit(self) -> bool:
        """Whether this node's clock is accurate enough for it to lead, as far as it knows."""
        return not self.is_off and not self._is_disputed

    def agrees(self, peer: str) -> bool:
        """Return whether a peer's clock is known and close to the cluster time."""
        offset = self.offset_us(peer)
        return offset is not None and agree(offset)

    def offset_us(self, peer: str) -> int | None:
        """Return how many microseconds a node's clock is ahead of cluster time; None if unknown."""
        if peer == self._address:
            return self._offset_us
        lead = self._peers[peer].wall.lead(self._clock.monotonic_us())
        return None if lead is None else lead[0] - self._lead_us
