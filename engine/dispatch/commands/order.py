"""The messages that ask a node or worker to run a command, and report its result."""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Mapping
from typing import TYPE_CHECKING, Any, Final, NamedTuple

import msgspec

from engine.core.clock import rfc3339
from engine.core.ids import ExecutionId, Instant, JobId
from engine.dispatch.commands.guards import with_marked_guards
from engine.dispatch.dispatcher import Request
from engine.dispatch.http.headers import traceparent
from engine.files.store import Area
from engine.logs.store import LogId
from engine.model.jobs.grace_period import grace_us
from engine.model.jobs.success_condition import reads_body
from engine.model.runs.masking import Path
from engine.model.runs.report import NO_REPORT, AttemptReport
from engine.model.runs.signals import killing_signal
from engine.model.runs.working_folder import Commits, FolderChanges
from engine.model.targets import EVALUATED, PROTOCOLS
from engine.model.targets.command import Command
from engine.model.targets.shell_command import Line
from engine.model.workflows.workflow import is_step, owner_name, workflow_id

if TYPE_CHECKING:
    from engine.logs.writer import LogWriter

type LeaseEnd = Callable[[], float]
"""Returns the value of `time.monotonic()` until which a command may run."""
DEFAULT_VARIABLES: Final = {"PYTHONUNBUFFERED": "1"}
"""The variables that a job can replace. Python would otherwise hold back what it prints to a pipe,
and lose it if the command is terminated."""
_CLUSTER_OPTIONS: Final = ("max_wait", "conditional")
"""The options that the cluster applies. Workers do not get them."""


class UpstreamFile(msgspec.Struct, frozen=True, kw_only=True, omit_defaults=True):
    """A file of earlier work, with its `path` in `CHRONOS_UPSTREAM`. See `StoredFile`.

    With `is_absent`, it stands for a folder that is left out. Its `problem` is only a warning,
    because the command may not need that folder.
    """

    path: str
    namespace: str
    size_bytes: int
    digest: str = ""
    problem: str = ""
    is_absent: bool = False


