"""The graph of a workflow as the state machine runs it: the order and conditions of its steps.

Steps are identified by node ID. A step that does work is a run of a job: either another job, or an
inline job whose ID is the workflow's ID followed by the node's. An inline job inherits the
workflow's tags (`step_spec`) and also matches its name (`owner_name`), so whatever selects a
workflow also selects its steps.
"""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from enum import StrEnum
from itertools import chain
from typing import Final, NamedTuple

from msgspec import UNSET, UnsetType, structs

from engine.core.clock import FOREVER_US
from engine.core.graphs import reachable
from engine.core.ids import Instant, JobId
from engine.core.value import Record
from engine.model.jobs.job import Job, JobSpec, Target
from engine.model.targets import options_of
from engine.model.targets.workflow import (
    CONFIGS,
    INSTANT_STEP_TYPES,
    Node,
    WorkflowSteps,
    expressions_of,
)
from engine.timing.periods import PastDating

GRAPH_CACHE_SIZE: Final = 1_000
_STRING: Final = re.compile(r""""(?:[^"\\]|\\.)*"|'(?:[^'\\]|\\.)*'""")
_DYNAMIC_REFERENCE: Final = re.compile(
    r"(?<![\w.])steps\b(?!\s*(?:\.\s*\w+\b(?!\s*\()|\[\s*''\s*\]"
    r"|\[[^\[\]]*\]\s*\.\s*(?:status|error)\b))"
)
"""Matches a use of `steps` that may read any output, after string literals are emptied."""
_STEP: Final = r"(?<![\w.])steps\s*(?:\.\s*\w+|\[(?:[^\[\]]|\[[^\[\]]*\])*\])\s*"
_NAMED_OUTPUTS: Final = re.compile(rf"""{_STEP}(?:\.\s*outputs\b|\[\s*["']outputs["'])""")
_WITHOUT_OUTPUT: Final = re.compile(
    r"""(?<![\w.])steps(?:\.\w+|\[["'][\w-]+["']\])\.(?:outputs(?:\.\w+)?|status|error)\b"""
)
"""Matches a use of a step that certainly does not read its `output`."""


class StepStatus(StrEnum):
    """The status of a workflow step. All except `ready`, `running` and `waiting` are final."""

    READY = "ready"
    RUNNING = "running"
    WAITING = "waiting"
    SUCCESS = "success"
    FAILED = "failed"
    SKIPPED = "skipped"
    CANCELLED = "cancelled"


class Step(Record, frozen=True, kw_only=True):
    """The state of one step in a workflow run.

    A step that was skipped because others failed has an `error` that says so. `output` is its
    result, as JSON or plain text, and is stored only if another step reads it. `due_us` is when a
    waiting step continues automatically. `cause_line` is that of its first failed run.
    """

    status: StepStatus
    execution: str = ""
    started_us: Instant = 0
    ended_us: Instant = 0
    due_us: Instant = 0
    output: str = ""
    error: str = ""
    cause_line: str | UnsetType = UNSET


class AdjacentStep(NamedTuple):
    """A neighboring step in a workflow, and the outcome that the edge between them requires."""

    node: str
    when: str

    @property
    def is_branch(self) -> bool:
        """Whether the edge is one of the two branches of a condition."""
        return self.when in ("true", "false")

    @property
    def is_guard(self) -> bool:
        """Whether the edge keeps its step from starting if it is not taken."""
        return self.is_branch or self.when == "failure"


