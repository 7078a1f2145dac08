"""Has a command agreed on, once or until the present holds still, and tells a refusal as `Refused`.

Every subject of the gate writes through it.
"""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable
from typing import Any, Final

from app.gate.destinations import check_destinations
from app.gate.level import ClusterLevel
from app.gate.refused import Refused, forbidden, refused, suspended
from engine.core.ids import part_of, sent_under
from engine.guard.caller import Caller, behind
from engine.guard.giving import GIVING, lacking
from engine.guard.need import Need
from engine.raft.store import Store
from engine.state.messages import Accepted, Command, Rejected, Result
from engine.state.messages.backfills import StartBackfill
from engine.state.messages.cluster import Barrier
from engine.state.messages.executions import TriggerJob
from engine.state.messages.jobs import CreateJobs, UpdateJob
from engine.state.messages.redrives import StartRedrive

DECIDE_TRIES: Final = 10
AGAIN_S: Final = 0.02
"""A second look waits so long, each further one as much longer."""
_MOVED_ON: Final = ("superseded", "moved")
"""Fields of refusals that say: look again."""
_CLOSED: Final = "closed"
_HELD: Final = "this node is held and runs no job; release it first"
OnForbidden = Callable[[Caller, Command, Need], None]
"""Hears who may not do what, for want of which permission."""


class Proposer:
    """Proposes what all members understand; `actor` is who asks, `request_id` the intention's.

    Args:
        store: the replicated log.
        level: what the members understand.
        is_held: whether nothing may run.
        on_forbidden: hears of commands that nobody proposes.
        make_key: has a key of the cluster made, if there is none.
    """

    def __init__(
        self,
        store: Store,
        level: ClusterLevel,
        is_held: Callable[[], bool],
        on_forbidden: OnForbidden = lambda *_: None,
        make_key: Callable[[], Awaitable[None]] | None = None,
    ):
        self._make_key = make_key
        self._on_forbidden = on_forbidden
        self._store = store
        self._level = level
        self._is_held = is_held

    async def send(self, command: Command, actor: str, request_id: str) -> Result:
        """The machine's answer to a command.

        Raises:
            Refused: who acts may not, a member does not understand it, or it runs what may not run,
                or not here.
        """
        self.check(command, actor)
        if isinstance(command, StartRedrive) and self._is_held():
            raise Refused("CONFLICT", _HELD)
        if isinstance(command, TriggerJob | StartBackfill):
            self._check_runs(command)
        self._level.check(command)
        if self._make_key is not None and _gives_tokens(command):
            await self._make_key()
        return await self._store.propose(command, actor=actor, request_id=request_id)

    def is_supported(self, command: Command) -> bool:
        """Whether all nodes understand a command."""
        return self._level.supports(command)

    def check(self, command: Command, actor: str) -> None:
        """Let pass what whoever acts may do, and what sends no secret where it may not go.

        Raises:
            Refused: it is not in any role of theirs, or such a secret is in it.
        """
        if isinstance(actor, Caller) and not command.IS_AUTOMATIC:
            self._check_caller(command, actor)
        check_destinations(self._store.view, command)

    def _check_caller(self, command: Command, caller: Caller) -> None:
        """Let pass what a caller may do, and what gives nobody more than they have themselves."""
        view, access = self._store.view, caller.access
        person = behind(view, caller)
        for need in command.needs(view):
            if need.is_new:
                if access.requires_review(need, person):
                    self._on_forbidden(caller, command, need)
                    raise forbidden(caller, need, "switch on what they write")
                continue
            # Of a key that is gone nobody knows whose it was: it may have been theirs.
            author = need.author and (behind(view, need.author) or person)
            if not access.permits(need._replace(author=author), person):
                self._on_forbidden(caller, command, need)
                raise forbidden(caller, need)
        if access.permits(GIVING):
            return
        for gift in command.gives(view):
            is_own = gift.to and gift.to == access.person
            if not is_own and (missing := lacking(access, gift.access)):
                self._on_forbidden(caller, command, missing)
                raise forbidden(caller, missing, "give others what they lack")

    def _check_runs(self, command: TriggerJob | StartBackfill) -> None:
        if self._is_held():
            raise Refused("CONFLICT", _HELD)
        asked = command if isinstance(command, TriggerJob) else command.backfill
        job = self._store.view.job(asked.job_id)
        if job is not None and job.spec.runs_elsewhere:
            raise Refused("CONFLICT", f"{job.name} runs elsewhere, and only reports here")
        if job is not None and (reason := self._store.view.suspension(job.id)):
            raise suspended(job.name, reason)

    async def propose(self, command: Command, actor: str, request_id: str) -> Any:
        """The value that the machine accepted a command with.

        Raises:
            Refused: it did not, or a member does not understand it.
        """
        result = await self.send(command, actor, request_id)
        if isinstance(result, Rejected):
            raise refused(result)
        return result.value

    async def decide(self, make: Callable[[], Command], actor: str, request_id: str) -> Any:
        """Propose what `make` makes of the present, again where that has moved on meanwhile.

        Raises:
            Refused: for another reason, or too often.
        """
        await self._store.ready()
        for number in range(DECIDE_TRIES):
            await asyncio.sleep(number * AGAIN_S)
            # The first is the request itself; each later look is one of its own, as answers are
            # remembered. A repeated request meets the same answers in the same order.
            name = part_of(request_id, number) if number else request_id
            # Schedules are computed here, of many jobs for a calendar: not on the loop's thread.
            command = await asyncio.to_thread(make)
            result = await self.send(command, actor, name)
            if isinstance(result, Accepted):
                return result.value
            if result.field not in _MOVED_ON:
                raise refused(result)
        raise Refused("CONFLICT", "what it is about keeps changing right now; try again")

    async def claim(self, actor: str, request_id: str) -> None:
        """Have a caller's key stand for one request of several writes, before the first of them.

        This node then knows what came of the same request before: see `accepted`.

        Raises:
            Refused: the key stands for another request.
        """
        if sent_under(request_id):
            await self.propose(Barrier(), actor, request_id)

    async def close(self, actor: str, request_id: str) -> None:
        """Note that all writes of a claimed request are done: a repeated one adds none."""
        if not self.is_closed(request_id):
            await self.claim(actor, part_of(request_id, _CLOSED))

    def is_closed(self, request_id: str) -> bool:
        """Whether the same request was carried out before, as far as this node knows."""
        return self._store.view.answer_to(part_of(request_id, _CLOSED)) is not None

    def accepted(self, request_id: str) -> Accepted | None:
        """What an earlier write with this id was accepted with, as far as this node knows."""
        for number in range(DECIDE_TRIES):
            name = part_of(request_id, number) if number else request_id
            answer = self._store.view.answer_to(name)
            if not isinstance(answer, Rejected):
                return answer
        return None

    async def barrier(self) -> None:
        """Return when this node has applied everything that was committed before the call."""
        await self.propose(Barrier(), "barrier", "")


def _gives_tokens(command: Command) -> bool:
    """Whether it makes a job whose target is given a token to report by."""
    if isinstance(command, UpdateJob):
        return command.spec.webhook.accepted is not None
    return isinstance(command, CreateJobs) and any(
        new.spec.webhook.accepted is not None for new in command.jobs
    )
