"""Writes the defaults of releases up to 0.2.0 into their jobs, so that none behaves differently.

Most values are stored with each job anyway. These are the ones that were only implied.
"""

from __future__ import annotations

from typing import Final

from msgspec import structs

from engine.core.durations import format_duration
from engine.model.jobs.code import notebook_of
from engine.model.jobs.defaults import (
    PROGRAM_ATTEMPTS,
    PROGRAM_TIMEOUT_US,
    Defaults,
    retry_policy_document,
)
from engine.model.jobs.job import (
    COMMAND,
    COMMAND_PROTOCOLS,
    EVERY_STATUS,
    WORKFLOW,
    Document,
    Job,
    JobSpec,
    RetryPolicy,
)
from engine.model.jobs.pipelines import pipeline_file
from engine.model.targets.shell_command import POSIX_SHELL
from engine.model.workflows.repeats import with_harmless_cleanups
from engine.model.workflows.workflow import is_step
from engine.model.workflows.workflow_document import SCRIPT
from engine.state.state import State

_NO_RETRY_POLICY: Final = "-retry_policy"
"""Marked a request without a stated retry policy. Any other was retried whatever its status."""


def write_former_defaults(state: State) -> None:
    """Convert all jobs, also in the versions that open runs still use. This makes no version."""
    for key, job in state.jobs.items():
        state.jobs[key] = with_former_defaults(job)
    for key, versions in state.former.items():
        state.former[key] = tuple(map(with_former_defaults, versions))
    state.has_explicit_defaults = True
    state.former_defaults_until_us = state.now if state.jobs else 0


def with_former_defaults(job: Job) -> Job:
    """Return a job that states what its release implied."""
    spec = job.spec
    if spec.is_workflow:
        spec = _with_explicit_steps(spec)
    else:
        states_policy = _NO_RETRY_POLICY not in spec.written
        if is_step(job.id):  # it is sent during a rolling upgrade, and has no such mark
            states_policy = spec.retry_policy != RetryPolicy()
        spec = _with_options(spec, _implied_in(spec, states_policy=states_policy))
    spec = structs.replace(
        spec,
        written=_written_fields(spec),
        repeatable=False,
        set_by_upgrade=tuple(name for name in spec.set_by_upgrade if name != "repeatable"),
    )
    return structs.replace(job, spec=spec)


def _with_explicit_steps(workflow: JobSpec) -> JobSpec:
    """Convert each inline step, both as its user wrote it and as it is sent."""
    assert workflow.target is not None
    steps, nodes = dict(workflow.steps), _with_explicit_handlers(workflow.target.options)
    is_pipeline = bool(pipeline_file(workflow))  # each step is one program, in any shell
    for name, step in workflow.steps.items():
        node = nodes[name]
        states_policy = bool(node.get("retry_policy"))
        options = {} if is_pipeline else _implied_in(step, states_policy=states_policy)
        steps[name] = structs.replace(_with_options(step, options), repeatable=False)
        nodes[name] = node | {"config": node["config"] | options} if options else node
        if step.protocol in COMMAND_PROTOCOLS:
            nodes[name] = _with_limits(nodes[name], step.timeout_us, step.retry_policy.max_attempts)
    return structs.replace(_with_options(workflow, {"nodes": nodes}), steps=steps)


def _with_explicit_handlers(workflow: Document) -> Document:
    """Return a workflow's nodes, in which each handler lets the run succeed after a failure."""
    nodes = with_harmless_cleanups(workflow)
    for edge in workflow.get("edges", ()):
        if edge.get("condition") == "failure":
            nodes[edge["target_node"]] = nodes[edge["target_node"]] | {"recovers": "until_retry"}
    return nodes


