"""Workflow: steps that follow each other, run by the cluster itself."""

from __future__ import annotations

import re
from collections.abc import Iterator
from graphlib import CycleError, TopologicalSorter
from operator import not_
from typing import Annotated, Any, ClassVar, Final, Literal, Self, TypeAlias

from pydantic import (
    Field,
    SerializerFunctionWrapHandler,
    field_validator,
    model_serializer,
    model_validator,
)

from engine.core.durations import parse_duration
from engine.model.checked import Checked, Duration, Expression, names
from engine.model.expression import expressions_in
from engine.model.targets import Options, protocol

NODES_MAX: Final = 10_000
EDGES_MAX: Final = 50_000
SOURCE_MAX: Final = 1 << 20
PARALLEL_MAX: Final = 1_000
DELAY_US_MAX: Final = 366 * 86_400_000_000
NODE: Final = re.compile(r"[A-Za-z0-9_][A-Za-z0-9_-]{0,63}")
_EDGE: Final = re.compile(r"\s*(\S+)\s*->\s*([^\s:]+)\s*(?::\s*(\w+))?\s*")
_CYCLE_SHOWN: Final = 10
CLEANUP_TIMEOUT: Final = (
    "If set, a run that is cancelled or times out first runs its compensations and the steps "
    "behind `complete` edges, for at most this long."
)

When: TypeAlias = Literal["success", "failure", "complete", "true", "false"]
Join: TypeAlias = Literal["all_success", "all_complete", "any_success", "any_complete"]
Inputs: TypeAlias = dict[Annotated[str, Field(pattern=r"^[A-Za-z_]\w{0,63}$")], Any]
"""Values by name; texts may have expressions."""


class Position(Checked):
    """Where a node stands on the canvas."""

    x: float
    y: float


class Node(Checked):
    """A step: what it does, and when it begins."""

    type: Annotated[
        str,
        Field(
            pattern=r"^[a-z_]{1,40}$",
            description="job, condition, approval, delay, transform, parallel, join, trigger, "
            "sub_workflow, script, or a protocol of jobs: http, sql, kafka and so on.",
        ),
    ]
    name: Annotated[str, Field(max_length=200, description="Its title.")] = ""
    description: Annotated[str, Field(max_length=2_000)] = ""
    config: Annotated[dict[str, Any], Field(description="What its type wants to know.")] = Field(
        default_factory=dict
    )
    condition: Annotated[
        Join, Field(description="Of the steps before it: how many must end, and how.")
    ] = "all_success"
    each: Annotated[
        Expression,
        Field(description="A list: it runs once for each entry, which is `item` there."),
    ] = ""
    every_worker: Annotated[
        bool,
        Field(description="Run a script once on every worker that has its labels."),
    ] = False
    parallel: Annotated[
        int, Field(ge=1, le=PARALLEL_MAX, description="How many of them run at once.")
    ] = 50
    compensates: Annotated[
        str,
        Field(description="A step that this one undoes, if that succeeded and the run fails."),
    ] = ""
    position: Position | None = None
    timeout: Duration = ""
    retry_policy: dict[str, Any] | None = None
    guarantee: Annotated[
        str, Field(description="at_least_once, at_most_once or effect_once, as of a job.")
    ] = ""
    semaphores: tuple[str, ...] = ()
    on_full: Annotated[str, Field(description="wait or skip, where a semaphore is full.")] = ""

    @model_serializer(mode="wrap")
    def _as_written(self, write: SerializerFunctionWrapHandler) -> dict[str, Any]:
        """Without what it says by default: a graph has many nodes, and people read them."""
        document: dict[str, Any] = write(self)
        usual = type(self).model_fields
        return {
            name: value
            for name, value in document.items()
            if name == "type"
            or getattr(self, name) != usual[name].get_default(call_default_factory=True)
        }


class Edge(Checked):
    """One step follows another, if that ended so."""

    source_node: str
    target_node: str
    condition: When = "success"


class Condition(Checked):
    """Says which way the run goes on: edges for `true` or for `false`."""

    expression: Annotated[Expression, Field(min_length=1)]


class Transform(Checked):
    """Makes values of others."""

    output: Any


class Delay(Checked):
    """Waits so long, or until a time."""

    duration: Duration = ""
    until: Annotated[str, Field(description="RFC 3339; may be an expression as ${{ ... }}.")] = ""

    @model_validator(mode="after")
    def _says_how_long(self) -> Self:
        if bool(self.duration) == bool(self.until):
            raise ValueError("takes duration or until")
        if self.duration and parse_duration(self.duration) > DELAY_US_MAX:
            raise ValueError("is longer than 366 days")
        return self


class Approval(Checked):
    """Waits for a person."""

    message: Annotated[str, Field(max_length=2_000, description="What they are asked.")] = ""
    approvers: Annotated[
        tuple[str, ...],
        Field(
            max_length=100,
            description="People, keys as key:NAME, or teams; if none, who may approve there.",
        ),
    ] = ()
    timeout: Annotated[Duration, Field(description="It fails if nobody answered by then.")] = ""


