"""Attempts whose work runs on a server of its own, such as a Kubernetes Job.

Such an attempt stays open until the server confirms the end of its work. A lease in the leader's
epoch makes that leader track work that may already exist, or stop it if there is a `stop_reason`.

A SQL statement or SSH command is stopped in the same way, but no other leader can take it over.
"""

from __future__ import annotations

from typing import Final

from msgspec import structs

from engine.core.clock import SECOND_US
from engine.model.runs.execution import AttemptOutcome, AttemptResult, Execution, Lease, Status
from engine.model.targets.http_job import has_remote_work
from engine.state.messages.executions import ExecutionEnded
from engine.state.state import State

RETRACKING_US: Final = 60 * SECOND_US
"""How long after a timeout or cancellation an attempt is tracked again with fresh credentials."""


def is_tracked(state: State, run: Execution) -> bool:
    """Return whether a running attempt has remote work that the current leader can reach."""
    spec = state.dispatched_version(run).spec
    if not state.rules.tracks_remote_work or spec.target is None or not has_remote_work(spec):
        return False
    has_server = spec.connection or spec.target.options.get("url")
    return bool(has_server) or run.node == state.leader  # otherwise it is on that node's engine


def has_session_work(state: State, run: Execution) -> bool:
    """Return whether only the dispatcher that sent an attempt can confirm the end of its work."""
    return state.rules.tracks_remote_work and state.dispatched_version(run).spec.has_session_work


def confirms_stop(state: State, run: Execution) -> bool:
    """Return whether a cancelled attempt stays open until a leader's dispatcher reports it."""
    return is_tracked(state, run) or has_session_work(state, run)


def is_stop_unconfirmed(state: State, run: Execution, result: AttemptResult) -> bool:
    """Return whether a statement or SSH command may have outlived its cancellation or timeout."""
    is_lost = (
        bool(run.stop_reason and not result.is_unsent) and result.outcome is AttemptOutcome.LOST
    )
    return (is_lost or bool(result.is_unconfirmed)) and has_session_work(state, run)


def lease_to_leader(state: State, run: Execution, stop_reason: str = "") -> Execution:
    """Return the attempt with a lease under which the current leader tracks or stops its work."""
    lease = run.lease if run.stop_reason else Lease(heard_us=state.now, stop_reason=stop_reason)
    if has_session_work(state, run):  # it stays with the leader that sent it
        if run.lease and run.lease.on_node:
            lease = structs.replace(run.lease, stop_reason=stop_reason)
        return structs.replace(run, lease=lease)
    return structs.replace(run, epoch=state.epoch, node=state.leader, lease=lease)


def is_overdue(state: State, run: Execution) -> bool:
    """Return whether it is too late to try again to track an attempt's work."""
    end_us = run.attempt_started_us + state.dispatched_version(run).spec.timeout_us
    if run.lease and run.stop_reason:
        end_us = run.lease.heard_us
    return state.now > end_us + RETRACKING_US


def is_out_of_sight(state: State, run: Execution, lost: AttemptResult) -> bool:
    """Return whether a lost attempt's work may exist, if only on its connection's former server."""
    connection = state.resources.get(f"connection/{state.dispatched_version(run).spec.connection}")
    was_edited = connection is not None and connection.updated_us > run.attempt_started_us
    return (lost.reached or was_edited) and is_tracked(state, run)


def may_still_run(ended: ExecutionEnded) -> bool:
    """Return whether a run has ended without its server confirming the end of its work."""
    if ended.status is not Status.UNKNOWN or (result := ended.result) is None:
        return False
    is_watched = has_remote_work(ended.job.spec) or bool(ended.execution.stop_reason)
    is_lost = is_watched and result.outcome is AttemptOutcome.LOST
    return is_lost or bool(result.is_unconfirmed)
