"""Workflow: runs a graph of dependent steps, coordinated by the cluster."""

from __future__ import annotations

import re
from collections.abc import Iterator
from graphlib import CycleError, TopologicalSorter
from operator import not_
from typing import Annotated, Any, ClassVar, Final, Literal, Self

from pydantic import (
    Field,
    SerializerFunctionWrapHandler,
    field_validator,
    model_serializer,
    model_validator,
)

from engine.core import limits
from engine.core.durations import parse_duration
from engine.model.expressions.expression import expressions_in
from engine.model.targets import Options, protocol
from engine.model.validation.checked import (
    Checked,
    Description,
    Duration,
    Expression,
    reference_schema,
)
from engine.model.validation.texts import texts_in

NODE: Final = re.compile(r"[A-Za-z0-9_][A-Za-z0-9_-]{0,63}")
_EDGE: Final = re.compile(r"\s*(\S+)\s*->\s*([^\s:]+)\s*(?::\s*(\w+))?\s*")
_CYCLE_SHOWN: Final = 10
CLEANUP_TIMEOUT: Final = (
    "If set, a run that is cancelled or times out first runs its compensations and the "
    "steps after `complete` edges, for at most this long."
)
OUTPUTS: Final = (
    "The outputs of a workflow run, by name. Strings may contain expressions over its steps. "
    "Numbers become metrics."
)

When = Literal["success", "failure", "complete", "true", "false"]
Join = Literal["all_success", "all_complete", "any_success", "any_complete"]
Inputs = dict[Annotated[str, Field(pattern=r"^[A-Za-z_]\w{0,63}$")], Any]
"""Input values by name. Strings may contain expressions."""


class Position(Checked):
    """The position of a workflow step on the editor's canvas."""

    x: float
    """The horizontal coordinate."""
    y: float
    """The vertical coordinate."""


class Node(Checked):
    """A workflow step: what it does, and when it starts."""

    type: Annotated[str, Field(pattern=r"^[a-z_]{1,40}$")]
    """The step's type: job, condition, approval, delay, transform, parallel, join, trigger,
    sub_workflow, script, or a job protocol such as http, sql or kafka."""
    name: Annotated[str, Field(max_length=200)] = ""
    """The step's title."""
    description: Description = ""
    config: dict[str, Any] = Field(default_factory=dict)
    """The step's settings, which depend on its type."""
    condition: Join = "all_success"
    """When the step starts: after all or any of the preceding steps have succeeded or completed."""
    each: Expression = ""
    """An expression that gives a list. The step runs once for each entry, available as `item`."""
    every_worker: bool = False
    """Run a script step once on every worker that has the step's labels."""
    parallel: Annotated[int, Field(ge=1, le=limits.PARALLEL_ITEMS.maximum)] = 50
    """How many of the step's entries or workers run at the same time."""
    compensates: str = ""
    """The step that this step undoes, if that step succeeded and the workflow run fails."""
    undoes: str | tuple[str, ...] = ""
    """The earlier step or steps that this cleanup step undoes, or [] for none. A resume or retry
    repeats them if work before the cleanup must run again. Required if the workflow has retries."""
    recovers: bool | Literal["until_retry"] | None = None
    """Whether the step makes up for the failure that leads to it, so that the run can still
    succeed. A branch that merges with the work after the failed step requires it on one step.
    With until_retry, a retry or resume tries the failed step again."""
    position: Position | None = None
    """Where the editor shows the step."""
    timeout: Duration = ""
    """The time limit of each attempt, for a step that sends a request."""
    retry_policy: dict[str, Any] | None = None
    """The retry policy of a step that sends a request, as for a job."""
    success_condition: str = ""
    """A CEL expression that the response must meet, such as response.json.ok."""
    metrics: dict[str, Any] | None = None
    """The metrics to take from the step's response, as for a job."""
    guarantee: str = ""
    """The step's delivery guarantee: at_least_once, at_most_once or effect_once, as for a job."""
    semaphores: tuple[str, ...] = ()
    """The semaphores from which a step that sends a request takes a permit."""
    on_full: str = ""
    """What the step does if a semaphore is full: wait or skip."""

    @property
    def undone_steps(self) -> tuple[str, ...] | None:
        """The steps in `undoes`, or None if the field is not set."""
        if isinstance(self.undoes, str):
            return (self.undoes,) if self.undoes else None
        return self.undoes

    @model_serializer(mode="wrap")
    def _omit_defaults(self, write: SerializerFunctionWrapHandler) -> dict[str, Any]:
        """Serialize a step without its default values, to keep large workflows readable."""
        document: dict[str, Any] = write(self)
        usual = type(self).model_fields
        return {
            name: value
            for name, value in document.items()
            if name == "type"
            or getattr(self, name) != usual[name].get_default(call_default_factory=True)
        }


