"""In-process nodes that share a log, with real state, history and audit verifiers."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import duckdb

from app.features.audit.verifier import SIGN_INTERVAL_US, AuditVerifier
from app.node.keyring import Keyring
from engine.core.clock import SystemClock
from engine.core.ids import new_salt
from engine.history.audit.erasure import plan_erasure
from engine.history.audit.export import proof_lines
from engine.history.audit.tree import AuditTree
from engine.history.store import History
from engine.proof.check import Checker, check
from engine.raft.replica import Replica
from engine.state.entry import Entry, encode
from engine.state.messages import Command, Result
from engine.state.messages.audit import Attempt, ErasePerson, NoteAttempts
from engine.state.messages.cluster import ClaimLeadership, RegisterNode
from engine.state.origin import origin_of
from tests.kit.lazy_history import empty_history


class ShiftedClock(SystemClock):
    ahead_us = 0

    def now_us(self) -> int:
        return super().now_us() + self.ahead_us


class AuditedNode:
    """One node, which also acts as the store of its audit verifier."""

    def __init__(self, group: AuditedNodes, name: str):
        self.group, self.name, self.folder = group, name, group.folder / name
        if not self.folder.exists():
            self.folder.mkdir(parents=True)
            (self.folder / "history.duckdb").write_bytes(empty_history())
        self.history = History(self.folder, node=name, clock=group.clock, export_every_s=0)
        self.history.start()
        self.start()

    def start(self) -> None:
        group = self.group
        self.replica = Replica(watermark=lambda: self.history.watermark, on_gap=lambda *_: None)
        self.replica.subscribe(self.history.project)
        self.view = self.replica.view
        for index, raw in enumerate(group.log, 1):
            self.replica.apply(index, raw)
        self.tree = AuditTree(self.history)
        self.keeper = AuditVerifier(
            self.name,
            self,  # type: ignore[arg-type]  # implements the part of a store that the verifier uses
            group.clock,
            history=self.history,
            tree=self.tree,
            keyring=Keyring(group.folder / "keys"),
            epoch=lambda: self.view.epoch if self.view.leader_node == self.name else 0,
            node_count=lambda: group.count,
        )

    async def propose(self, command: Command, *, actor: str) -> Result:
        return self.group.apply(command, actor)

    @contextmanager
    def stopped(self) -> Iterator[duckdb.DuckDBPyConnection]:
        """Yield a cursor, then restart the node. The history file stays open to save time."""
        self.catch_up()
        with self.history.cursor() as db:
            yield db
        self.start()

    def catch_up(self) -> None:
        assert self.history.wait_for(self.view.applied_index, 60)

    def verify(self) -> Checker:
        self.catch_up()
        lines = proof_lines(self.history, self.tree, 0, lambda _: True, self.view.audit_head)
        return check(lines, Checker())


class AuditedNodes:
    """A group of nodes, led by the first. Given a `log`, they reuse the files in `folder`."""

    def __init__(self, folder: Path, count: int, log: tuple[bytes, ...] = (), level: int = 4):
        self.folder, self.count, self.log, self.level = folder, count, list(log), level
        self.clock = ShiftedClock()
        self.nodes = [AuditedNode(self, f"n{number}") for number in range(1, count + 1)]
        if not log:
            for name in (node.name for node in self.nodes):
                addresses = {"raft_address": name, "http_address": name, "version": ""}
                self.apply(RegisterNode(node=name, level=4, **addresses))
            self.elect(self.nodes[0])

    def __enter__(self) -> AuditedNodes:
        return self

    def __exit__(self, *_: object) -> None:
        for node in self.nodes:
            node.history.stop()

    def apply(self, command: Command, actor: str = "root") -> Result:
        entry = Entry(
            at=self.clock.now_us(),
            actor=actor,
            request_id="",
            command=command,
            level=self.level,
            origin=origin_of(actor, command, self.nodes[0].view),
        )
        self.log.append(encode(entry))
        results = [node.replica.apply(len(self.log), self.log[-1]) for node in self.nodes]
        return results[0]

    def elect(self, node: AuditedNode) -> None:
        self.apply(ClaimLeadership(node=node.name, nonce=str(len(self.log))))

    def record(self, actor: str, count: int = 2, target: str = "job_1") -> None:
        """Add audit records."""
        fields = {"action": "call", "actor": actor, "address": "10.0.0.1", "target": target}
        attempts = [
            Attempt(first_us=1, last_us=1, times=1, salt=new_salt(), **fields) for _ in range(count)
        ]
        self.apply(NoteAttempts(attempts=tuple(attempts)))

    def erase(self, name: str) -> str:
        """Erase a person, and return the pseudonym."""
        self.nodes[0].catch_up()
        erasure = plan_erasure(self.nodes[0].history, name)._asdict() if self.level >= 4 else {}
        previous = next(reversed([*self.nodes[0].view.erased_names()]), "")
        result = self.apply(ErasePerson(name=name, previous=previous, **erasure))
        return str(result.value)  # type: ignore[union-attr]  # accepted

    async def look(self) -> None:
        """Let every node check its log, the leader last, at a time when a signature is due."""
        self.clock.ahead_us += SIGN_INTERVAL_US
        for node in sorted(self.nodes, key=lambda node: node.view.leader_node == node.name):
            node.catch_up()
            await node.keeper.verify()

    @property
    def signed(self) -> int:
        head = self.nodes[0].view.audit_head
        return head.size if head else 0
