"""Proposes commands to the Raft log, retries on stale state, and raises `Refused` on rejection.

Every part of the write service writes through it.
"""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable
from typing import Any, Final

from app.writes.allowed_machines import check_machines
from app.writes.destinations import check_destinations
from app.writes.level import check_level
from app.writes.references import for_caller
from app.writes.refused import Refused, forbidden, own_change, refused, suspended
from app.writes.sealing import with_sealed_credentials
from app.writes.shared_jobs import check_placements
from engine.core.ids import sent_under, sub_request_id
from engine.core.memory_budget import BUDGET
from engine.guard.caller import Caller, responsible_user
from engine.guard.escalation import GRANT_ANYTHING, first_missing_permission
from engine.guard.need import Need
from engine.raft.store import Store
from engine.state.held_values import size_of
from engine.state.messages import Accepted, Command, Rejected, Result
from engine.state.messages.backfills import StartBackfill
from engine.state.messages.cluster import Barrier
from engine.state.messages.executions import TriggerJob
from engine.state.messages.jobs import CreateJobs, UpdateJob
from engine.state.messages.redrives import StartRedrive
from engine.state.messages.repairs import StartRepair
from engine.state.referrers import is_in_use_rejection

DECIDE_TRIES: Final = 10
RETRY_DELAY_S: Final = 0.02
"""Delay before the first retry of a command. Each further retry waits this much longer."""
_STALE_STATE_FIELDS: Final = ("superseded", "moved")
"""Fields of the rejections that mean the state has changed, so the command can be retried."""
_CLOSED: Final = "closed"
_STANDBY_MESSAGE: Final = "this node is in standby and runs no jobs; release it first"
OnForbidden = Callable[[Caller, Command, Need], None]
"""Callback that receives a denied command, with the caller and the missing permission."""