class Edge(Checked):
    """A workflow edge: the target step follows if the source step ends as `condition` says."""

    source_node: str
    """The ID of the earlier step."""
    target_node: str
    """The ID of the step that follows."""
    condition: When = "success"
    """How the earlier step must end. complete: with success or failure. true, false: the result of
    a condition step."""


class Condition(Checked):
    """A step that evaluates an expression and follows its `true` or `false` edges."""

    expression: Annotated[Expression, Field(min_length=1)]
    """A CEL expression, such as steps.extract.output.rows > 0."""


class Transform(Checked):
    """A step that computes its output from other values."""

    output: Any
    """The step's output. Strings may contain expressions, as ${{ ... }}."""


class Delay(Checked):
    """A step that waits for a duration or until a time."""

    duration: Duration = ""
    """How long to wait, up to 366d. Set either this or `until`."""
    until: str = ""
    """The RFC 3339 time to wait until. It may be an expression, as ${{ ... }}."""

    @model_validator(mode="after")
    def _check_duration(self) -> Self:
        if bool(self.duration) == bool(self.until):
            raise ValueError("needs exactly one of duration and until")
        if self.duration and parse_duration(self.duration) > limits.LONG_WAIT.maximum:
            raise ValueError("is longer than 366 days")
        return self


class Approval(Checked):
    """A step that waits for a person's approval."""

    message: Annotated[str, Field(max_length=2_000)] = ""
    """The question shown to the approvers."""
    approvers: Annotated[tuple[str, ...], Field(max_length=100)] = ()
    """Who may approve: users, API keys as key:NAME, or teams. If empty, anyone with permission to
    approve in the namespace."""
    timeout: Duration = ""
    """How long to wait for a decision before the step fails."""


class OtherJob(Checked):
    """A step that runs a job or another workflow."""

    job: Annotated[str, Field(max_length=257, json_schema_extra=reference_schema("job"))] = ""
    """The job to run, as name or namespace/name."""
    workflow: Annotated[str, Field(max_length=257, json_schema_extra=reference_schema("job"))] = ""
    """The workflow to run, as name or namespace/name. Set either this or `job`."""
    inputs: Inputs = Field(default_factory=dict)
    """The values that the job or workflow receives as `inputs`."""

    @property
    def ref(self) -> str:
        """The name of the job or workflow that the step runs."""
        return self.job or self.workflow

    @model_validator(mode="after")
    def _check_reference(self) -> Self:
        if bool(self.job) == bool(self.workflow):
            raise ValueError("names no job")
        return self


class Nothing(Checked):
    """The configuration of step types that have no settings."""


CONFIGS: Final[dict[str, type[Checked]]] = {
    "trigger": Nothing,
    "parallel": Nothing,
    "join": Nothing,
    "condition": Condition,
    "transform": Transform,
    "delay": Delay,
    "approval": Approval,
    "job": OtherJob,
    "sub_workflow": OtherJob,
}
"""The configuration of each step type that the cluster handles itself; others are protocols."""
INSTANT_STEP_TYPES: Final = ("trigger", "parallel", "join")
"""The step types that finish as soon as they start."""


