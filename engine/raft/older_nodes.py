"""Keeps nodes below `OLDEST_LEVEL` out of a cluster, and this node out of a cluster of theirs.

The oldest supported release sends the same hello as the one before it, without a level. Only the
registrations in the log tell the two apart.
"""

from __future__ import annotations

from collections.abc import Collection, Mapping
from typing import NamedTuple

from engine.core.alarms import Alarm, AlarmCode
from engine.core.version import OLDEST_LEVEL
from engine.raft.hello import Hello
from engine.state.migrations.releases import OLDEST_RELEASE


class LoggedLevels(NamedTuple):
    """What the applied log says about the releases in a cluster.

    Attributes:
        is_migrated: whether it has an entry of `OLDEST_LEVEL` or above.
        by_address: the level with which each member last registered, by Raft address.
    """

    is_migrated: bool = True
    by_address: Mapping[str, int] = {}


class OlderNodes(NamedTuple):
    """The consequences of the releases that a node's peers run.

    Attributes:
        refused: the addresses with which the node exchanges no votes or entries.
        obstacle: why the node can neither lead nor serve, worded as in `find_obstacle`.
        holds_proposals: whether an entry of this node might stop the nodes that run the cluster.
    """

    refused: frozenset[str] = frozenset()
    obstacle: str = ""
    holds_proposals: bool = False

    def alarms(self) -> list[Alarm]:
        return [
            Alarm(
                AlarmCode.NODE_OUTDATED,
                f"{address} runs a release older than {OLDEST_RELEASE}, and is ignored: "
                "stop that node, upgrade it, and start it again",
                address,
            )
            for address in sorted(self.refused)
        ]


def find_older_nodes(
    own_address: str, hellos: Collection[Hello], without_hello: Collection[str], log: LoggedLevels
) -> OlderNodes:
    """Judge the connected peers, given their hellos and the addresses of those that send none."""
    current = {own_address, *(hello.address for hello in hellos if hello.level)}
    uncertain = {hello.address for hello in hellos} - current
    registered_older = {
        address for address, level in log.by_address.items() if level < OLDEST_LEVEL
    } - current
    if log.is_migrated:
        return OlderNodes(refused=frozenset(without_hello) | (uncertain & registered_older))
    # A supported release writes old entries too while an older node is a member, even a dead one.
    older = {*without_hello, *(registered_older if uncertain else ())}
    if not older:
        return OlderNodes(holds_proposals=not uncertain <= log.by_address.keys())
    # The node still follows the log, whose later entries may show that they have been upgraded.
    obstacle = (
        f"cannot run beside {', '.join(sorted(older))}, whose release is older than "
        f"{OLDEST_RELEASE}: stop all nodes, upgrade them, and then start them"
    )
    return OlderNodes(frozenset(without_hello), obstacle, holds_proposals=True)
