"""Alarms about the members of the cluster, and the delay that keeps a restart from raising them."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Iterator
from typing import Final

from engine.core.alarms import Alarm, AlarmCode
from engine.core.english import counted
from engine.model.incident_identity import Topic
from engine.raft.membership import THIRD_NODE
from engine.raft.pysync.status import RaftStatus
from engine.state.view import View

LEARNER_DELAY_FACTOR: Final = 10
"""A node may be a learner for this many times as long as it may be absent, since it copies data."""
_WORKER_CODES: Final = (AlarmCode.WORKER_LOST, AlarmCode.WORKER_SILENT)
"""Their subject is a worker, which often has the same name as the node on its machine."""


def member_alarms(
    raft: RaftStatus, view: View, node_id: str, silent: Collection[str]
) -> Iterator[Alarm]:
    """Yield an alarm for each other member that this node cannot reach, or that is a learner.

    `silent` has the IDs of the members whose API does not respond.
    """
    registrations = {node.raft_address: node for node in view.members()}
    for peer in raft.peers:
        node = registrations.get(peer.address)
        name = node.node if node else peer.name or peer.address
        addresses = [] if peer.connected else [f"Raft address {peer.address}"]
        if node and name in silent:
            addresses.append(f"API address {node.http_address}")
        if not peer.is_voter:
            effect = "it is still a learner, which cannot replace a failed node"
        elif peer.connected:
            effect = "its alarms are unknown, and some requests fail while it is the leader"
        else:
            effect = _describe_quorum(raft)
        if addresses:
            yield Alarm(
                AlarmCode.NODE_UNREACHABLE,
                f"the node {name} is unreachable: {effect}; {node_id} gets no response at its "
                f"{' or its '.join(addresses)}; check the node and the network, or run chronosctl "
                f"cluster leave {name}",
                name,
            )
        elif not peer.is_voter:
            remedy = (
                THIRD_NODE
                if peer.awaits_third
                else "see its log, and its progress in chronosctl cluster status"
            )
            yield Alarm(
                AlarmCode.NODE_JOINING,
                f"the node {name} has not finished joining: {effect}; {remedy}",
                name,
            )


def _describe_quorum(raft: RaftStatus) -> str:
    voters = [peer for peer in raft.peers if peer.is_voter]
    total = len(voters) + raft.is_voter
    connected = sum(peer.connected for peer in voters) + raft.is_voter
    spare = connected - (total // 2 + 1)
    state = f"with {connected} of {total} nodes left"
    if spare < 0:
        return f"{state}, no jobs run"
    if spare == 0:
        return f"{state}, the next failure stops all jobs"
    return f"{state}, the cluster survives {counted(spare, 'more failure')}"


class DelayedAlarms:
    """Holds alarms back until they have lasted for `delay_us`. Any thread may read it.

    Attributes:
        since_us: when each current alarm began, by its key, in monotonic microseconds.
        raised: the alarms that have lasted long enough.
    """

    def __init__(self, delay_us: int):
        self._delay_us = delay_us
        self.since_us: dict[str, int] = {}
        self.raised: list[Alarm] = []

    def update(self, alarms: Collection[Alarm], now_us: int) -> None:
        self.since_us = {alarm.key: self.since_us.get(alarm.key, now_us) for alarm in alarms}
        self.raised = [alarm for alarm in alarms if self._is_due(alarm, now_us)]

    def _is_due(self, alarm: Alarm, now_us: int) -> bool:
        factor = LEARNER_DELAY_FACTOR if alarm.code == AlarmCode.NODE_JOINING else 1
        return now_us - self.since_us[alarm.key] >= factor * self._delay_us


def unresolved_alarms(
    view: View, unknown_nodes: Collection[str], delayed_keys: Collection[str]
) -> Iterator[Alarm]:
    """Yield the alarms of open incidents whose end this node cannot confirm.

    They are about a node that does not report, or are still delayed here, as on a leader that has
    just started. Without them, such an incident would be resolved and then opened again.
    """
    for incident in view.incidents() if unknown_nodes or delayed_keys else ():
        identity = incident.identity
        is_cluster_alarm = identity.topic is Topic.ALARM and not identity.namespace
        if incident.is_open and is_cluster_alarm and identity.alarm_code not in _WORKER_CODES:
            alarm = Alarm(
                identity.alarm_code, f"{incident.title}: {incident.cause}", identity.subject
            )
            if alarm.key in delayed_keys or alarm.subject.partition("/")[0] in unknown_nodes:
                yield alarm


def merge_alarms(*sources: Iterable[Alarm]) -> list[Alarm]:
    """Join lists of alarms, leaving out those that an earlier list already has."""
    merged: list[Alarm] = []
    for source in sources:
        known = {alarm.key for alarm in merged}
        merged += [alarm for alarm in source if alarm.key not in known]
    return merged