@protocol("workflow")
class WorkflowSteps(Options):
    """A workflow's definition: its steps and the edges between them."""

    METHOD: ClassVar[str] = "STEPS"

    inputs: Annotated[Inputs, Field(max_length=200)] = Field(default_factory=dict)
    """The inputs that a workflow run accepts, with their default values."""
    variables: Annotated[Inputs, Field(max_length=200)] = Field(default_factory=dict)
    """Values that are available to all steps of the workflow."""
    nodes: Annotated[dict[str, Node], Field(min_length=1, max_length=limits.WORKFLOW_STEPS.maximum)]
    """The workflow's steps, by ID."""
    edges: Annotated[tuple[Edge, ...], Field(max_length=limits.WORKFLOW_EDGES.maximum)] = ()
    """The dependencies between steps. An edge can also be written as "extract -> load" or "load ->
    report: failure"."""
    # These two are not stored unless they are set, so that stored workflows compare as unchanged.
    cleanup_timeout: Annotated[Duration, Field(description=CLEANUP_TIMEOUT, exclude_if=not_)] = ""
    outputs: Annotated[
        dict[str, Any],
        Field(max_length=limits.REPORTED_VALUES.maximum, description=OUTPUTS, exclude_if=not_),
    ] = Field(default_factory=dict)
    source: Annotated[str, Field(max_length=limits.WORKFLOW_SOURCE.maximum)] = ""
    """The workflow's source text with comments, as saved by an editor."""

    @property
    def address(self) -> str:
        """The number of steps in the workflow, as `workflow:N`."""
        return f"workflow:{len(self.nodes)}"

    @property
    def output_expressions(self) -> list[str]:
        """The expressions in the workflow's own outputs."""
        return [found for _, text in texts_in(self.outputs) for found in expressions_in(text)]

    @field_validator("cleanup_timeout")
    @classmethod
    def _is_in_range(cls, text: str) -> str:
        if text and not 1_000_000 <= parse_duration(text) <= limits.LONG_WAIT.maximum:
            raise ValueError("must be between 1 second and 366 days")
        return text

    @field_validator("edges", mode="before")
    @classmethod
    def _read_arrows(cls, edges: Any) -> Any:
        return tuple(map(read_edge, edges)) if isinstance(edges, list | tuple) else edges

    @field_validator("nodes")
    @classmethod
    def _are_named(cls, nodes: dict[str, Node]) -> dict[str, Node]:
        for name, node in nodes.items():
            if not NODE.fullmatch(name):
                raise ValueError(
                    f"{name[:70]!r} is not a valid step ID; use letters, digits, _ and -"
                )
            if node.compensates and node.compensates not in nodes:
                raise ValueError(f"{name} compensates {node.compensates}, which does not exist")
            if node.compensates and nodes[node.compensates].compensates:
                raise ValueError(f"{name} compensates a step that compensates another")
        return nodes

    @model_validator(mode="after")
    def _is_a_graph(self) -> Self:
        before: dict[str, list[str]] = {name: [] for name in self.nodes}
        for edge in self.edges:
            for end in (edge.source_node, edge.target_node):
                if end not in self.nodes:
                    raise ValueError(
                        f"an edge names {end[:70]!r}, which is not a step of this workflow"
                    )
                if self.nodes[end].compensates:
                    raise ValueError(f"{end} compensates another step, so it cannot have edges")
            if edge.condition in ("true", "false") and (
                self.nodes[edge.source_node].type != "condition"
            ):
                raise ValueError(
                    f"{edge.source_node} is not a condition, so its edges cannot be true or false"
                )
            if edge.source_node in before[edge.target_node]:
                raise ValueError(f"the edge {edge.source_node} -> {edge.target_node} appears twice")
            before[edge.target_node].append(edge.source_node)
        if cycle := _cycle(before):
            raise ValueError(f"the steps form a cycle: {' -> '.join(cycle)}")
        handlers = {edge.target_node for edge in self.edges if edge.condition == "failure"}
        for name, node in self.nodes.items():
            if node.recovers and not (
                name in handlers or any(_precedes(handler, name, before) for handler in handlers)
            ):
                raise ValueError(f"{name} has recovers, but no failure edge leads to it")
            for step in node.undone_steps or ():
                if not _precedes(step, name, before):
                    raise ValueError(f"{name} undoes {step[:70]!r}, which is not an earlier step")
        return self


def read_edge(written: Any) -> Any:
    """Parse an edge's shorthand, such as `extract -> load` or `load -> report: failure`.

    YAML reads the second form as an object, and `condition: true` as a boolean.

    >>> read_edge({"load -> report": "failure"})
    {'source_node': 'load', 'target_node': 'report', 'condition': 'failure'}

    Raises:
        ValueError: a string is not a valid edge.
    """
    if isinstance(written, dict):
        edge = {
            name: str(value).lower() if isinstance(value, bool) else value
            for name, value in written.items()
        }
        if len(edge) != 1 or "->" not in str(next(iter(edge))):
            return edge
        written = ": ".join(map(str, *edge.items(), strict=True))
    if not isinstance(written, str):
        return written
    if not (match := _EDGE.fullmatch(written)):
        raise ValueError(f"{written[:60]!r} is not a valid edge; write extract -> load")
    edge = {"source_node": match[1], "target_node": match[2]}
    return edge | ({"condition": match[3]} if match[3] else {})


def _precedes(earlier: str, step: str, before: dict[str, list[str]]) -> bool:
    seen, sources = set[str](), {*before[step]}
    while sources and earlier not in sources:
        seen |= sources
        sources = {source for name in sources for source in before[name]} - seen
    return bool(sources)


def _cycle(before: dict[str, list[str]]) -> list[str]:
    """Return steps that form a cycle, or an empty list if there is no cycle."""
    try:
        TopologicalSorter(before).prepare()
    except CycleError as error:
        circle: list[str] = error.args[1]
        return [*circle[:-1][:_CYCLE_SHOWN], circle[0]]
    return []


def expressions_of(node: Node) -> Iterator[str]:
    """Yield every expression in a workflow step."""
    if node.each:
        yield node.each
    if isinstance(expression := node.config.get("expression"), str):
        yield expression
    for _, text in texts_in(node.config):
        yield from expressions_in(text)