class Order(msgspec.Struct, frozen=True, kw_only=True):
    """A request to run one attempt of a command job.

    `options` are the job's options as stored in the log, with secrets as references. `secrets`
    holds their values by `namespace/name`. The machine that runs the command substitutes them and
    redacts them from the output, as it does the `sensitive` values that `options` contain. With
    `captures_output`, standard output is also returned separately, for later workflow steps.
    With `tolerates_gaps`, it is only searched, so the command is not repeated if a part is lost.
    `credential_paths` lead to the credentials in its outputs, which its files must not contain.
    `merges_streams` sends both streams through one pipe, which keeps their exact order.
    `dates` has the variables for the run's date and period. `code` is the hash of the job's code.
    `code_us` is the time that its files get, so that `make` does not take them for new each day.
    `upstream` is None unless the command reads the files of earlier work.
    `folder` is what its working folder starts with, or None if its changes are not kept.
    `shares_folder` is set if other steps, or jobs that depend on it, get that folder too.
    `cron_root` is set for a fire time of an adopted line, to the root directory of its machine.
    `may_leave_processes` is set for a plain command, which may start a daemon as under cron.
    `is_cron_line` is set for a command with `as_cron` and without retries.
    `written_command` is for the subject of a mail, because `options` have its guards marked.
    """

    execution_id: ExecutionId
    attempt: int
    job_id: JobId
    namespace: str
    name: str
    scheduled_us: Instant
    timeout_us: int
    options: dict[str, Any]
    secrets: dict[str, str] = {}
    is_sampled: bool = True
    root: ExecutionId = ""
    semaphores: tuple[str, ...] = ()
    captures_output: bool = False
    sensitive: tuple[str, ...] = ()
    credential_paths: tuple[Path, ...] = ()
    merges_streams: bool = False
    needs_slot: bool = True
    stores_log: bool = True
    tolerates_gaps: bool = False
    dates: dict[str, str] = {}
    code: str = ""
    code_us: Instant = 0
    upstream: tuple[UpstreamFile, ...] | None = None
    folder: Commits | None = None
    shares_folder: bool = False
    cron_root: str = ""
    written_command: str = ""
    may_leave_processes: bool = True
    is_cron_line: bool = False

    @property
    def redacted_texts(self) -> tuple[str, ...]:
        """The texts that must be kept out of logs."""
        return *self.secrets.values(), *self.sensitive

    @property
    def log_id(self) -> LogId:
        return LogId(self.execution_id, self.attempt)

    def owner_in(self, area: Area) -> str:
        """Return the namespace under which nodes store the attempt's content of some kind."""
        return workflow_id(self.job_id) if area is Area.FOLDERS else self.namespace

    @property
    def folder_owner(self) -> str:
        """The `namespace/name` of the job that has the working folder: for a step, its workflow."""
        return f"{self.namespace}/{owner_name(self.job_id, self.name)}"

    @property
    def can_outlive_worker(self) -> bool:
        """Whether the command can continue without its worker, which watches over a sandbox."""
        return self.options.get("mode") != "sandbox"

    @property
    def daemon_statuses(self) -> tuple[int, ...]:
        """The exit statuses after which the command's other processes may keep running."""
        if not self.may_leave_processes:
            return ()
        if self.is_cron_line:  # no retry follows, and its guards have statuses of their own
            return tuple(range(256))
        return tuple(self.options.get("success_codes", (0,)))

    @property
    def grace_s(self) -> float:
        """The seconds between SIGTERM and SIGKILL when the command is terminated."""
        return grace_us(self.options) / 1e6

    @property
    def command(self) -> Command:
        """The parsed command options, with secret references still unresolved."""
        options = PROTOCOLS["command"].model_validate_json(
            msgspec.json.encode(self.options), context=EVALUATED
        )
        assert isinstance(options, Command)
        return options

    def variables(self) -> dict[str, str]:
        """Return the environment variables that identify the run, as headers do for HTTP jobs."""
        return {
            "CHRONOS_EXECUTION_ID": self.execution_id,
            "CHRONOS_JOB_ID": self.job_id,
            "CHRONOS_JOB": f"{self.namespace}/{self.name}",
            "CHRONOS_ATTEMPT": str(self.attempt),
            "CHRONOS_SCHEDULED_TIME": rfc3339(self.scheduled_us) or "",
            **self.dates,
            "TRACEPARENT": traceparent(self.execution_id, self.attempt, self.is_sampled, self.root),
        }


class Ran(msgspec.Struct, frozen=True, kw_only=True):
    """The result of running a command.

    Attributes:
        began: False if the command certainly never started.
        exit_status: the exit status, or None if a signal ended the command.
        signal: the signal that ended the command, if any.
        output: standard output and standard error, redacted. If it exceeds the limit, only its
            beginning and end.
        error: why the command did not start or was terminated.
        is_final: whether another attempt would fail in the same way.
        written: the total number of output bytes.
        memory_bytes: the peak memory use of a sandbox, or else of the largest process.
        limits: how a sandbox's limits were enforced: `cgroup` or `rlimits`.
        hint: a likely cause, which is added to the error if the command failed.
        is_lost: whether the command was terminated because its lease expired, which is not its
            failure.
        is_left_to_cron: whether the command was not started because cron runs its line.
        step_output: the encoded standard output, if the request asked for it.
        report: the log's size, the cause of a failure, and the values in `CHRONOS_OUTPUT`.
        folder: what the command has changed in its working folder, if anything.
        storage_error: why not all that the command has left is stored. That fails its attempt.
    """

    began: bool
    exit_status: int | None = None
    signal: int = 0
    output: str = ""
    error: str = ""
    timed_out: bool = False
    is_final: bool = False
    written: int = 0
    cpu_us: int = 0
    memory_bytes: int = 0
    limits: str = ""
    hint: str = ""
    is_lost: bool = False
    is_left_to_cron: bool = False
    step_output: str = ""
    report: AttemptReport = NO_REPORT
    folder: FolderChanges | None = None
    storage_error: str = ""

    @property
    def has_content(self) -> bool:
        """Whether the command has left anything that the nodes must store."""
        return bool(self.report.files or self.folder)

    def unstored(self, error: str) -> Ran:
        """Return the result with a further reason why something is not stored."""
        errors = filter(None, (self.storage_error, error))
        return msgspec.structs.replace(self, storage_error="; ".join(errors))

    def has_failed_by_itself(self, command: Line) -> bool:
        """Return whether the command chose to fail, so that the cause is in its log."""
        is_interrupted = self.error or self.timed_out or self.exit_status is None
        if is_interrupted or killing_signal(self.exit_status):
            return False
        return self.exit_status not in command.success_codes


