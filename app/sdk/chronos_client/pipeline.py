"""Pipelines: Python functions that Chronos runs as the steps of a workflow.

`chronosctl` and Git sync read a pipeline from its source, without running it. The objects here only
serve type checkers and the process that runs one step.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from datetime import datetime
from typing import Any, Literal, NamedTuple, TypeAlias, TypedDict, TypeVar, Unpack, overload

Function = TypeVar("Function", bound=Callable[..., Any])
StepName: TypeAlias = "Callable[..., Any] | str"


class Period(NamedTuple):
    """The time that a run covers, in UTC. Its end is exclusive."""

    start: datetime
    end: datetime


class CommandOptions(TypedDict, total=False):
    """Where and how a step runs. On a pipeline, these are the defaults of all its steps."""

    host: str
    """The worker that runs the step. It is short for `labels={"host": ...}`."""
    labels: Mapping[str, str]
    image: str
    """The container image in which the step runs, such as `python:3.12-slim`."""
    container: str | Mapping[str, Any]
    """The connection to the Docker or Podman engine that runs the image, or all its options."""
    kubernetes: str | Mapping[str, Any]
    """The connection to the Kubernetes cluster that runs the image, or all its options."""
    secrets: Sequence[str]
    """Secrets that become environment variables, in upper case and with `_` for `-` and `.`."""
    env: Mapping[str, str]
    user: str
    mode: Literal["host", "sandbox"]
    network: bool
    read: Sequence[str]
    write: Sequence[str]
    cpus: float
    memory: int
    processes: int
    max_wait: str
    grace_period: str
    output: int


class StepOptions(CommandOptions, total=False):
    """The settings of a step. Durations are texts such as `30m`."""

    after: Sequence[StepName]
    """Steps that must succeed first, although their values are not used."""
    each: StepName
    """A step that returns a list. This step runs for each entry, as its first argument."""
    parallel: int
    timeout: str
    retries: int
    """How often a failed step is repeated."""
    retry_policy: Mapping[str, Any]
    guarantee: str
    semaphores: Sequence[str]
    on_full: str
    metrics: Mapping[str, Mapping[str, Any]]
    """The goals for the numbers that the step returns, such as `{"auc": {"at_least": 0.8}}`."""


class PipelineOptions(CommandOptions, total=False):
    """The fields of a pipeline's workflow. Durations are texts such as `30m`."""

    schedule: str
    """A cron expression, or words such as `every day at 2:00`."""
    timezone: str
    covers: Literal["day", "previous-hour", "previous-day", "previous-week", "previous-month"]
    inputs: Mapping[str, Any]
    """Default values, by the name of the parameters that receive them."""
    dependencies: Sequence[str] | Mapping[str, Any]
    namespace: str
    description: str
    tags: Mapping[str, str]
    enabled: bool
    """By default, a new pipeline is enabled, and an existing one stays as it is."""
    renamed_from: str | None
    """The pipeline's former name. `None` marks a new pipeline that resembles another."""
    timeout: str
    code: str
    """The folder that is packed, relative to this file. By default, the file's own."""
    fresh: bool
    """Whether each step starts with nothing but the code, instead of what earlier ones left."""
    fields: Mapping[str, Any]
    """Any other fields of a workflow's document, such as `calendar`."""


class Step(NamedTuple):
    """A step's function, and the name of the step over whose list it fans out, if it does."""

    function: Callable[..., Any]
    each: str = ""


class Pipeline:
    """A workflow whose steps are functions. A parameter receives the value of the step of its name.

    Write its arguments, and those of `step`, as literals or as constants of the same file.
    """

    def __init__(self, name: str, **options: Unpack[PipelineOptions]) -> None:
        self.name = name
        self.inputs = dict(options.get("inputs", {}))
        self.steps: dict[str, Step] = {}

    @overload
    def step(self, function: Function, /) -> Function: ...

    @overload
    def step(self, /, **options: Unpack[StepOptions]) -> Callable[[Function], Function]: ...

    def step(
        self, function: Function | None = None, /, **options: Unpack[StepOptions]
    ) -> Function | Callable[[Function], Function]:
        """Make a function a step. It is returned unchanged, so tests can call it."""

        def add(function: Function) -> Function:
            source = options.get("each", "")
            each = source if isinstance(source, str) else source.__name__
            self.steps[function.__name__] = Step(function, each)
            return function

        return add(function) if function else add
