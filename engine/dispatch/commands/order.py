"""What travels to whoever runs a command, and back."""

from __future__ import annotations

from collections.abc import Awaitable, Callable
from typing import Any, TypeAlias

import msgspec

from engine.core.clock import rfc3339
from engine.core.ids import ExecutionId, Instant, JobId
from engine.dispatch.dispatcher import Request
from engine.dispatch.headers import traceparent
from engine.model.targets import PROTOCOLS
from engine.model.targets.command import Command

OnOutput: TypeAlias = Callable[[str], None]
"""Takes what a command has written since the last call, without secrets; a few times a second, and
a bounded part where it writes more. Called on the event loop: it must not block."""
LeaseEnd: TypeAlias = Callable[[], float]
"""Returns the value of `time.monotonic()` until which a command may run."""


class Order(msgspec.Struct, frozen=True, kw_only=True):
    """One attempt to run a command.

    `options` are those of the job, as the log has them. They name secrets, and `secrets` says what
    these are, by `namespace/name`: whoever runs it puts them in place, and out of the output. So
    nothing but `secrets` must be kept from logs. With `captures_output`, standard output is also
    returned separately, for later workflow steps.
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

    @property
    def command(self) -> Command:
        """The options with names of secrets in them."""
        options = PROTOCOLS["command"].model_validate_json(msgspec.json.encode(self.options))
        assert isinstance(options, Command)
        return options

    def variables(self) -> dict[str, str]:
        """The variables by which a command knows the fire, as targets of HTTP do by headers."""
        return {
            "CHRONOS_EXECUTION_ID": self.execution_id,
            "CHRONOS_JOB_ID": self.job_id,
            "CHRONOS_JOB": f"{self.namespace}/{self.name}",
            "CHRONOS_ATTEMPT": str(self.attempt),
            "CHRONOS_SCHEDULED_TIME": rfc3339(self.scheduled_us) or "",
            "TRACEPARENT": traceparent(self.execution_id, self.attempt, self.is_sampled, self.root),
        }


class Ran(msgspec.Struct, frozen=True, kw_only=True):
    """What came of an order.

    `began` is False where it is certain that nothing of the command ran; `error` says why then, or
    why it was ended. `exit_status` is None and `signal` set where a signal ended it. `output` is
    what it wrote to standard output and standard error, without secrets; of more than the order
    keeps, its beginning and its end. `written` counts all of its bytes. `is_final`: another attempt
    would come to the same. Of a sandbox only, `memory_bytes` is the most that it had, and `limits`
    says what held it to its bounds: `cgroup` or `rlimits`. `hint` is a likely cause, which is added
    to the error if the command failed. `is_lost` means that it was terminated because its lease
    expired, which is no failure of the command. `step_output` is the encoded standard output, if
    the order asked for it.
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
    step_output: str = ""


class CommandSettings(msgspec.Struct, frozen=True, kw_only=True):
    """What a machine allows, by the configuration of its node or worker.

    `modes` are those in which it runs commands: none by default. `users` are whom commands may run
    as beside whoever runs this program; `*` is anybody. `own` are files and folders of this
    program, which no sandbox sees. `lock_file` is locked while any command runs; see `orphans.py`.
    """

    modes: tuple[str, ...] = ()
    users: tuple[str, ...] = ()
    own: tuple[str, ...] = ()
    lock_file: str = ""


RunOrder: TypeAlias = Callable[[Order, OnOutput, LeaseEnd], Awaitable[Ran]]
"""Runs an order somewhere, and ends it there when the call is cancelled: `run` with this machine's
settings, or what carries it to a worker with the order's labels."""


def order_of(request: Request) -> Order:
    """What a node asks for by an attempt."""
    execution, spec = request.execution, request.job.spec
    assert spec.target is not None
    return Order(
        execution_id=execution.id,
        attempt=execution.attempt,
        job_id=execution.job_id,
        namespace=spec.namespace,
        name=spec.name,
        scheduled_us=execution.scheduled_us,
        timeout_us=spec.timeout_us,
        options=spec.target.options,
        secrets=dict(request.secrets),
        is_sampled=request.is_sampled,
        root=execution.root,
        semaphores=spec.semaphores,
        captures_output=execution.captures_output,
    )
