"""The `Dispatcher` interface that every protocol implements, and the requests it sends.

Each protocol is a module that registers a `Dispatcher`. The dispatch worker owns the thread, the
limits, the leader lease and the lifecycle of an attempt; a dispatcher only sends it. Contract tests
check every registered dispatcher against this interface.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from types import MappingProxyType
from typing import Any, Final, Protocol

import msgspec

from engine.core.clock import Clock, rfc3339
from engine.core.errors import ChronosError
from engine.core.ids import ExecutionId
from engine.core.limits import RESPONSE
from engine.core.registry import Registry
from engine.core.value import Record
from engine.dispatch.reactor import Reactor
from engine.logs.store import LogStore
from engine.model.connection import Connection
from engine.model.credentials.hosts import SecretHostRestriction
from engine.model.egress import EgressPolicy
from engine.model.jobs.coverage import dates_of_run
from engine.model.jobs.job import Job
from engine.model.runs import masking
from engine.model.runs.execution import AttemptResult, Execution
from engine.model.targets import Options

STEP_RESPONSE_MAX: Final = 64 * 1024
"""How much of a workflow step's response is stored for users to read."""


class Request(Record, frozen=True, kw_only=True):
    """One attempt to send: the run in its current state, and its job.

    Attributes:
        bounds: the secrets in the request that may only be sent to certain hosts. The sender must
            check `withheld` before each request, including follow-up requests.
        server: the connection of a webhook or of `Server` options, with secrets resolved.
        options: the protocol's options. Secrets are resolved in `Server` options, and remain
            references in others.
        reach: the hosts that the job's namespace may call, if it is restricted. Each address must
            be checked before connecting.
        lines: extra headers for this attempt only, each preceded by CRLF.
        own: option values that are overridden for this attempt only.
        secrets: the values of all secrets that the job refers to, by `namespace/name`.
        neighbor_secrets: the names of the secrets that a workflow's other commands may have left on
            this step's machine. They are added to `secrets` only to be redacted. One whose fetch
            fails is removed from this set, so that the attempt does not wait for it again.
        sensitive: the run's own sensitive values. Unlike secrets, they stay in a step's output.
        credential_paths: the parts of this step's outputs that a later step uses as a credential.
        is_sampled: whether the trace is sampled, which is passed on to the target.
        checks_response: whether a success condition or a plugin needs the whole response.
        discards_output: whether the response is captured only for that check.
        gates_others: for a command with guards, whether other work or a period needs its success.
        lends_folder: whether jobs that depend on this one may get its working folder.
    """

    execution: Execution
    job: Job
    bounds: tuple[SecretHostRestriction, ...] = ()
    server: Connection | None = None
    options: Options | None = None
    reach: EgressPolicy | None = None
    lines: str = ""
    own: Mapping[str, Any] = MappingProxyType({})
    secrets: Mapping[str, str] = MappingProxyType({})
    neighbor_secrets: set[str] | None = None
    sensitive: tuple[str, ...] = ()
    credential_paths: tuple[masking.Path, ...] = ()
    is_sampled: bool = True
    checks_response: bool = False
    discards_output: bool = False
    gates_others: bool = False
    lends_folder: bool = False

    @property
    def stores_output(self) -> bool:
        """Whether a later workflow step reads the output, which therefore enters the Raft log."""
        return self.execution.captures_output and not self.discards_output

    @property
    def stores_log(self) -> bool:
        """Whether the attempt has a log, which is written before a returned credential is known."""
        return self.job.spec.stores_log and not self.credential_paths

    @property
    def covers_period(self) -> bool:
        """Whether the job, or the workflow that runs it, has `covers` for this run's time."""
        job, context = self.job, self.execution.context
        had_covers = job.past_dating and job.dates.covers_at(self.execution.scheduled_us)
        return bool(job.spec.covers or had_covers or (context and context.covers))

    def date_values(self) -> dict[str, str]:
        """Return the run's `Date`, and with `covers` its `Period-Start` and `Period-End`."""
        context = self.execution.context or None
        dates = dates_of_run(self.job, context)
        times = self.execution.scheduled_us, context.original_us if context else 0
        values = {"Date": str(dates.date_of(*times))}
        if period := dates.period_of(*times):
            values["Period-Start"] = rfc3339(period.start_us)
            values["Period-End"] = rfc3339(period.end_us)
        return values

    @property
    def is_tracking(self) -> bool:
        """Whether the attempt only tracks or stops work that may already exist."""
        spec = self.job.spec
        return self.execution.lease is not None and (spec.has_remote_work or spec.has_session_work)