class OtherJob(Checked):
    """Runs a job, or another workflow."""

    job: Annotated[
        str,
        Field(
            max_length=257,
            description="Its name, or namespace/name.",
            json_schema_extra=names("job"),
        ),
    ] = ""
    workflow: Annotated[str, Field(max_length=257, json_schema_extra=names("job"))] = ""
    inputs: Annotated[Inputs, Field(description="What it gets as `inputs`.")] = Field(
        default_factory=dict
    )

    @property
    def ref(self) -> str:
        """The job that it names."""
        return self.job or self.workflow

    @model_validator(mode="after")
    def _names_one(self) -> Self:
        if bool(self.job) == bool(self.workflow):
            raise ValueError("names no job")
        return self


class Nothing(Checked):
    """Needs to know nothing."""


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
"""Types whose steps are the cluster's own; all others are what a job does."""
PASSED: Final = ("trigger", "parallel", "join")
"""Those that end as they begin."""


@protocol("workflow")
class WorkflowSteps(Options):
    """Steps and what follows what."""

    METHOD: ClassVar[str] = "STEPS"

    inputs: Annotated[
        Inputs, Field(max_length=200, description="What a run can be given, with its defaults.")
    ] = Field(default_factory=dict)
    variables: Annotated[Inputs, Field(max_length=200, description="What all steps know.")] = Field(
        default_factory=dict
    )
    nodes: Annotated[
        dict[str, Node],
        Field(min_length=1, max_length=NODES_MAX, description="The steps by their ids."),
    ]
    edges: Annotated[tuple[Edge, ...], Field(max_length=EDGES_MAX)] = ()
    # It is not stored unless it is set, because nodes below level 4 would reject it.
    cleanup_timeout: Annotated[Duration, Field(description=CLEANUP_TIMEOUT, exclude_if=not_)] = ""
    source: Annotated[
        str,
        Field(max_length=SOURCE_MAX, description="Its text with comments, as an editor keeps it."),
    ] = ""

    @property
    def address(self) -> str:
        """How many steps it has."""
        return f"workflow:{len(self.nodes)}"

    @field_validator("cleanup_timeout")
    @classmethod
    def _is_in_range(cls, text: str) -> str:
        if text and not 1_000_000 <= parse_duration(text) <= DELAY_US_MAX:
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
                raise ValueError(f"{name[:70]!r} is no id; use letters, digits, _ and -")
            if node.compensates and node.compensates not in nodes:
                raise ValueError(f"{name} compensates {node.compensates}, which is not there")
            if node.compensates and nodes[node.compensates].compensates:
                raise ValueError(f"{name} compensates a step that compensates another")
        return nodes

    @model_validator(mode="after")
    def _is_a_graph(self) -> Self:
        before: dict[str, list[str]] = {name: [] for name in self.nodes}
        for edge in self.edges:
            for end in (edge.source_node, edge.target_node):
                if end not in self.nodes:
                    raise ValueError(f"an edge names {end[:70]!r}, which is no node")
                if self.nodes[end].compensates:
                    raise ValueError(f"{end} compensates another step, and has no edges")
            if edge.condition in ("true", "false") and (
                self.nodes[edge.source_node].type != "condition"
            ):
                raise ValueError(
                    f"{edge.source_node} is no condition: it is neither true nor false"
                )
            if edge.source_node in before[edge.target_node]:
                raise ValueError(f"{edge.source_node} -> {edge.target_node} stands there twice")
            before[edge.target_node].append(edge.source_node)
        if cycle := _cycle(before):
            raise ValueError(f"the steps go in a circle: {' -> '.join(cycle)}")
        return self


def read_edge(written: Any) -> Any:
    """An edge that may be written as `extract -> load`, and `load -> report: failure`.

    YAML reads the second as an object, and `condition: true` as no text.

    Raises:
        ValueError: it is a text, and no edge.

    >>> read_edge({"load -> report": "failure"})
    {'source_node': 'load', 'target_node': 'report', 'condition': 'failure'}
    """
    if isinstance(written, dict):
        edge = {
            name: str(one).lower() if isinstance(one, bool) else one
            for name, one in written.items()
        }
        if len(edge) != 1 or "->" not in str(next(iter(edge))):
            return edge
        written = ": ".join(map(str, *edge.items()))
    if not isinstance(written, str):
        return written
    if not (found := _EDGE.fullmatch(written)):
        raise ValueError(f"{written[:60]!r} is no edge; write extract -> load")
    edge = {"source_node": found[1], "target_node": found[2]}
    return edge | ({"condition": found[3]} if found[3] else {})


def _cycle(before: dict[str, list[str]]) -> list[str]:
    """Some steps that follow each other in a circle; empty where there are none."""
    try:
        TopologicalSorter(before).prepare()
    except CycleError as error:
        circle: list[str] = error.args[1]
        return [*circle[:-1][:_CYCLE_SHOWN], circle[0]]
    return []


def texts_in(value: Any) -> Iterator[str]:
    """All texts in a value of JSON."""
    if isinstance(value, str):
        yield value
    elif isinstance(value, dict | list | tuple):
        for one in value.values() if isinstance(value, dict) else value:
            yield from texts_in(one)


def expressions_of(node: Node) -> Iterator[str]:
    """All expressions of a step."""
    if node.each:
        yield node.each
    if isinstance(expression := node.config.get("expression"), str):
        yield expression
    for text in texts_in(node.config):
        yield from expressions_in(text)
