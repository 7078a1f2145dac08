"""The interface to the replicated log: propose commands, read state and subscribe to changes."""

from __future__ import annotations

import asyncio
from concurrent.futures import Future
from typing import Protocol

from engine.core import limits
from engine.core.errors import NotReady, OutcomeUnknown
from engine.core.ids import Instant, sent_under
from engine.raft.cluster_time import ClusterTime
from engine.raft.log_time import LogTime
from engine.raft.pysync.node import Failure, RaftNode
from engine.raft.replica import Replica, Sink
from engine.state.entry import Entry, encode
from engine.state.messages import Command, Rejected, Result
from engine.state.origin import origin_of
from engine.state.view import View

PROPOSE_US_MAX = 15_000_000
RETRY_S = 0.05


class Store(Protocol):
    """The replicated log as seen by the API, the scheduler and the dispatcher."""

    @property
    def view(self) -> View:
        """A read-only view of this node's current state."""
        ...

    async def propose(self, command: Command, *, actor: str, request_id: str = "") -> Result:
        """Commit a command, wait until this node has applied it, and return its result.

        Raises:
            NotReady: no leader was found in time, and the command was not applied.
            OutcomeUnknown: the command may still be applied; retry with the same request ID.
        """
        ...

    def subscribe(self, sink: Sink) -> None:
        """Call `sink` with every committed entry, in order, in the tick thread."""
        ...

    def now_us(self) -> Instant:
        """Return the timestamp that a Raft log entry proposed now would get. It never goes back."""
        ...

    async def ready(self) -> None:
        """Wait until this node knows the cluster time, and so can tell what is due.

        Raises:
            NotReady: the cluster time did not become known in time.
        """
        ...


class RaftStore:
    """The `Store` backed by Raft, for any cluster size. It timestamps entries with log time."""

    def __init__(self, node: RaftNode, replica: Replica, cluster_time: ClusterTime):
        self._node = node
        self._replica = replica
        self._cluster_time = cluster_time
        self.log_time = LogTime(cluster_time, lambda: replica.view.now_us)

    @property
    def view(self) -> View:
        """A read-only view of this node's current state."""
        return self._replica.view

    def subscribe(self, sink: Sink) -> None:
        """Call `sink` with every committed entry, in order, in the tick thread."""
        self._replica.subscribe(sink)

    def now_us(self) -> Instant:
        """Return the current log time; see `Store.now_us`."""
        return self.log_time.now_us()

    async def ready(self) -> None:
        """Wait until this node knows the cluster time; see `Store.ready`."""
        await self._ready(self._deadline(PROPOSE_US_MAX))

    async def _ready(self, deadline: int) -> None:
        while not self._cluster_time.is_known:
            if self.log_time.monotonic_us() >= deadline:
                raise NotReady(
                    "this node has not yet compared its clock with those of the other "
                    "nodes; retry after a moment"
                )
            await asyncio.sleep(RETRY_S)

    def _deadline(self, timeout_us: int) -> int:
        return self.log_time.monotonic_us() + timeout_us

    async def propose(
        self,
        command: Command,
        *,
        actor: str,
        request_id: str = "",
        timeout_us: int = PROPOSE_US_MAX,
    ) -> Result:
        """Propose a command, retrying until there is a result; see `Store.propose`.

        A proposal with an unknown outcome is repeated only if its request ID makes that harmless.
        """
        deadline = self._deadline(timeout_us)
        await self._ready(deadline)
        # Read the clock first, so that the entry is seen as outdated if the time is set back
        # meanwhile.
        clock = self.view.clock
        entry = Entry(
            at=self.now_us(),
            actor=str(actor),
            request_id=str(request_id),
            command=command,
            level=self.view.level(),
            clock=clock,
            sent=sent_under(request_id),
            origin=origin_of(actor, command, self.view),
            replaced_level=self.view.replaced_level,
        )
        raw = encode(entry)
        if len(raw) > limits.LOG_ENTRY.maximum:
            message = f"{len(raw)} bytes is too large for one write"
            hint = (
                f"the limit is {limits.LOG_ENTRY.amount}; "
                "send less, or split it into several requests"
            )
            return Rejected(code="VALIDATION_ERROR", message=message, field="body", hint=hint)
        while True:
            if self._node.error:
                raise NotReady(
                    f"this node cannot accept writes: {self._node.error}; use another node"
                )
            result, failure = await self._propose_once(raw)
            if failure is None:
                if isinstance(result, BaseException) or result is None:
                    raise OutcomeUnknown(f"the node failed while applying the command: {result}")
                return result
            expired = self.log_time.monotonic_us() >= deadline
            if failure is Failure.UNKNOWN and (expired or not request_id):
                raise OutcomeUnknown(
                    "the command was sent, but no response came; retry with the same request id"
                )
            if expired:
                raise NotReady("no leader responded; retry after a moment")
            await asyncio.sleep(RETRY_S)

    async def _propose_once(self, raw: bytes) -> tuple[Result | None, Failure | None]:
        outcome: Future[tuple[Result | None, Failure | None]] = Future()

        def done(result: object, failure: Failure | None) -> None:
            if not outcome.cancelled():
                # the result of `apply`
                outcome.set_result((result, failure))  # type: ignore[arg-type]

        self._node.propose(raw, done)
        return await asyncio.wrap_future(outcome)


def accepted(result: Result) -> bool:
    """Return whether the state machine accepted a command."""
    return not isinstance(result, Rejected)
