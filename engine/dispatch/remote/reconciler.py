"""The reconciliation loop, which takes one attempt's remote work to a confirmed end.

find or start ──► wait for the end ─────────────────────────► read the result
      │                  │ timeout or cancellation                   ▲
      └──────────────────┴──► has it ended after all? ───────────────┘
                                   └──► stop it, until the server confirms that

Work with a workspace gets that before its command starts. Its files are fetched before its result
is read, and after a timeout before it is removed.

Each step is repeated while the server does not respond. Losing sight of work never ends it.
"""

from __future__ import annotations

import asyncio
import math
from collections.abc import Awaitable, Callable
from contextlib import suppress
from datetime import datetime
from functools import partial
from typing import Final

from msgspec import structs

from engine.core import limits
from engine.core.clock import SECOND_US, Clock, from_datetime
from engine.core.containment import contained
from engine.core.waiting import wait_for_event
from engine.dispatch.carrier import failure_result
from engine.dispatch.dispatcher import Request, TargetRejection
from engine.dispatch.remote.work import RETRY_DELAY_S, RemoteWork, Throttled, Vanished
from engine.dispatch.replies import (
    EMPTY_REPLY,
    AttemptProgress,
    NotSent,
    Refusal,
    Reply,
    describe_error,
)
from engine.dispatch.timeout_text import within_timeout
from engine.model.jobs.job import Guarantee
from engine.model.runs.execution import AttemptOutcome, AttemptResult

CONFIRMATION_S: Final = 90.0
"""How long a server may take to confirm the end of overdue work before its result is unknown."""
UNREACHABLE_S: Final = 10.0
"""How long a server may be unreachable before an attempt that has started nothing fails."""
REFUSED_S: Final = 15.0
"""How long refusals are retried, since a server that is starting may not know its users yet."""
OUTPUT_S: Final = 30.0
"""How long the output of finished work may stall, before it is reported as incomplete."""
FETCH_DELAYS_S: Final = (0, 0.5, 2, 5, 10, 15, 30, 30)
"""The delay before each try to fetch the files of work that has ended."""
FETCH_S: Final = 3600.0
"""How long all those tries may take."""
RETRY_DELAY_S_MAX: Final = 5.0
CHECK_INTERVAL_S, CHECK_INTERVAL_S_MAX = 1.0, 15.0
CHECK_INTERVAL_RATIO: Final = 0.1
"""The interval between checks, as a fraction of the time already spent waiting."""