class Proposer:
    """Authorizes commands and proposes them to the Raft log, if all nodes support them.

    In its methods, `actor` is the caller and `request_id` is the request's idempotency ID.

    Args:
        store: the replicated log.
        level: the log format level that all nodes support.
        is_held: returns whether the node is in standby, so that nothing may run.
        on_forbidden: called for each command that is denied for lack of permission.
        make_key: creates the cluster's key if it does not exist yet.
    """

    def __init__(
        self,
        store: Store,
        is_held: Callable[[], bool],
        on_forbidden: OnForbidden = lambda *_: None,
        make_key: Callable[[], Awaitable[None]] | None = None,
    ):
        self._make_key = make_key
        self._on_forbidden = on_forbidden
        self._store = store
        self._is_held = is_held

    async def send(self, command: Command, actor: str, request_id: str) -> Result:
        """Propose a command, and return the state machine's result.

        Raises:
            Refused: the caller lacks permission, a node does not support the command, or it would
                run a job that may not run, or may not run here.
        """
        self.check(command, actor)
        if isinstance(command, StartRedrive | StartRepair) and self._is_held():
            raise Refused("CONFLICT", _STANDBY_MESSAGE)
        if isinstance(command, TriggerJob | StartBackfill):
            self._check_runs(command, request_id)
        await check_level(self._store.view, command)
        if self._make_key is not None and _gives_tokens(command):
            await self._make_key()
        command = await with_sealed_credentials(self._store.view, command)
        result = await self._store.propose(command, actor=actor, request_id=request_id)
        if isinstance(result, Rejected) and is_in_use_rejection(result):
            return await asyncio.to_thread(for_caller, self._store.view, command, actor, result)
        return result

    def check(self, command: Command, actor: str) -> None:
        """Check the caller's permissions for a command, and the hosts and machines that it uses.

        Raises:
            Refused: none of the caller's roles permits the command, it would use a host or
                machine that is not allowed, or it would make every region run a shared job.
        """
        if isinstance(actor, Caller) and not command.IS_AUTOMATIC:
            self._check_caller(command, actor)
        check_destinations(self._store.view, command)
        check_machines(self._store.view, command)
        check_placements(self._store.view, command, actor)

    def _check_caller(self, command: Command, caller: Caller) -> None:
        """Check that a caller may issue a command, and grants no permission that they lack."""
        view, access = self._store.view, caller.access
        person = responsible_user(view, caller)
        for need in command.required_permissions(view):
            if need.is_new:
                if access.requires_review(need, person):
                    self._on_forbidden(caller, command, need)
                    raise forbidden(caller, need, "enable their own changes")
                continue
            # The owner of a deleted API key is unknown, so assume that it was the caller's.
            author = need.author and (responsible_user(view, need.author) or person)
            if not access.permits(need._replace(author=author), person):
                self._on_forbidden(caller, command, need)
                if access.permits(need._replace(author=""), person):
                    raise own_change(caller, need)
                raise forbidden(caller, need, need.action)
        if access.permits(GRANT_ANYTHING):
            return
        for gift in command.granted_access(view):
            if gift.grantee and gift.grantee == access.person:
                continue
            if missing := first_missing_permission(access, gift.access, gift.key_namespace):
                self._on_forbidden(caller, command, missing)
                raise forbidden(
                    caller, missing, "grant permissions that they do not have themselves"
                )

    def _check_runs(self, command: TriggerJob | StartBackfill, request_id: str) -> None:
        if self._is_held():
            raise Refused("CONFLICT", _STANDBY_MESSAGE)
        request = command if isinstance(command, TriggerJob) else command.backfill
        job = self._store.view.job(request.job_id)
        if job is not None and job.spec.runs_elsewhere:
            raise Refused(
                "CONFLICT",
                f"{job.name} is a heartbeat job: it runs elsewhere and only reports to Chronos",
            )
        if job is not None and (reason := self._store.view.suspension(job.id)):
            raise suspended(job.name, reason)
        is_new = self._store.view.result_of_request(request_id) is None
        if job and is_new and (reason := BUDGET.refusal(job.namespace, size_of(command))):
            raise Refused("RATE_LIMITED", reason)

    async def propose(self, command: Command, actor: str, request_id: str) -> Any:
        """Propose a command, and return the value with which the state machine accepted it.

        Raises:
            Refused: the command was rejected, or a node does not support it.
        """
        result = await self.send(command, actor, request_id)
        if isinstance(result, Rejected):
            raise refused(result)
        return result.value

    async def decide(self, make: Callable[[], Command], actor: str, request_id: str) -> Any:
        """Propose the command that `make` builds, rebuilding it if the state changes meanwhile.

        Raises:
            Refused: the command was rejected for another reason, or the state changed too often.
        """
        await self._store.ready()
        for number in range(DECIDE_TRIES):
            await asyncio.sleep(number * RETRY_DELAY_S)
            # The first try uses the request's ID. Results are cached by ID, so each retry gets its
            # own, and a repeated request sees the same results in the same order.
            name = sub_request_id(request_id, number) if number else request_id
            # This computes schedules, for a calendar those of many jobs, so keep it off the event
            # loop.
            command = await asyncio.to_thread(make)
            result = await self.send(command, actor, name)
            if isinstance(result, Accepted):
                return result.value
            if result.field not in _STALE_STATE_FIELDS:
                raise refused(result)
        raise Refused("CONFLICT", "the resource keeps being changed by other requests; try again")

    async def claim(self, actor: str, request_id: str) -> None:
        """Bind a caller's idempotency key to a request of several writes, before the first one.

        Afterwards this node knows the results of any earlier try of the request; see
        `earlier_result`.

        Raises:
            Refused: the key was already used for a different request.
        """
        if sent_under(request_id):
            await self.propose(Barrier(), actor, request_id)

    async def close(self, actor: str, request_id: str) -> None:
        """Record that all writes under an idempotency key are done, so that a retry adds none."""
        if not self.is_closed(request_id):
            await self.claim(actor, sub_request_id(request_id, _CLOSED))

    def is_closed(self, request_id: str) -> bool:
        """Return whether a request was already completed, as far as this node knows."""
        return self._store.view.result_of_request(sub_request_id(request_id, _CLOSED)) is not None

    def earlier_result(self, request_id: str) -> Accepted | None:
        """Return the result of an earlier accepted write with this ID, if this node knows one."""
        for number in range(DECIDE_TRIES):
            name = sub_request_id(request_id, number) if number else request_id
            result = self._store.view.result_of_request(name)
            if not isinstance(result, Rejected):
                return result
        return None

    async def barrier(self) -> None:
        """Wait until this node has applied everything that was committed before the call."""
        await self.propose(Barrier(), "barrier", "")


def _gives_tokens(command: Command) -> bool:
    """Return whether a command saves a job whose target gets a token to report completion."""
    if isinstance(command, UpdateJob):
        return command.spec.webhook.accepted is not None
    return isinstance(command, CreateJobs) and any(
        new.spec.webhook.accepted is not None for new in command.jobs
    )
