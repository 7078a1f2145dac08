"""The parts of a node from which features build their own components."""

from __future__ import annotations

import threading
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from typing import TYPE_CHECKING, Any

from engine.core.expiring import ExpiringValue

if TYPE_CHECKING:
    from app.auth.accounts import Accounts
    from app.auth.callers import Callers
    from app.auth.owners import Owners
    from app.config.node import Config
    from app.node.control_interface import NodeControl
    from app.node.dispatch import Dispatch
    from app.node.hooks import NodeHooks
    from app.node.keyring import Keyring
    from app.node.leader_calls import LeaderClient
    from app.node.peers import Peers
    from app.node.replication import Replication
    from app.node.task_monitor import TaskMonitor
    from app.writes.gate import Gate
    from engine.core.clock import Clock
    from engine.dispatch.egress import Egress
    from engine.history.sandbox.interface import Sql
    from engine.history.store import History
    from engine.raft.store import RaftStore
    from engine.scheduler.loop import Scheduler
    from engine.state.view import View


@dataclass(frozen=True, kw_only=True)
class NodeContext:
    """The parts of one node. Nothing here is limited to what a caller may see.

    Attributes:
        clock: the cluster's time.
        store: the Raft log.
        gate: checks writes before it proposes them to the log.
        egress: opens outbound connections under the namespace's rules.
        epoch: returns the epoch of this node's leadership, or 0 if it is not the leader.
        level: returns the log format level that every member understands.
        peer_tokens: the tokens with which the nodes of the cluster authenticate to each other.
            A rotation changes them, so do not copy them.
        hooks: where built-in features take part in writes, dispatch, start-up and shutdown.
        sandbox: runs users' SQL.
        silence: while it is set, the API does not respond. Chaos experiments set it.
    """

    config: Config
    clock: Clock
    store: RaftStore
    view: View
    history: History
    keyring: Keyring
    gate: Gate
    egress: Egress
    epoch: Callable[[], int]
    is_standby: Callable[[], bool]
    peers: Peers
    peer_tokens: Sequence[str]
    leader: LeaderClient
    control: NodeControl
    tasks: TaskMonitor
    callers: Callers
    owners: Owners
    accounts: Accounts
    replication: Replication
    dispatch: Dispatch
    scheduler: Scheduler
    hooks: NodeHooks
    sandbox: Sql
    silence: ExpiringValue[bool] = field(default_factory=ExpiringValue)
    _components: dict[Callable[..., Any], Any] = field(default_factory=dict)
    _lock: threading.RLock = field(default_factory=threading.RLock)

    @property
    def id(self) -> str:
        return self.config.cluster.node_id

    @property
    def data_dir(self) -> Path:
        return self.config.cluster.data_dir

    @property
    def export_dir(self) -> Path:
        """The folder with the history's Parquet files, which worker processes read."""
        return self.data_dir / "export"

    def is_leader(self) -> bool:
        return self.control.leader() == self.id

    def get[T](self, factory: Callable[[NodeContext], T]) -> T:
        """Return this node's one instance of a component, which `factory` creates on first use."""
        if factory not in self._components:  # an existing component never waits for a new one
            with self._lock:
                if factory not in self._components:
                    self._components[factory] = factory(self)
        component: T = self._components[factory]
        return component

    async def leader_state[T](self, path: str, read: Callable[[], T]) -> T:
        """Return state that only the leader has in memory.

        Args:
            path: the internal route that returns the state to other nodes.
            read: returns the state if this node is the leader.

        Raises:
            NotReady: there is no leader, or it did not respond.
        """
        state: T = read() if self.leader.is_here else await self.leader.request("GET", path)
        return state