def with_former_defaults_in(
    version: Document, current: JobSpec | None, settings: Defaults
) -> Document:
    """Return the recorded document of a version with what its release implied.

    It does not show whether a default retry policy was stated, so the `current` job decides that.
    """
    if webhook := version.get("webhook"):
        policy = version["retry_policy"]
        states_policy = policy != retry_policy_document(settings.retry_policy) or bool(
            current and EVERY_STATUS in current.webhook.retry_codes
        )
        is_retried = states_policy and policy["max_attempts"] > 1
        return version | {"webhook": webhook | _implied_options("http", webhook, is_retried)}
    protocol = version["dispatch"]["type"]
    options = version["dispatch"][protocol]
    if protocol == WORKFLOW:
        nodes = _with_explicit_handlers(options).items()
        implied = {"nodes": {name: _recorded_step(node, version, settings) for name, node in nodes}}
    else:
        implied = _implied_options(protocol, options)
    return version | {"dispatch": {"type": protocol, protocol: options | implied}}


def _recorded_step(node: Document, workflow: Document, settings: Defaults) -> Document:
    protocol, config = COMMAND if node["type"] == SCRIPT else node["type"], node.get("config", {})
    policy = node.get("retry_policy") or {}
    attempts = policy.get("max_attempts", settings.retry_policy.max_attempts)
    implied = _implied_options(protocol, config, bool(policy) and attempts > 1)
    node = node | {"config": config | implied} if implied else node
    if protocol not in COMMAND_PROTOCOLS:
        return node
    if workflow.get("code") and protocol != "ssh" and config.get("run"):  # it had today's limits
        return _with_limits(node, PROGRAM_TIMEOUT_US, attempts if policy else PROGRAM_ATTEMPTS)
    return _with_limits(node, settings.timeout_us, attempts)


def _with_limits(node: Document, timeout_us: int, attempts: int) -> Document:
    """Return a program's step with the timeout and attempts that it had from a request."""
    if timeout_us != PROGRAM_TIMEOUT_US and not node.get("timeout"):
        node = node | {"timeout": format_duration(timeout_us)}
    if attempts != PROGRAM_ATTEMPTS:
        policy = {"max_attempts": attempts} | (node.get("retry_policy") or {})
        node = node | {"retry_policy": policy}
    return node


def _implied_in(spec: JobSpec, *, states_policy: bool) -> Document:
    stored = spec.target.options if spec.target else {"retry_codes": spec.webhook.retry_codes}
    is_retried = states_policy and spec.retry_policy.max_attempts > 1
    return _implied_options(spec.protocol, stored, is_retried)


def _implied_options(protocol: str, stored: Document, is_retried: bool = False) -> Document:
    """Return the options with which a target does what it did without them."""
    if protocol == "http":
        is_implied = is_retried and not stored.get("retry_codes")
        return {"retry_codes": [EVERY_STATUS]} if is_implied else {}
    if protocol in (COMMAND, "ssh"):
        return {} if stored.get("shell") else {"shell": POSIX_SHELL}
    run = stored.get("run") if protocol in COMMAND_PROTOCOLS else None
    if run and not (run.startswith("#!") or notebook_of(run)):
        return {"run": f"#!{POSIX_SHELL}\n{run}"}  # an image has no option `shell`
    return {}


def _with_options(spec: JobSpec, options: Document) -> JobSpec:
    if not options:
        return spec
    if spec.target is None:
        webhook = structs.replace(spec.webhook, retry_codes=tuple(options["retry_codes"]))
        return structs.replace(spec, webhook=webhook)
    target = structs.replace(spec.target, options=spec.target.options | options)
    return structs.replace(spec, target=target)


def _written_fields(spec: JobSpec) -> tuple[str, ...]:
    """Return `written`, in which the values that are no longer defaults count as the user's."""
    written = [path for path in spec.written if path not in (_NO_RETRY_POLICY, "+repeatable")]
    if spec.protocol not in COMMAND_PROTOCOLS:
        return tuple(written)
    # `written` lists only the stated values that equal those of a blank spec.
    blank = JobSpec(name="-", schedule="-")
    equals_blank = {
        "retry_policy.max_attempts": spec.retry_policy.max_attempts
        == blank.retry_policy.max_attempts,
        "timeout": spec.timeout_us == blank.timeout_us,
        "as_cron": spec.protocol == COMMAND and not spec.as_cron,
    }
    if spec.target and spec.target.options.get("cronjob"):  # it may leave that to its CronJob
        del equals_blank["timeout"]
    others = [path for path in written if path.removeprefix("-") not in equals_blank]
    return *others, *(path for path, is_equal in equals_blank.items() if is_equal)
