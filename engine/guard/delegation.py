"""Delegated permissions: those that a job or resource uses later, on behalf of its owner.

They cover what crosses a namespace, and passing inputs to another job. Whatever else a job does in
its own namespace belongs to the team, and continues when its author leaves.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from operator import attrgetter
from typing import Any, Final

from engine.guard.need import Need, StateLookup, target_needs
from engine.model.jobs.job import Job, JobSpec
from engine.model.jobs.job_references import job_started_by
from engine.model.kinds import KINDS, Kind
from engine.model.references import Effect, keys_with_effect
from engine.model.resource import CONNECTION, REPOSITORY, Resource
from engine.model.runs.inputs import takes_values, variables_read
from engine.model.workflows.workflow import job_run_by

OWNED_KINDS: Final = frozenset(
    {"channel", "experiment", REPOSITORY, "rota", "rule", "scaler", "subscription", "trigger"}
)
"""The resource kinds that can have an owner. Backups, regions and so on belong to the cluster."""
_ACTIONS: Final = attrgetter(
    *("namespace", "webhook", "report", "target", "steps", "secrets", "semaphores", "depends_on"),
    *("inputs", "schedule_inputs", "code"),
)
_HARMLESS_FIELDS: Final = ("enabled", "description")


def job_delegations(spec: JobSpec, known: StateLookup) -> Iterator[Need]:
    """Yield the permissions that a job or workflow uses later on behalf of its owner."""
    yield from _cross_namespace_needs(spec, target_needs(spec))
    for ref in _jobs_given_inputs(spec):
        yield from _input_needs(ref, known, set())


def input_needs(job: Job, inputs: Mapping[str, Any], known: StateLookup) -> Iterator[Need]:
    """Yield the permissions needed to start a job with inputs other than its defaults."""
    defaults = {declared.name: declared.default for declared in job.spec.declared_inputs}
    if any(name not in defaults or value != defaults[name] for name, value in inputs.items()):
        yield from _value_needs(job.spec, known, {job.id})


def step_output_needs(workflow: Job, known: StateLookup) -> Iterator[Need]:
    """Yield the permissions needed to supply a step's output, which is used like an input."""
    return _value_needs(workflow.spec, known, {workflow.id})


def is_job_takeover(
    spec: JobSpec, before: JobSpec | None = None, *, counts_upstream: bool = True
) -> bool:
    """Return whether the caller who saves a job becomes its owner.

    Only edits to what the job does with its owner's permissions change the owner. An administrator
    who changes the schedule therefore does not unknowingly lend their own permissions to the job.

    `counts_upstream` is false for the log entries of releases in which a new use of an existing
    dependency's results needed no permission.
    """
    if before is not None and _ACTIONS(before) == _ACTIONS(spec):
        return False
    needs = _cross_namespace_needs(spec, target_needs(spec, before))
    crosses_namespaces = any(counts_upstream or not need.is_for_upstream for need in needs)
    return crosses_namespaces or any(_jobs_given_inputs(spec))


def action_needs(kind: Kind, namespace: str, body: Mapping[str, Any]) -> Iterator[Need]:
    """Yield the permissions for what a resource reads, starts and connects to."""
    spec = kind.spec.model_construct(**body)
    yield from (
        Need("execution:read", other_namespace) for other_namespace in spec.reads(namespace)
    )
    yield from (Need("job:trigger", other_namespace) for other_namespace in spec.starts(namespace))
    yield from (Need("connection:use", other_namespace) for other_namespace in spec.uses(namespace))
    yield from map(Need, spec.asks())


def resource_delegations(resource: Resource, known: StateLookup) -> Iterator[Need]:
    """Yield the permissions that a resource uses later on behalf of its owner."""
    yield from _fixed_delegations(resource)
    yield from map(read_need, _foreign_channels(resource))
    if (ref := job_started_by(resource)) and _takes_events(known.job(ref)):
        yield from _input_needs(ref, known, set())


def read_need(key: str) -> Need:
    """Return the permission needed to read the resource with this key."""
    kind, namespace, _ = key.split("/")
    return Need(KINDS[kind].permission("read") if kind in KINDS else f"{kind}:read", namespace)


