"""The `Run` object, with which a job's function logs, reports progress and finishes."""

from __future__ import annotations

import asyncio
import json
import threading
import traceback
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from contextvars import ContextVar
from dataclasses import asdict, dataclass
from datetime import datetime
from numbers import Number
from types import TracebackType
from typing import Any, Final, NamedTuple, Protocol

from .log_records import RecordText, observe_records
from .memory import Answer, Memory

RESPONSE_KEPT: Final = 4096
"""How many bytes of a response a node stores by default."""
_CURRENT: Final[ContextVar[Run | None]] = ContextVar("chronos_run", default=None)


def current_run() -> Run:
    """Return the run that the calling code is executing in.

    Raises:
        LookupError: the code is not executing inside a run.
    """
    run = _CURRENT.get()
    if run is None:
        raise LookupError("there is no current run: this code was not called by Chronos")
    return run


def _log_for_records() -> Callable[[str], None] | None:
    """Return the function that adds a record to the current run's log, if that is still open."""
    run = _CURRENT.get()
    return run.log if run and run.is_entered and not (run.outcome or run.is_over) else None


@dataclass(frozen=True)
class Call:
    """Metadata that Chronos sends about a run in the request headers."""

    id: str
    job: str
    attempt: int
    scheduled: str
    callback: str = ""
    token: str = ""

    @classmethod
    def of(cls, identity: str, headers: dict[str, str]) -> Call:
        """Build a run's metadata from the signed request ID and the request headers."""
        attempt = headers.get("x-chronos-attempt", "")
        return cls(
            id=identity,
            job=headers.get("x-chronos-job", ""),
            attempt=int(attempt) if attempt.isdecimal() else 1,
            scheduled=headers.get("x-chronos-scheduled-time", ""),
            callback=headers.get("x-chronos-callback", ""),
            token=headers.get("x-chronos-token", ""),
        )


class Outcome(NamedTuple):
    """The result of a run: success or failure, with its output or error."""

    is_success: bool
    output: str = ""
    error: str = ""


class _Reporter(Protocol):
    """The interface of `reports.Reports`, which sends a run's log and result to Chronos."""

    def follow(self, run: Run) -> None: ...

    def wake(self) -> None: ...

    def log_now(self, run: Run, lines: Sequence[str]) -> None: ...

    def complete_now(
        self, run: Run, lines: Sequence[str], outcome: Outcome, status: int
    ) -> None: ...