class CommandSettings(msgspec.Struct, frozen=True, kw_only=True):
    """The commands that a machine allows, from its node or worker configuration.

    `modes` are the allowed execution modes; by default there are none. `users` are the users that
    commands may run as, besides the user that runs Chronos; `*` allows anyone. `own` lists
    Chronos's own files and folders, which are hidden from sandboxes. `lock_file` is locked while
    any command runs, so that a restarted process can wait for orphans.
    """

    modes: tuple[str, ...] = ()
    users: tuple[str, ...] = ()
    own: tuple[str, ...] = ()
    lock_file: str = ""


type RunOrder = Callable[[Order, "LogWriter", LeaseEnd], Awaitable[Ran]]
"""A function that runs a command order, and terminates the command if it is cancelled.

It writes the command's output to the log, and closes that. The caller records the result before it
next waits for anything, because the command's shim keeps a copy only until then.
"""


class LeftToSuccessor(Exception):
    """A worker has stopped waiting for a command, which the next worker can take over."""


class LeftCommand(NamedTuple):
    """A command that an earlier worker started. `resume` takes the place of its `RunOrder`.

    `age_s` is the time since its start, or its duration if it has ended.
    """

    order: Order
    age_s: float
    lease_end: float
    resume: RunOrder


def order_of(request: Request) -> Order:
    """Build the request that tells a node or worker to run an attempt of a command job."""
    execution, spec = request.execution, request.job.spec
    assert spec.target is not None
    options = {
        name: value for name, value in spec.target.options.items() if name not in _CLUSTER_OPTIONS
    }
    as_cron = spec.as_cron and spec.protocol == "command"
    # With retries or its own success codes, a job has said what a failed guard means.
    has_guards = as_cron and spec.retry_policy.max_attempts == 1 and "success_codes" not in options
    if has_guards:
        options = with_marked_guards(options, is_conditional=spec.is_conditional)
    return Order(
        execution_id=execution.id,
        attempt=execution.attempt,
        job_id=execution.job_id,
        namespace=spec.namespace,
        name=spec.name,
        scheduled_us=execution.scheduled_us,
        timeout_us=spec.timeout_us,
        options=options,
        needs_slot=not as_cron,
        secrets=dict(request.secrets),
        sensitive=request.sensitive,
        credential_paths=request.credential_paths,
        is_sampled=request.is_sampled,
        root=execution.root,
        semaphores=spec.semaphores,
        captures_output=execution.captures_output,
        merges_streams=not (spec.separate_streams or execution.captures_output),
        stores_log=request.stores_log,
        tolerates_gaps=request.discards_output and not reads_body(spec),
        dates=_date_variables(request, options.get("env") or {}),
        code=spec.code.digest if spec.code else "",
        code_us=request.job.updated_at if spec.code else 0,
        shares_folder=request.lends_folder or is_step(execution.job_id),
        may_leave_processes=not (spec.code or execution.part),
        is_cron_line=as_cron and spec.retry_policy.max_attempts == 1,
        written_command=spec.target.options["run"] if "sendmail" in options else "",
    )


def _date_variables(request: Request, own: Mapping[str, str]) -> dict[str, str]:
    """Return `CHRONOS_DATE` and the period's variables, except for those that a job sets itself."""
    variables = {
        f"CHRONOS_{name.upper().replace('-', '_')}": value
        for name, value in request.date_values().items()
    }
    return {name: value for name, value in variables.items() if name not in own}
