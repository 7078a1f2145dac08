"""Accepts the logs that a worker uploads, if they belong to attempts that it ran."""

from __future__ import annotations

import asyncio
from typing import Final

from app.features.logs.alarms import LogAlarms
from app.features.logs.internal_api import receive_pieces
from app.features.workers.exchange import LogUpload
from app.node.context import NodeContext
from engine.core.clock import DAY_US
from engine.core.errors import NotReady
from engine.guard.caller import access_of
from engine.history.readable import fetch_all
from engine.logs.store import FINISHED, LogId, Piece

AGE_US_MAX: Final = 30 * DAY_US
"""How long after the end of an attempt its log is still accepted."""
HISTORY_WAIT_S: Final = 5.0
_ENDED: Final = """
SELECT execution_id, attempt, namespace FROM attempts
WHERE recorded_at >= make_timestamp($since) AND node_id = $worker
    AND execution_id IN (SELECT unnest(string_split($ids, ',')))
"""


async def accept_logs(node: NodeContext, worker: str, upload: LogUpload, actor: str) -> list[int]:
    """Store a worker's pieces, and return the size of each copy. Other pieces count as finished.

    Raises:
        ChronosError: this node cannot tell whose the logs are, or cannot store them.
    """
    pieces = upload.pieces
    logs = {piece.log for piece in pieces}
    namespaces = _open_attempts(node, worker, logs)
    if namespaces.keys() != logs:
        await node.gate.proposer.barrier()
        namespaces = _open_attempts(node, worker, logs)
        namespaces |= await asyncio.to_thread(_ended_attempts, node, worker, logs)
    scope, registered = access_of(actor).where_unconditional("worker:run"), node.view.worker(worker)
    is_own = registered is None or registered.by == actor
    if upload.dropped > 0 and registered and is_own:
        node.get(LogAlarms).note_dropped(worker, upload.dropped)
    own = {log for log, namespace in namespaces.items() if is_own and namespace in scope}
    accepted = [Piece(piece.log, piece.offset, piece.data) for piece in pieces if piece.log in own]
    sizes = iter(await asyncio.to_thread(receive_pieces, node.dispatch.logs, accepted))
    for log in own:
        node.dispatch.logs.on_change(log)
    return [next(sizes) if piece.log in own else FINISHED for piece in pieces]


def _open_attempts(node: NodeContext, worker: str, logs: set[LogId]) -> dict[LogId, str]:
    namespaces = {}
    for log in logs:
        run = node.view.execution(log.execution_id)
        is_held = run and run.attempt == log.attempt and run.lease and run.lease.worker == worker
        if run and is_held and (job := node.view.sent_by(run)):
            namespaces[log] = job.namespace
    return namespaces


def _ended_attempts(node: NodeContext, worker: str, logs: set[LogId]) -> dict[LogId, str]:
    if not node.history.wait_for(node.view.applied_index, HISTORY_WAIT_S):
        raise NotReady("this node's history has not caught up yet; use another node")
    values = {
        "since": max(0, node.clock.now_us() - AGE_US_MAX),
        "worker": worker,
        "ids": ",".join(log.execution_id for log in logs),
    }
    rows = fetch_all(node.history, _ENDED, values)
    return {LogId(run, attempt): namespace for run, attempt, namespace in rows}