class Run:
    """One run of a job.

    `with run:` keeps the run alive and finishes it when the block exits. If the block raises an
    exception, the run fails. The records that the block emits with `logging` are added to its log.

    Attributes:
        id: the run ID. It is the same for all attempts, so it can be used to deduplicate side
            effects.
        job: the job ID.
        attempt: the attempt number, starting at 1.
        body: the request body.
        is_over: whether Chronos has stopped waiting for the run because it was cancelled or timed
            out.
        is_elsewhere: whether an earlier request is executing the run, so that this object only
            reports its result.
        is_entered: whether the `with` block has begun.
        has_records: whether the log has lines from `logging`.
        outputs: the values given to `output`, as text.
        warnings: the texts given to `warn`.
        traceback: that of the exception that failed the run, which is also in its log.
    """

    def __init__(self, call: Call, memory: Memory, reports: _Reporter, body: bytes = b""):
        self.id = call.id
        self.job = call.job
        self.attempt = call.attempt
        self.body = body
        self.call = call
        self.is_over = False
        self.outcome: Outcome | None = None
        self._memory = memory
        self._reports = reports
        self.is_elsewhere = False
        self.is_entered = False
        self.has_records = False
        self.outputs: dict[str, str] = {}
        self.warnings: list[str] = []
        self.traceback = ""
        self._said: list[tuple[str, bool]] = []
        self._lock = threading.Lock()

    @property
    def scheduled_at(self) -> datetime:
        """The run's scheduled fire time, which stays the same when the run is retried."""
        return datetime.fromisoformat(self.call.scheduled)

    @property
    def ticket(self) -> str:
        """A string that lets another process continue the run: `service.resume(ticket)`."""
        return json.dumps(asdict(self.call))

    def json(self) -> Any:
        """Parse the request body as JSON."""
        return json.loads(self.body)

    # ---- logging and results --------------------------------------------------------------------

    def log(self, text: str) -> None:
        """Append a line to the run's log."""
        with self._lock:
            self._said.append((text, False))
            self.has_records |= isinstance(text, RecordText)

    def output(self, name: str, value: object) -> None:
        """Report a value that later workflow steps can read. A number is also a metric."""
        is_plain = isinstance(value, str | Number) and not isinstance(value, bool)
        self.outputs[name] = str(value) if is_plain else json.dumps(value, default=str)

    def warn(self, text: str) -> None:
        """Add a warning to the run, which can still succeed."""
        self.warnings.append(str(text))

    def progress(self, done: float, total: float = 0, note: str = "") -> None:
        """Report the run's progress. Of several updates within a second, the last is sent."""
        text = f"{done:g} of {total:g} ({done / total:.0%})" if total else f"{done:g}"
        with self._lock:
            if self._said and self._said[-1][1]:
                self._said.pop()
            self._said.append((f"{text}: {note}" if note else text, True))

    def finish(self, output: object = None) -> None:
        """Mark the run as successful, and store `output` with it as text or JSON."""
        text = output if isinstance(output, str) else json.dumps(output, default=str)
        self._end(Outcome(is_success=True, output="" if output is None else text))

    def fail(self, error: str) -> None:
        """Mark the run as failed. Chronos retries it according to the job's retry policy."""
        self._end(Outcome(is_success=False, error=error))

    def _end(self, outcome: Outcome) -> None:
        if self.outcome is not None:
            return
        if outcome.is_success:
            self._memory.keep(self.id, Answer(200, outcome.output))
        else:
            self._memory.forget(self.id)
        self.outcome = outcome
        self._reports.wake()

    # ---- delivery to Chronos --------------------------------------------------------------------

    def answer(self) -> Answer:
        """Return the HTTP response for Chronos: the run's result, or 202 if it is running.

        After a 202 response, the result is reported in the background. Outputs, warnings,
        tracebacks, records and long logs are not in the response, so this first reports them.
        """
        outcome = self.outcome
        if outcome is None:
            self._reports.follow(self)  # safe even if the run has just ended
            return Answer(202)
        lines, status = self.take(), 200 if outcome.is_success else 500
        logged = [*filter(None, self.own_lines(lines))]
        body = "\n".join(filter(None, (*logged, outcome.error or outcome.output)))
        is_long = bool(logged) and len(body.encode(errors="replace")) > RESPONSE_KEPT
        if self.outputs or self.warnings:
            self._reports.complete_now(self, lines, outcome, status)
        elif is_long or self.traceback or self.has_records:
            # The response stays the result, which plugins may check.
            self._reports.log_now(self, [*lines, *filter(None, [outcome.output])])
        return Answer(status, body)

    def own_lines(self, lines: Sequence[str]) -> tuple[str, ...]:
        """Return those lines that the function has written with `log` and `progress`."""
        own = (line for line in lines if not isinstance(line, RecordText))
        return tuple(line for line in own if not self.traceback or line != self.traceback)

    def look(self) -> None:
        """Check the shared store for the result of a run that another request is executing."""
        if response := self._memory.answer(self.id):
            self.outcome = Outcome(is_success=True, output=response.body)
        elif not self._memory.is_known(self.id):
            self.outcome = Outcome(
                is_success=False,
                error=("the run failed, or the process that was executing it has exited"),
            )

    def take(self) -> tuple[str, ...]:
        """Remove and return the log lines that have not been sent yet."""
        with self._lock:
            entries, self._said = self._said, []
        return tuple(text for text, _ in entries)

    def put_back(self, said: tuple[str, ...]) -> None:
        """Put log lines that could not be sent back at the front of the queue."""
        with self._lock:
            self._said = [*((text, False) for text in said), *self._said]

    @contextmanager
    def current(self) -> Iterator[None]:
        """Make `current_run()` return this run inside the `with` block."""
        token = _CURRENT.set(self)
        try:
            yield
        finally:
            _CURRENT.reset(token)

    def __enter__(self) -> Run:
        observe_records(_log_for_records)
        self.is_entered = True
        self._inside = self.current()
        self._inside.__enter__()
        return self

    def __exit__(
        self,
        _kind: type[BaseException] | None,
        error: BaseException | None,
        _trace: TracebackType | None,
    ) -> None:
        self._inside.__exit__(None, None, None)
        self._close(error)

    async def __aenter__(self) -> Run:
        return self.__enter__()

    async def __aexit__(
        self,
        _kind: type[BaseException] | None,
        error: BaseException | None,
        _trace: TracebackType | None,
    ) -> None:
        self._inside.__exit__(None, None, None)
        await asyncio.to_thread(self._close, error)

    def _close(self, error: BaseException | None) -> None:
        if error is None:
            self.finish()
        elif self.outcome is None:
            self.traceback = "".join(traceback.format_exception(error)).rstrip()
            self.log(self.traceback)
            self.fail(f"{type(error).__name__}: {error}")