class Reconciler:
    """Tracks one attempt's remote work.

    Args:
        request: the attempt. If it has a lease, its work is only looked for and never started.
        connect: connects to the server, and returns the work.
        show: receives notices for the attempt's log.

    Attributes:
        result: the attempt's result. If that is in doubt, `run` goes on trying to stop the work.
    """

    def __init__(
        self,
        request: Request,
        clock: Clock,
        connect: Callable[[], Awaitable[RemoteWork]],
        show: Callable[[str], None],
    ):
        self.request = request
        self._clock = clock
        self._connect = connect
        self._show = show
        self._loop = asyncio.get_running_loop()
        self.result: asyncio.Future[AttemptResult] = self._loop.create_future()
        self.work: RemoteWork | None = None
        self.is_cancelled = bool(request.execution.stop_reason)
        self._progress = AttemptProgress(request, clock, limits.COMMAND_OUTPUT.maximum)
        self._is_adopted = request.execution.lease is not None
        self._began_s = self._loop.time()
        self._exists = False
        self._may_predate = self._is_adopted or request.execution.was_lost
        """Whether an earlier leader may have started the work, until `find` has answered that."""
        self._error = ""
        """The error of the latest request, if it failed."""
        self._timeout: asyncio.Timeout | None = None
        self._give_up: asyncio.TimerHandle | None = None
        self._follower: asyncio.Task[None] | None = None

    def cancel(self) -> None:
        """Stop the work now instead of at its timeout."""
        self.is_cancelled = True
        self._update_timeout()

    async def run(self) -> None:
        """Set `result`, and return once the work has ended. Cancelling this leaves the work."""
        try:
            self._report(await self._reconcile())
        except Vanished as error:
            self._report(self._in_doubt(str(error)))
        except (Refusal, NotSent) as error:
            if self._may_exist:  # the cluster has it tracked again, with current credentials
                self._report(self._lost(f"the server refuses to show or stop it: {error}"))
            else:
                self._report(failure_result(self._progress, error))
        except Exception as error:
            self._report(self._lost(f"it could not be tracked: {describe_error(error)}"))
            raise
        finally:
            for pending in (self._follower, self._give_up):
                if pending is not None:
                    pending.cancel()

    @property
    def _may_exist(self) -> bool:
        return self._exists or self._may_predate or bool(self.work and self.work.may_exist)

    @property
    def _within_timeout(self) -> str:
        return within_timeout(self.request.job.spec.timeout_us)

    @property
    def _timeout_s(self) -> float:
        return (self.work or self.request.job.spec).timeout_us / SECOND_US

    async def _reconcile(self) -> AttemptResult:
        with suppress(TimeoutError):
            try:
                async with asyncio.timeout(None) as self._timeout:
                    self._update_timeout()
                    if not await self._retry(partial(self._locate, starts=not self._is_adopted)):
                        return self._not_started()
                    await self._wait_until(self._is_over)
            finally:
                self._timeout = None
        self._limit_wait(0)
        if not (self._may_exist and await self._retry(partial(self._locate, starts=False))):
            return self._not_started()
        work = self.work
        assert work is not None
        if await self._retry(partial(work.has_ended, is_cached=False)):
            return await self._read_result(work)
        return await self._stop(work)

    async def _locate(self, *, starts: bool) -> bool:
        """Find the work, or else start it if `starts` is set. Return whether it exists."""
        if self._exists:
            return True
        if (work := self.work) is None:
            work = self.work = await self._connect()
            self._progress.mark_connected()
        await work.wait_for_start()
        is_found = (self._may_exist or self.request.execution.attempt > 1) and await work.find()
        self._may_predate = False
        if not is_found:
            if not starts:
                return False
            await work.start()
        elif self._is_adopted and work.created:
            created_us = from_datetime(datetime.fromisoformat(work.created))
            began_us = max(created_us, self.request.execution.attempt_started_us)
            self._began_s = self._loop.time() - max(0, self._clock.now_us() - began_us) / SECOND_US
        self._exists = self._progress.reached = True
        self._follower = asyncio.create_task(_follow(work))
        self._update_timeout()
        return True

    async def _is_over(self) -> bool:
        assert self.work is not None
        if await self.work.has_ended(is_cached=True):
            return True
        await self.work.supply()
        return bool(self.work.fatal_error)

    async def _read_result(self, work: RemoteWork) -> AttemptResult:
        self._progress.mark_ended()
        await self._fetch_files(work)
        if self._follower is not None:
            self._follower.cancel()
        with suppress(TimeoutError, Refusal):
            await self._read_output(work)
        try:
            return self._progress.finish(await _reply_of(work))
        except Refusal as failure:
            return _as_own_failure(work, failure_result(self._progress, failure))

    async def _fetch_files(self, work: RemoteWork) -> None:
        """Store the files of work with a workspace, or else record there why that failed."""
        if (workspace := work.workspace) is None or self.result.done():
            return
        self._limit_wait(FETCH_S)
        try:
            async with asyncio.timeout(FETCH_S):
                for delay_s in FETCH_DELAYS_S:
                    await asyncio.sleep(delay_s)
                    try:
                        await work.fetch_files()
                    except (OSError, NotSent) as error:
                        workspace.error = str(error) or describe_error(error)
                        self._note(workspace.error)
                    else:
                        return
        except Refusal as refusal:
            workspace.error = str(refusal)
        except TimeoutError:
            workspace.error = "copying them took more than an hour"

    async def _read_output(self, work: RemoteWork) -> None:
        """Read the rest of the output, for as long as more of it arrives."""
        reading, earlier_bytes = asyncio.ensure_future(self._retry(work.read_output)), -1
        try:
            while not reading.done() and work.output_bytes > earlier_bytes:
                earlier_bytes = work.output_bytes
                self._limit_wait(OUTPUT_S)
                await asyncio.wait([reading], timeout=OUTPUT_S)
                if self.is_cancelled:
                    break
        finally:
            reading.cancel()
        await asyncio.wait([reading])
        if not reading.cancelled():
            reading.result()

    async def _stop(self, work: RemoteWork) -> AttemptResult:
        waited_for, error = work.waits_for, work.fatal_error
        has_timed_out = not (error or self.is_cancelled)
        if work.workspace and has_timed_out:
            self._limit_wait(work.grace_s)
            await self._wait_until(work.halt)
            await self._fetch_files(work)
        self._limit_wait(work.grace_s)
        await self._wait_until(work.stop)
        if error:
            return failure_result(
                self._progress, Refusal(error, work.current_reply(), is_final=True)
            )
        error = f"did not finish {self._within_timeout}; it was terminated"
        error += ", and exited with a success status" if work.has_exited_cleanly else ""
        return _as_own_failure(work, self._interrupted(error, waited_for))

    # ---- waiting ---------------------------------------------------------------------------------

    def _update_timeout(self) -> None:
        if self._timeout is not None and not self._timeout.expired():
            self._timeout.reschedule(0 if self.is_cancelled else self._began_s + self._timeout_s)

    def _limit_wait(self, expected_s: float) -> None:
        """End the attempt in doubt if the next step takes much longer than expected."""

        def give_up() -> None:
            cause = "it was cancelled" if self.is_cancelled else "it timed out"
            error = f"{cause}, but the server did not confirm its end"
            error = ": ".join(filter(None, (error, self._error)))
            if self.is_cancelled or self.request.job.spec.guarantee is Guarantee.AT_MOST_ONCE:
                self._report(self._lost(error, is_final=True))
            else:
                self._report(self._in_doubt(error))

        if self._give_up is not None:
            self._give_up.cancel()
        self._give_up = self._loop.call_later(expected_s + CONFIRMATION_S, give_up)

    async def _wait_until(self, check: Callable[[], Awaitable[bool]]) -> None:
        assert self.work is not None
        changed, since_s = self.work.changed, self._loop.time()
        while not await self._retry(check):
            interval_s = max(CHECK_INTERVAL_S, CHECK_INTERVAL_RATIO * (self._loop.time() - since_s))
            await wait_for_event(changed, min(interval_s, CHECK_INTERVAL_S_MAX))
            changed.clear()

    async def _retry[T](self, call: Callable[[], Awaitable[T]]) -> T:
        """Return a call's result, repeating it while the server is unreachable or throttles."""
        delay_s, responded_s = RETRY_DELAY_S, self._loop.time()
        refused_s = math.inf
        while True:
            try:
                result = await call()
            except Refusal as error:
                # Once the work may exist, or after an outage, a refusal can be brief, as from a
                # server that is starting. Giving up at once would abandon work that is running.
                refused_s = min(refused_s, self._loop.time())
                is_lasting = self._loop.time() - refused_s >= REFUSED_S
                if is_lasting or not (self._may_exist or self._error):
                    raise
                self._note(str(error))
            except Throttled as error:
                delay_s, responded_s = max(delay_s, error.wait_s), self._loop.time()
                self._note(str(error))
            except (OSError, NotSent) as error:
                is_overdue = self._loop.time() - responded_s >= UNREACHABLE_S
                reason = str(error) or describe_error(error)
                # Only an attempt that has created nothing can end as unsent. Any other keeps
                # trying.
                if not self._may_exist and (is_overdue or isinstance(error, NotSent)):
                    raise NotSent(reason) from None
                self._note(reason)
            else:
                self._error = ""
                return result
            await asyncio.sleep(delay_s)
            delay_s = min(2 * delay_s, RETRY_DELAY_S_MAX)

    def _note(self, error: str) -> None:
        if not self._error:
            self._show(f"waiting for the server: {error}")
        self._error = error

    # ---- results ---------------------------------------------------------------------------------

    def _report(self, result: AttemptResult) -> None:
        if not self.result.done():
            self.result.set_result(result)

    def _not_started(self) -> AttemptResult:
        if self._is_adopted and not self.is_cancelled:
            error = "the leader changed, and the server has no record of this attempt"
            age_us = self._clock.now_us() - self.request.execution.attempt_started_us
            if age_us > self._timeout_s * SECOND_US:
                return self._in_doubt(f"{error}, which may have been stopped at its timeout")
            return self._progress.finish(EMPTY_REPLY, error, AttemptOutcome.LOST)
        cause = self._error or (self.work.waits_for if self.work else "")
        result = self._interrupted(f"did not start {self._within_timeout}", cause)
        return _as_own_failure(self.work, result) if self.work else result

    def _interrupted(self, error: str, cause: str) -> AttemptResult:
        reply = self.work.current_reply() if self.work else EMPTY_REPLY
        if self.is_cancelled:
            return self._progress.finish(reply, "it was cancelled", AttemptOutcome.CANCELLED)
        error = "; ".join(filter(None, (error, cause)))
        return self._progress.finish(reply, error, AttemptOutcome.TIMEOUT)

    def _in_doubt(self, error: str) -> AttemptResult:
        """Return the result of work whose end was not seen: a retry if possible, else unknown."""
        result, work = self._lost(error, is_final=True), self.work
        attempts_max = self.request.job.spec.retry_policy.max_attempts
        if work and work.allows_retry and self.request.execution.failures + 1 < attempts_max:
            failed = structs.replace(result, outcome=AttemptOutcome.FAILED, retry_after_us=0)
            return _as_own_failure(work, failed)
        return result

    def _lost(self, error: str, *, is_final: bool = False) -> AttemptResult:
        reply = self.work.current_reply() if self.work else EMPTY_REPLY
        self._progress.reached = True
        return self._progress.finish(reply, error, AttemptOutcome.LOST, is_final=is_final)


async def _reply_of(work: RemoteWork) -> Reply:
    """Return the reply of work that has ended. Without its files, it has not succeeded."""
    try:
        reply = await work.result()
    except Refusal as failure:
        if work.workspace:
            work.workspace.check_started(failure.reply)
        raise
    return work.workspace.checked(reply) if work.workspace else reply


async def _follow(work: RemoteWork) -> None:
    """Collect live output. An error is reported, and does not affect the result."""
    with contained("run", work.request.execution.id):
        await work.follow()


def _as_own_failure(work: RemoteWork, result: AttemptResult) -> AttemptResult:
    """Mark a failure as the work's own, so that the server's circuit breaker ignores it."""
    if not work.allows_retry:
        result = structs.replace(result, retry_after_us=None)
    return TargetRejection(**structs.asdict(result))