class Graph:
    """The step graph of one version of a workflow.

    Attributes:
        nodes: the steps, by ID.
        before: the predecessors of each step.
        after: the successors of each step.
        read: the steps whose output other steps read.
        read_whole: those of them of which `output` may be read, and not only `outputs`.
        reads_named_outputs: whether any expression reads the `outputs` of a step.
        is_dynamic: whether any expression computes which step it reads.
        dynamic_readers: the steps that compute which output they read, as in `steps[item]`.
        undoing: the compensating step for each step that has one.
        cleanup: the steps that still run after a cancel or timeout, given a `cleanup_timeout`.
    """

    __slots__ = (
        "after",
        "before",
        "cleanup",
        "dynamic_readers",
        "is_dynamic",
        "nodes",
        "read",
        "read_whole",
        "reads_named_outputs",
        "undoing",
        "workflow",
    )

    def __init__(self, workflow: WorkflowSteps):
        self.workflow = workflow
        self.nodes: Mapping[str, Node] = workflow.nodes
        before: defaultdict[str, list[AdjacentStep]] = defaultdict(list)
        after: defaultdict[str, list[AdjacentStep]] = defaultdict(list)
        for edge in workflow.edges:
            before[edge.target_node].append(AdjacentStep(edge.source_node, edge.condition))
            after[edge.source_node].append(AdjacentStep(edge.target_node, edge.condition))
        self.before, self.after = dict(before), dict(after)
        by_step = {name: [*expressions_of(node)] for name, node in self.nodes.items()}
        expressions = "\n".join(chain(*by_step.values(), workflow.output_expressions))
        self.read = _referenced_steps(self.nodes, expressions)
        self.reads_named_outputs = bool(_NAMED_OUTPUTS.search(expressions))
        self.dynamic_readers = {name for name, texts in by_step.items() if _is_dynamic(texts)}
        self.is_dynamic = bool(self.dynamic_readers) or _is_dynamic(workflow.output_expressions)
        self.read_whole = frozenset(self.nodes) if self.is_dynamic else self.read
        if self.reads_named_outputs and not self.is_dynamic:
            self.read_whole = _referenced_steps(self.read, _WITHOUT_OUTPUT.sub("", expressions))
        self.undoing = {
            node.compensates: name for name, node in workflow.nodes.items() if node.compensates
        }
        self.cleanup = {*self.undoing.values()} | self.with_descendants(
            edge.target_node
            for edge in workflow.edges
            if edge.condition == "complete"
            or self.nodes[edge.target_node].condition.endswith("complete")
        )

    @property
    def first(self) -> list[str]:
        """The steps at which the workflow starts, which have no predecessor."""
        return [
            name
            for name, node in self.nodes.items()
            if name not in self.before and not node.compensates
        ]

    def handlers_of(self, node: str) -> list[str]:
        """Return the steps that a step's `failure` edges lead to."""
        return [edge.node for edge in self.after.get(node, ()) if edge.when == "failure"]

    def fallbacks_of(self, node: str) -> list[str]:
        """Return the steps that make up for the failure of a step."""
        return [step for name in self.handlers_of(node) for step in self.fallbacks_from(name)]

    def substitutes_of(self, node: str) -> list[str]:
        """Return the fallbacks that do a step's work, so that it must not run after them."""
        return [name for name in self.fallbacks_of(node) if self.nodes[name].recovers is True]

    def fallbacks_from(self, handler: str) -> list[str]:
        """Return the first steps with `recovers` on the branch that begins with a handler."""

        def next_steps(step: str) -> list[str]:
            edges = () if self.nodes[step].recovers else self.after.get(step, ())
            # A step with a `failure` edge of its own makes up for that failure.
            return [edge.node for edge in edges if not self._is_handler(edge.node)]

        return [name for name in reachable([handler], next_steps) if self.nodes[name].recovers]

    def _is_handler(self, node: str) -> bool:
        return any(edge.when == "failure" for edge in self.before.get(node, ()))

    def with_descendants(self, nodes: Iterable[str]) -> set[str]:
        """Return the given steps and all steps downstream of them."""
        return set(reachable(nodes, lambda node: (edge.node for edge in self.after.get(node, ()))))

    def preceding(self, node: str) -> set[str]:
        """Return the steps that are upstream of a step."""

        def before(step: str) -> list[str]:
            return [edge.node for edge in self.before.get(step, ())]

        return set(reachable(before(node), before))

    def seen_by(self, node: str) -> set[str]:
        """Return the steps whose changes a step finds in its working folder.

        Those are its predecessors. Entries of a fan-out that run one at a time see each other's.
        """
        return self.preceding(node) | ({node} if self.nodes[node].parallel == 1 else set())

    def following(self, nodes: Iterable[str]) -> set[str]:
        """Return the steps that are downstream of any of the given steps."""
        return self.with_descendants(
            edge.node for name in nodes for edge in self.after.get(name, ())
        )


IncomingEdges = Mapping[str, Sequence[AdjacentStep]]


def runs_after_failure(join: str, when: str) -> bool:
    """Return whether a step with the condition `join` follows a failure along an edge."""
    return join.endswith("complete") or when in ("complete", "failure")


def bypasses(before: IncomingEdges, guard: AdjacentStep, edge: AdjacentStep) -> set[AdjacentStep]:
    """Return the branches on which `edge` reaches a step instead of the edge `guard`.

    With `ok -> publish: true`, `ok -> review: false` and `review -> publish`, the last edge
    bypasses the first on the branch `false` of `ok`.
    """
    own = _branches_to(before, guard)
    conditions = {branch.node for branch in own}
    return {branch for branch in _branches_to(before, edge) - own if branch.node in conditions}


def _branches_to(before: IncomingEdges, edge: AdjacentStep) -> set[AdjacentStep]:
    """Return the `true` and `false` edges on all paths that end with an incoming edge."""
    return {earlier for earlier in edges_to(before, [edge]) if earlier.is_branch}


def edges_to(before: IncomingEdges, edges: Iterable[AdjacentStep]) -> list[AdjacentStep]:
    """Return the edges on all paths that end with one of some incoming edges."""
    return reachable(edges, lambda later: before.get(later.node, ()))


def fallbacks_in(before: IncomingEdges, edges: Iterable[AdjacentStep]) -> set[str]:
    """Return the steps that lead to some incoming edges only if they fail."""
    earlier = edges_to(before, edges)
    failing = {edge.node for edge in earlier if edge.when == "failure"}
    return failing - {edge.node for edge in earlier if edge.when != "failure"}


def _referenced_steps(nodes: Iterable[str], expressions: str) -> frozenset[str]:
    """Return the steps whose ID appears anywhere in an expression of the workflow."""
    return (
        frozenset(name for name in nodes if name in expressions)
        if "steps" in expressions
        else frozenset()
    )