def is_resource_takeover(
    resource: Resource, before: Resource | None = None, *, counts_channels: bool = True
) -> bool:
    """Return whether the caller who saves a resource becomes its owner, as for jobs.

    `counts_channels` is false for the log entries of releases in which naming another namespace's
    channel needed no owner.
    """
    if before is not None and not _acts_differently(resource, before):
        return False
    known_channels = _foreign_channels(before) if before else ()
    if counts_channels and any(key not in known_channels for key in _foreign_channels(resource)):
        return True
    return bool(job_started_by(resource)) or any(_fixed_delegations(resource))


def only_disables(resource: Resource, before: Resource | None) -> bool:
    """Return whether an edit leaves a resource disabled without changing what it would do."""
    is_disabled = not resource.body.get("enabled", True)
    return is_disabled and before is not None and not _acts_differently(resource, before)


def describe_need(need: Need) -> str:
    """Describe a required permission and the namespace in which it applies.

    >>> describe_need(Need("job:trigger", "etl")), describe_need(Need("admin:cluster"))
    ('job:trigger in the namespace etl', 'admin:cluster in the whole cluster')
    """
    scope = f"the namespace {need.namespace}" if need.namespace else "the whole cluster"
    return f"{need.permission} in {scope}"


def _cross_namespace_needs(spec: JobSpec, needs: Iterable[Need]) -> Iterator[Need]:
    """Yield a job's required permissions in other namespaces, except for node-local secrets."""
    for need in needs:
        if need.namespace != spec.namespace and need != Need("secret:use"):
            yield need


def _jobs_given_inputs(spec: JobSpec) -> Iterator[str]:
    if spec.target is not None and spec.is_workflow:
        for step, node in spec.target.options["nodes"].items():
            if (ref := job_run_by(spec, step)) and node["config"].get("inputs"):
                yield ref


def _input_needs(ref: str, known: StateLookup, visited: set[str]) -> Iterator[Need]:
    """Yield the permissions needed to pass inputs to each version of a job that is in use."""
    job = known.job(ref)
    if job is not None and job.id not in visited:
        visited.add(job.id)
        for spec in (job.spec, known.requested_version(job).spec):
            yield from _value_needs(spec, known, visited)


def _value_needs(spec: JobSpec, known: StateLookup, visited: set[str]) -> Iterator[Need]:
    """Yield the permissions needed for each of a job's target calls that can use an input.

    In a workflow, any expression may receive one.
    """
    for request in spec.parts:
        if takes_values(request):
            yield from target_needs(request)
    for ref in _jobs_given_inputs(spec):
        yield from _input_needs(ref, known, visited)


def _takes_events(job: Job | None) -> bool:
    """Return whether a job can receive a trigger's events. A workflow must refer to them."""
    if job is None or not job.spec.is_workflow:
        return True
    names = variables_read(job.spec) | {declared.name for declared in job.spec.declared_inputs}
    return not names.isdisjoint({"event", "events"})


def _fixed_delegations(resource: Resource) -> Iterator[Need]:
    """Yield the owner's permissions that a resource uses, judging by its own spec alone.

    They are the permission that its kind requires, and those for what it does in other namespaces.
    """
    if resource.kind not in OWNED_KINDS:
        return
    kind = KINDS[resource.kind]
    if kind.guard:
        yield Need(kind.guard)
    needs = action_needs(kind, resource.namespace, resource.body)
    yield from (need for need in needs if need.namespace != resource.namespace)


def _foreign_channels(resource: Resource) -> list[str]:
    """Return the keys of the channels and on-call schedules that are named in other namespaces."""
    if resource.kind not in OWNED_KINDS:
        return []
    keys = keys_with_effect(Effect.REQUIRE, resource.kind, resource.namespace, resource.body)
    return [
        key
        for key in keys
        if key.split("/")[1] != resource.namespace and not key.startswith(f"{CONNECTION}/")
    ]


def _acts_differently(resource: Resource, before: Resource) -> bool:
    fields = (resource.body.keys() | before.body.keys()).difference(_HARMLESS_FIELDS)
    return any(resource.body.get(field) != before.body.get(field) for field in fields) or any(
        before.sealed.get(field) != value for field, value in resource.sealed.items()
    )
