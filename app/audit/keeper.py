"""Keeps the proof of the audit: every node compares itself with what was signed; the leader signs.

A head is in the log, and so on every node: whoever changes records on one of them is contradicted
by all others.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Iterator
from typing import Final

import duckdb
import structlog
from msgspec import structs

from app.audit.status import AuditStatus
from app.keyring import Keyring
from engine.core.clock import Clock, rfc3339
from engine.core.errors import ChronosError
from engine.core.ids import Instant
from engine.history.audit_tree import AuditTree, Grown
from engine.history.store import History
from engine.proof.head import AuditHead
from engine.raft.store import Store
from engine.state.messages.audit import SignAudit

log = structlog.get_logger(__name__)

PACE_S: Final = 10.0
SIGNED_US: Final = 300_000_000
"""A head follows the one before after so long at the soonest."""


class AuditKeeper:
    """See the module.

    Args:
        node: this node's id.
        tree: over the records of `history`.
        keyring: has the key of the cluster.
        epoch: under which this node leads; 0 where it does not.
        level: what all members understand.
    """

    def __init__(
        self,
        node: str,
        store: Store,
        clock: Clock,
        *,
        history: History,
        tree: AuditTree,
        keyring: Keyring,
        epoch: Callable[[], int],
        level: Callable[[], int],
    ):
        self._node = node
        self._store = store
        self._clock = clock
        self._history = history
        self._tree = tree
        self._keyring = keyring
        self._epoch = epoch
        self._level = level
        self._differs = ""

    def alarms(self) -> Iterator[str]:
        """What is wrong with the audit of this node."""
        yield from filter(None, (self._differs, self._tree.altered))

    def status(self) -> AuditStatus:
        """Whether the audit log verifies. Blocks."""
        view = self._store.view
        head = view.audit_head
        if head is None:
            return AuditStatus(None, "nothing is signed yet")
        if not self._history.wait_for(view.audit_signed, 2.0):
            return AuditStatus(None, f"{self._node} is still catching up with the log")
        if problem := difference(self._tree.now(), head) or self._tree.altered:
            return AuditStatus(False, problem)
        when = rfc3339(head.at_ms * 1000)
        return AuditStatus(True, f"{head.size:,} records match the signature of {when}")

    async def run(self) -> None:
        """Look again and again, until cancelled."""
        while True:
            await asyncio.sleep(PACE_S)
            try:
                await self.look()
            except (ChronosError, duckdb.Error) as error:
                log.warning("the audit was not looked at", error=str(error))

    async def look(self) -> None:
        """Compare this node's records with the latest head, and sign those that are new."""
        view = self._store.view
        head, signed = view.audit_head, view.audit_signed
        grown = await asyncio.to_thread(self._tree.now)
        if head is not None and self._history.watermark >= signed:
            self._differs = difference(grown, head)
        await asyncio.to_thread(self._tree.check_some)
        if self._epoch() and self._level() >= SignAudit.LEVEL and self._is_due(grown, head):
            await self._sign(grown)

    def _is_due(self, grown: Grown, head: AuditHead | None) -> bool:
        if head is None:
            return grown.size > 0
        # The record of a head itself is nothing to sign.
        is_new = grown.size > head.size + 1
        return is_new and not 0 <= self._now_ms() - head.at_ms < SIGNED_US // 1000

    async def _sign(self, grown: Grown) -> None:
        await self._keyring.ready()
        root = (await asyncio.to_thread(grown.root, grown.size)).hex()
        head = AuditHead(size=grown.size, root=root, at_ms=self._now_ms())
        key, signature = self._keyring.sign(head.message)
        head = structs.replace(head, key=key.hex(), signature=signature.hex())
        await self._store.propose(SignAudit(epoch=self._epoch(), head=head), actor=self._node)

    def _now_ms(self) -> Instant:
        return self._clock.now_us() // 1000


def difference(grown: Grown, head: AuditHead) -> str:
    """How this node's records differ from those that were signed; empty where they do not."""
    when = rfc3339(head.at_ms * 1000)
    if grown.size < head.size:
        missing = head.size - grown.size
        return f"the audit of this node lacks {missing} of the records that were signed at {when}"
    if grown.root(head.size).hex() != head.root:
        return (
            f"the audit of this node is not the one that was signed at {when}: "
            "chronosctl audit verify shows which records differ"
        )
    return ""
