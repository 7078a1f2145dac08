"""A workflow as the machine follows it: what comes before and after each step, and when it begins.

Its steps are known by the ids of nodes. Those that do something are runs of jobs: of others, or of
the step's own, whose id is the workflow's with the node's behind it. Such a job has the workflow's
tags (`step_spec`) and also goes by its name (`owner_name`), so whatever selects a workflow selects
its steps.
"""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Iterable, Mapping
from enum import StrEnum
from typing import Final, NamedTuple

from msgspec import structs

from engine.core.ids import Instant, JobId
from engine.core.value import Record
from engine.model.job import NO_RETRY_POLICY, Job, JobSpec, Target
from engine.model.targets import options_of
from engine.model.targets.workflow import CONFIGS, PASSED, Node, WorkflowSteps, expressions_of

GRAPHS_KEPT: Final = 1_000
_STRING: Final = re.compile(r""""(?:[^"\\]|\\.)*"|'(?:[^'\\]|\\.)*'""")
_DYNAMIC_REFERENCE: Final = re.compile(
    r"(?<![\w.])steps\b(?!\s*(?:\.\s*\w+\b(?!\s*\()|\[\s*''\s*\]"
    r"|\[[^\[\]]*\]\s*\.\s*(?:status|error)\b))"
)
"""A use of `steps` that may read any output, in an expression whose strings are emptied."""


class StepStatus(StrEnum):
    """Where a step of a run stands; the last four are final."""

    READY = "ready"
    RUNNING = "running"
    WAITING = "waiting"
    SUCCESS = "success"
    FAILED = "failed"
    SKIPPED = "skipped"
    CANCELLED = "cancelled"


class Step(Record, frozen=True, kw_only=True):
    """How far a step is. One that was skipped since others failed has an `error` that says so.

    `output` is what came of it, JSON or any text; it is kept where another step reads it. `due_us`
    is when one that waits goes on by itself.
    """

    status: StepStatus
    execution: str = ""
    started_us: Instant = 0
    ended_us: Instant = 0
    due_us: Instant = 0
    output: str = ""
    error: str = ""


class Beside(NamedTuple):
    """A step before or after another one, and how the earlier one has to end."""

    node: str
    when: str


class Graph:
    """What follows what, of one version of a workflow.

    Attributes:
        nodes: the steps by their ids.
        before: whom each follows.
        after: who follows each.
        read: the steps whose output others read.
        dynamic_readers: the steps that compute which output they read, as in `steps[item]`.
        undoing: by a step, the one that undoes it.
        cleanup: the steps that still run after a cancel or timeout, given a `cleanup_timeout`.
    """

    __slots__ = (
        "after",
        "before",
        "cleanup",
        "dynamic_readers",
        "nodes",
        "read",
        "undoing",
        "workflow",
    )

    def __init__(self, workflow: WorkflowSteps):
        self.workflow = workflow
        self.nodes: Mapping[str, Node] = workflow.nodes
        before: defaultdict[str, list[Beside]] = defaultdict(list)
        after: defaultdict[str, list[Beside]] = defaultdict(list)
        for edge in workflow.edges:
            before[edge.target_node].append(Beside(edge.source_node, edge.condition))
            after[edge.source_node].append(Beside(edge.target_node, edge.condition))
        self.before, self.after = dict(before), dict(after)
        self.read = _read(workflow.nodes)
        self.dynamic_readers = {name for name, node in self.nodes.items() if _is_dynamic(node)}
        self.undoing = {
            node.compensates: name for name, node in workflow.nodes.items() if node.compensates
        }
        self.cleanup = {*self.undoing.values()} | self.behind(
            edge.target_node
            for edge in workflow.edges
            if edge.condition == "complete"
            or self.nodes[edge.target_node].condition.endswith("complete")
        )

    @property
    def first(self) -> list[str]:
        """The steps that follow none."""
        return [
            name
            for name, node in self.nodes.items()
            if name not in self.before and not node.compensates
        ]

    def handles_failure(self, node: str) -> bool:
        """Whether an edge says what happens if a step fails."""
        return any(after.when == "failure" for after in self.after.get(node, ()))

    def behind(self, nodes: Iterable[str]) -> set[str]:
        """Some steps, and all that follow them."""
        found, waiting = set[str](), list(nodes)
        while waiting:
            if (node := waiting.pop()) not in found:
                found.add(node)
                waiting += [after.node for after in self.after.get(node, ())]
        return found


