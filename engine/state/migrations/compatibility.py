"""Empties the list `compatibility` of each job, at the first entry of level 8.

A behavior becomes the ordinary option that has the same effect. If there is none, the job gets
today's behavior, and a notice from which the nodes raise an alarm.
"""

from __future__ import annotations

from collections.abc import Collection
from typing import Any, Final

from msgspec import structs

from engine.core.clock import SECOND_US
from engine.core.durations import format_duration
from engine.model.jobs.job import Job, JobSpec
from engine.state.migrations.behaviors import Behavior
from engine.state.migrations.slurm_scripts import EDITED_SLURM_SCRIPT
from engine.state.migrations.stricter_starts import EVENTS_WAIT, FAILURE_BRANCH, GUARDED_STEP
from engine.state.state import State, UpgradeNotice

CHANGES: Final[dict[str, str]] = {
    Behavior.RESPONSE_IS_STEP_OUTPUT: "a step passes on its output instead of its response",
    Behavior.UNKNOWN_STATE_IS_SUCCESS: "an unknown state at the status URL is not a success",
    Behavior.EVENTS_WITHOUT_DEFAULTS: "an event without a source or type gets the default ones",
    Behavior.APPROVERS_BY_CLIENT_NAME: "approvers must name a service as client:NAME",
    Behavior.CRONJOB_DECIDES_RETRIES: "its retry_policy applies on top of the CronJob's retries",
    Behavior.OLD_MANUAL_SUCCESS_COUNTS: "each run needs a new success of a @manually upstream job",
    EDITED_SLURM_SCRIPT: (
        "files beside its code should now last, but its edited Slurm script deletes them, so take "
        "the template's script again"
    ),
    FAILURE_BRANCH: (
        "a step behind failure edges runs only if one is taken, and a step that a failure's "
        "branch leads to no longer needs the failed step"
    ),
    EVENTS_WAIT: (
        "triggers no longer start it while it is disabled, so enable it, with the schedule "
        "@manually if only they should start it"
    ),
    GUARDED_STEP: (
        "a step is skipped if its true or false edge is not taken, whatever else leads to it"
    ),
}
"""What changes for a job that loses a behavior without an equivalent."""


def remove_compatibility(state: State) -> None:
    """Convert all jobs, also in the versions that open runs still use. This makes no version."""
    for key, job in state.jobs.items():
        if job.spec.compatibility:
            if lost := tuple(name for name in job.spec.compatibility if _is_lost(state, job, name)):
                state.upgrade_notices[key] = UpgradeNotice(job.version, lost)
            state.jobs[key] = _converted(job)
    for key, versions in state.former.items():
        state.former[key] = tuple(map(_converted, versions))


def _is_lost(state: State, job: Job, behavior: str) -> bool:
    if behavior != Behavior.OLD_MANUAL_SUCCESS_COUNTS:
        return behavior in CHANGES
    # Every dependent job has this one, but it matters only with an upstream without a schedule.
    names = (name.partition("/") for name in job.spec.depends_on)
    upstreams = (state.by_name.get(namespace, {}).get(name) for namespace, _, name in names)
    return any(not state.jobs[key].spec.has_schedule for key in upstreams if key)


def _converted(job: Job) -> Job:
    spec, behaviors = job.spec, job.spec.compatibility
    if not behaviors:
        return job
    if spec.is_workflow:
        spec = _with_converted_steps(spec, behaviors)
    else:
        spec = _with_options(spec, _equivalent_options(spec, behaviors))
    set_by_upgrade = tuple(name for name in spec.set_by_upgrade if name != "compatibility")
    spec = structs.replace(spec, compatibility=(), set_by_upgrade=set_by_upgrade)
    return structs.replace(job, spec=spec)


def _with_converted_steps(workflow: JobSpec, behaviors: Collection[str]) -> JobSpec:
    """Convert each inline step, both as its user wrote it and as it is sent."""
    assert workflow.target is not None
    steps, nodes = dict(workflow.steps), dict(workflow.target.options["nodes"])
    for name, step in workflow.steps.items():
        if options := _equivalent_options(step, behaviors):
            steps[name] = _with_options(step, options)
            nodes[name] = nodes[name] | {"config": nodes[name]["config"] | options}
    return structs.replace(_with_options(workflow, {"nodes": nodes}), steps=steps)


def _equivalent_options(spec: JobSpec, behaviors: Collection[str]) -> dict[str, Any]:
    """Return the options with which a request does what the behaviors made it do."""
    if spec.calls_a_url:
        is_unset = spec.webhook.whole_response is None
        is_kept = is_unset and Behavior.STATUS_DECIDES_LONG_RESPONSE in behaviors
        return {"whole_response": False} if is_kept else {}
    stored = spec.target.options if spec.target else {}
    options = {}
    if Behavior.SHEBANG_IS_COMMENT in behaviors and str(stored.get("run")).startswith("#!"):
        options["run"] = " " + stored["run"]
    has_wait_limit = Behavior.CATCH_UP_LIMITS_WORKER_WAIT in behaviors and spec.labels
    if has_wait_limit and spec.catch_up_us and not stored.get("max_wait"):
        options["max_wait"] = format_duration(max(spec.catch_up_us, SECOND_US))
    return options


def _with_options(spec: JobSpec, options: dict[str, Any]) -> JobSpec:
    if spec.target is None:
        return structs.replace(spec, webhook=structs.replace(spec.webhook, **options))
    target = structs.replace(spec.target, options=spec.target.options | options)
    return structs.replace(spec, target=target)