@dataclass(frozen=True, slots=True, kw_only=True)
class WorkerLimits:
    """A node's limits for dispatching attempts.

    `per_target_max` limits concurrent attempts per target, as the protocol defines it (host and
    port for HTTP). A `per_job_max` of 0 means no limit beyond the job's own concurrency policy.
    `ca_file` lists additional trusted authorities. `proxy` and `no_proxy` work as in
    `HttpSettings`. Without `logs`, only excerpts of the output of commands are kept.
    """

    in_flight_max: int = 1000
    per_target_max: int = 256
    per_job_max: int = 0
    response_bytes_max: int = 4096
    connect_us_max: int = 30_000_000
    idle_connections_max: int = 100
    idle_connection_us_max: int = 90_000_000
    ca_file: Path | None = None
    proxy: str = field(default="", repr=False)
    no_proxy: str = ""
    logs: LogStore | None = None

    @property
    def at_once_max(self) -> int:
        """The most attempts that one target can have in flight."""
        return min(self.in_flight_max, self.per_target_max or self.in_flight_max)

    def response_limit(self, execution: Execution) -> int:
        """Return how many bytes of a response to read into memory for a run."""
        if execution.part is None and not execution.captures_output:
            return self.response_bytes_max
        needed = RESPONSE.maximum if execution.captures_output else STEP_RESPONSE_MAX
        return max(self.response_bytes_max, needed)


class Ended(msgspec.Struct, frozen=True, gc=False):
    """A finished attempt whose result is built lazily, when the dispatcher has time.

    `looks_successful` is a hint that the result can wait longer than a failure.
    """

    execution_id: ExecutionId
    attempt: int
    make: Callable[[], AttemptResult]
    looks_successful: bool = False


class TargetRejection(AttemptResult, frozen=True, kw_only=True):
    """A failed attempt whose target did respond, so other attempts to it may succeed."""


def result_of(ended: AttemptResult | Ended) -> AttemptResult:
    """Return an attempt's result, building it first if it was deferred."""
    return ended.make() if isinstance(ended, Ended) else ended


class Unsendable(ChronosError):
    """A request cannot be built or sent. The message gives the reason.

    `is_final` is set if another attempt would fail in the same way.
    """

    def __init__(self, reason: str, *, is_final: bool = False):
        super().__init__(reason)
        self.is_final = is_final


class Dispatcher(Protocol):
    """Sends the attempts of one protocol. Create, call and close it in the dispatch thread.

    An implementation with its own event loop or thread queues its results for `collect` and calls
    `Reactor.wake`.
    """

    def target(self, request: Request) -> str:
        """Return the key of an attempt's target. Attempts with the same key share one limit."""

    def expect(self, job: Job) -> None:
        """Prepare whatever the attempts of a job that is about to fire have in common.

        This is only a hint and may not be called. Errors are reported later, when an attempt
        begins.
        """

    def begin(self, request: Request) -> None:
        """Start sending an attempt without blocking. Remote errors become results.

        Raises:
            Unsendable: nothing was sent, and no result will be reported.
        """

    def collect(self) -> Sequence[AttemptResult | Ended]:
        """Return the attempts that have finished since the last call.

        Every attempt that was begun and not aborted is returned exactly once, within its job's
        timeout. Secrets are redacted, and the response is truncated to
        `WorkerLimits.response_bytes_max`.
        """

    def abort(self, request: Request) -> None:
        """Abandon an attempt in progress. No result is reported for it."""

    def close(self) -> None:
        """Abort all attempts, and release descriptors and threads."""


MaySend = Callable[[], bool]
"""Callback that returns whether this node is certain to be the leader right now.

The dispatch worker checks it before each `begin`. A dispatcher checks it again before any later
send in the same attempt.
"""

MakeDispatcher = Callable[[Reactor, WorkerLimits, Clock, MaySend], Dispatcher]

dispatchers: Registry[MakeDispatcher] = Registry(
    "protocol",
    package="engine.dispatch.protocols",
    group="chronos.dispatchers",
    modules={"lambda": "aws_lambda"},
)
"""The dispatcher factory of every protocol, by the name that jobs use."""


def dispatcher_with_options(name: str, **extra: Any) -> MakeDispatcher:
    """Return a factory that creates a protocol's dispatcher with extra keyword arguments.

    As with other protocols, its library is imported only when a job first needs it.
    """

    def make(reactor: Reactor, limits: WorkerLimits, clock: Clock, may_send: MaySend) -> Dispatcher:
        factory: Callable[..., Dispatcher] = dispatchers.get(name)
        return factory(reactor, limits, clock, may_send, **extra)

    return make