def _read(nodes: Mapping[str, Node]) -> frozenset[str]:
    """The steps that some expression names: by their ids, wherever in it these stand."""
    said = "\n".join(one for node in nodes.values() for one in expressions_of(node))
    return frozenset(name for name in nodes if name in said) if "steps" in said else frozenset()


def _is_dynamic(node: Node) -> bool:
    return any(_DYNAMIC_REFERENCE.search(_STRING.sub("''", text)) for text in expressions_of(node))


_graphs: dict[JobId, tuple[Target, Graph]] = {}


def graph_of(job: Job) -> Graph:
    """The graph of a workflow, as its version has it."""
    target = job.spec.target
    assert target is not None
    key = f"{job.id}.{job.version}"
    known = _graphs.get(key)
    if known is not None and known[0] is target:
        return known[1]
    options = options_of(target)
    assert isinstance(options, WorkflowSteps)
    if len(_graphs) >= GRAPHS_KEPT:
        _graphs.clear()
    _graphs[key] = target, Graph(options)
    return _graphs[key][1]


def jobs_run_by(spec: JobSpec) -> frozenset[str]:
    """The jobs that a workflow's steps run, each as `namespace/name`."""
    if not spec.is_workflow or spec.target is None:
        return frozenset()
    return frozenset(job_run_by(spec, name) for name in spec.target.options["nodes"]) - {""}


def job_run_by(workflow: JobSpec, step: str) -> str:
    """The job that a step runs, as `namespace/name`. Empty unless the step runs another job."""
    assert workflow.target is not None
    node = workflow.target.options["nodes"][step]
    if node["type"] not in ("job", "sub_workflow"):
        return ""
    name = str(node["config"].get("job") or node["config"].get("workflow"))
    return name if "/" in name else f"{workflow.namespace}/{name}"


def semaphores_of(spec: JobSpec) -> list[str]:
    """The semaphores that a job or any of its own steps needs, each as `namespace/name`."""
    return [name for request in (spec, *spec.steps.values()) for name in request.semaphores]


def is_own(node: Node) -> bool:
    """Whether a step's request is its own, and not that of another job."""
    return node.type not in CONFIGS


def passes(node: Node) -> bool:
    """Whether a step ends as it begins."""
    return node.type in PASSED and not node.each


# ---- the jobs of steps --------------------------------------------------------------------------


def step_job_id(workflow: JobId, node: str) -> JobId:
    """The id of the job that a step of its own is.

    >>> step_job_id("job_1", "load"), workflow_id("job_1.load"), workflow_id("job_1")
    ('job_1.load', 'job_1', 'job_1')
    """
    return f"{workflow}.{node}"


def workflow_id(job_id: JobId) -> JobId:
    """The workflow whose step a job is; itself where it is none's."""
    return job_id.partition(".")[0]


def is_step(job_id: JobId) -> bool:
    """Whether a job is a step of a workflow."""
    return "." in job_id


def owner_name(job_id: JobId, name: str) -> str:
    """The name of the workflow that a step belongs to; for any other job, its own name.

    >>> owner_name("job_1.load", "etl/v1.2.load"), owner_name("job_2", "etl/v1.2")
    ('etl/v1.2', 'etl/v1.2')
    """
    return name.removesuffix(job_id[len(workflow_id(job_id)) :])


def step_spec(workflow: JobSpec, node: str) -> JobSpec | None:
    """The spec of a step, with the tags that it inherits; None if there is no such step."""
    spec = workflow.steps.get(node)
    return structs.replace(spec, tags=workflow.tags) if spec and workflow.tags else spec


def step_job(workflow: Job, node: str) -> Job | None:
    """The job that a step of this version is; None where it has no such step."""
    spec = step_spec(workflow.spec, node)
    if spec is None:
        return None
    target = workflow.spec.target
    if target and spec.calls_a_url and not target.options["nodes"][node].get("retry_policy"):
        spec = structs.replace(spec, written=(NO_RETRY_POLICY,))
    return Job(
        id=step_job_id(workflow.id, node),
        spec=spec,
        enabled=workflow.enabled,
        version=workflow.version,
        generation=workflow.generation,
        created_at=workflow.created_at,
        updated_at=workflow.updated_at,
        updated_by=workflow.updated_by,
    )