def _is_dynamic(expressions: Iterable[str]) -> bool:
    return any(_DYNAMIC_REFERENCE.search(_STRING.sub("''", text)) for text in expressions)


_graphs: dict[JobId, tuple[Target, Graph]] = {}


def graph_of(job: Job) -> Graph:
    """Return the cached step graph of a workflow's version."""
    target = job.spec.target
    assert target is not None
    key = f"{job.id}.{job.version}"
    cached = _graphs.get(key)
    if cached is not None and cached[0] is target:
        return cached[1]
    if len(_graphs) >= GRAPH_CACHE_SIZE:
        _graphs.clear()
    _graphs[key] = target, graph_of_target(target)
    return _graphs[key][1]


def graph_of_target(target: Target) -> Graph:
    """Build the step graph of a workflow's target."""
    options = options_of(target)
    assert isinstance(options, WorkflowSteps)
    return Graph(options)


def jobs_run_by(spec: JobSpec) -> frozenset[str]:
    """Return the jobs that a workflow's steps run, each as `namespace/name`."""
    if not spec.is_workflow or spec.target is None:
        return frozenset()
    return frozenset(job_run_by(spec, name) for name in spec.target.options["nodes"]) - {""}


def job_run_by(workflow: JobSpec, step: str) -> str:
    """Return the other job that a step runs, as `namespace/name`; "" if it runs none."""
    assert workflow.target is not None
    node = workflow.target.options["nodes"][step]
    if node["type"] not in ("job", "sub_workflow"):
        return ""
    name = str(node["config"].get("job") or node["config"].get("workflow"))
    return name if "/" in name else f"{workflow.namespace}/{name}"


def jobs_within(workflow: Job, step: str, find: Callable[[str], Job | None]) -> Iterator[Job]:
    """Yield the job of a step and the jobs that it runs at any depth, given a lookup by name."""
    if inline := step_job(workflow, step):
        yield inline
    seen, waiting = {""}, [job_run_by(workflow.spec, step)]
    while waiting:
        if (name := waiting.pop()) not in seen and (job := find(name)):
            seen.add(name)
            waiting += sorted(jobs_run_by(job.spec))
            yield job


def is_inline_step(node: Node) -> bool:
    """Return whether a step defines its own request, rather than having a built-in type."""
    return node.type not in CONFIGS


def does_work(node: Node) -> bool:
    """Return whether a step sends a request or runs a job, and so can change something."""
    return is_inline_step(node) or node.type in ("job", "sub_workflow")


def is_instant_step(node: Node) -> bool:
    """Return whether a workflow step finishes as soon as it starts."""
    return node.type in INSTANT_STEP_TYPES and not node.each


# Jobs of inline steps


def step_job_id(workflow: JobId, node: str) -> JobId:
    """Return the job ID of a workflow's inline step.

    >>> step_job_id("job_1", "load"), workflow_id("job_1.load"), workflow_id("job_1")
    ('job_1.load', 'job_1', 'job_1')
    """
    return f"{workflow}.{node}"


def workflow_id(job_id: JobId) -> JobId:
    """Return the ID of the workflow that owns a step's job; for other jobs, their own ID."""
    return job_id.partition(".")[0]


def is_step(job_id: JobId) -> bool:
    """Return whether a job ID belongs to an inline step of a workflow."""
    return "." in job_id


def owner_name(job_id: JobId, name: str) -> str:
    """Return the name of the workflow that owns a step; for any other job, its own name.

    >>> owner_name("job_1.load", "etl/v1.2.load"), owner_name("job_2", "etl/v1.2")
    ('etl/v1.2', 'etl/v1.2')
    """
    return name.removesuffix(job_id[len(workflow_id(job_id)) :])


def step_spec(workflow: JobSpec, node: str) -> JobSpec | None:
    """Return an inline step's spec with its inherited tags; None if there is no such step."""
    spec = workflow.steps.get(node)
    return structs.replace(spec, tags=workflow.tags) if spec and workflow.tags else spec


def step_job(workflow: Job, node: str) -> Job | None:
    """Return an inline step of this workflow version as a job; None if it does not exist."""
    spec = step_spec(workflow.spec, node)
    if spec is None:
        return None
    spec = structs.replace(
        spec,
        separate_streams=workflow.spec.separate_streams,
        keep_log=workflow.spec.keep_log,
        covers=workflow.spec.covers,
        code=workflow.spec.code if spec.has_workspace else None,
        fresh=workflow.spec.fresh,
        sealed=workflow.spec.sealed,
    )
    return Job(
        id=step_job_id(workflow.id, node),
        spec=spec,
        enabled=workflow.enabled,
        version=workflow.version,
        generation=workflow.generation,
        created_at=workflow.created_at,
        updated_at=workflow.updated_at,
        updated_by=workflow.updated_by,
        upgraded_version=workflow.upgraded_version,
        # A step has no time zone of its own, so its dates are always those of the workflow.
        past_dating=(
            *workflow.past_dating,
            PastDating(FOREVER_US, workflow.spec.timezone, spec.covers),
        ),
    )
