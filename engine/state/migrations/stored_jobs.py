"""Writes the behavior that an earlier release gave its jobs into their visible fields.

This takes two steps, because logs of level 6 must replay to the same state. That level marked each
job with its release, and level 7 converts the marks to fields and removes them.
"""

from __future__ import annotations

import re
from collections.abc import Callable
from typing import Any, Final

import msgspec
from msgspec import structs

from engine.model.jobs.job import COMMAND, Guarantee, Job, JobSpec
from engine.model.resource import FROM_BEFORE_SCOPES
from engine.model.runs.inputs import evaluates_expressions
from engine.state.levels import Rules, rules_at
from engine.state.migrations.behaviors import MARKED_BEHAVIORS, Behavior, EarlierRelease
from engine.state.state import State

_EVENT_VARIABLE: Final = re.compile(rb"\bevents?\b")


def mark_stored_jobs(state: State, replaced_level: int) -> None:
    """Record which release ran the jobs and alert rules, before the first entry of a later one."""
    # A peer that never started lowers the log's level, but not the levels of the other nodes.
    levels = (replaced_level, *(node.level for node in state.nodes.values()))
    earlier = [old for old in levels if old and not rules_at(old).keeps_behavior_of_stored_jobs]
    rules = rules_at(max(state.level, min(earlier, default=0)))
    release = EarlierRelease.V0_1_3 if rules.is_0_1_3_or_later else EarlierRelease.V0_1_2
    if not (rules.stores_level_in_state or state.audit_checks):  # 0.1.2 introduced both
        release = EarlierRelease.V0_1_0
    for key, job in state.jobs.items():
        state.jobs[key] = structs.replace(job, upgraded_from=release, upgraded_version=job.version)
    mark_stored_rules(state, rules)
    state.has_marked_jobs, state.replaced_level = True, 0


def mark_stored_rules(state: State, earlier: Rules) -> None:
    """Mark the alert rules whose scope 0.1.3 would have narrowed, if the cluster skips it."""
    if not earlier.is_0_1_3_or_later:
        for key, rule in state.resources.items():
            if rule.kind == "rule" and not (rule.body.get("jobs") or rule.body.get("tags")):
                state.resources[key] = structs.replace(
                    rule, own=rule.own | {FROM_BEFORE_SCOPES: True}
                )


def with_mark_after_edit(job: Job, before: Job) -> Job:
    """Return an edited job. A new request ends the behaviors that only release 0.1.0 had."""
    if job.upgraded_from == EarlierRelease.V0_1_0 and not job.spec.has_same_request(before.spec):
        return structs.replace(job, upgraded_from=EarlierRelease.V0_1_2)
    return job


def with_mark_after_rollback(job: Job, restored: Job) -> Job:
    """Return a job whose canary was rolled back, with the mark of the version that it restores."""
    return structs.replace(job, upgraded_from=restored.upgraded_from or job.upgraded_from)


def convert_stored_jobs(state: State) -> None:
    """Replace the marks of all jobs with fields, also in the versions that open runs still use."""
    for key, job in state.jobs.items():
        state.jobs[key] = _converted(job)
    for key, versions in state.former.items():
        state.former[key] = tuple(map(_converted, versions))
    state.has_converted_jobs = True


def _has_separate_streams_on_0_1_4(job: Job) -> bool:
    """Return whether a job runs a shell command, in a version that release 0.1.4 saved."""
    return job.upgraded_version != job.version and any(part.runs_shell for part in job.spec.parts)


def _converted(job: Job) -> Job:
    spec, marked = job.spec, MARKED_BEHAVIORS[job.upgraded_from]
    behaviors = {behavior for behavior in marked if _MATTERS_FOR[behavior](spec)}
    if _sends_expressions_as_text(spec):
        behaviors.add(Behavior.EXPRESSIONS_ARE_TEXT)
    fields: dict[str, Any] = {"compatibility": tuple(sorted(behaviors))} if behaviors else {}
    if _has_separate_streams_on_0_1_4(job):
        fields["separate_streams"] = True
    # It did not record whether the owner asked for this guarantee, or got it from the short form.
    if spec.protocol == COMMAND and spec.guarantee is Guarantee.AT_MOST_ONCE:
        fields["repeatable"] = False
    if fields:
        spec = structs.replace(spec, **fields, set_by_upgrade=tuple(fields))
    return structs.replace(job, spec=spec, upgraded_from=None, upgraded_version=0)


def _request_text(spec: JobSpec) -> bytes:
    return msgspec.json.encode((spec.webhook, spec.target))


def _sends_expressions_as_text(spec: JobSpec) -> bool:
    if spec.has_expressions or spec.is_workflow or b"${{" not in _request_text(spec):
        return False
    return evaluates_expressions(spec, None)


def _option(spec: JobSpec, name: str) -> str:
    return str(spec.target.options.get(name, "")) if spec.target else ""


def _names_approvers(spec: JobSpec) -> bool:
    steps = spec.target.options["nodes"].values() if spec.target and spec.is_workflow else ()
    return any(step.get("config", {}).get("approvers") for step in steps)


def _in_any_part(matters: Callable[[JobSpec], object]) -> Callable[[JobSpec], bool]:
    return lambda spec: any(map(matters, spec.parts))


_MATTERS_FOR: Final[dict[Behavior, Callable[[JobSpec], object]]] = {
    Behavior.SHEBANG_IS_COMMENT: _in_any_part(lambda part: _option(part, "run").startswith("#!")),
    Behavior.RESPONSE_IS_STEP_OUTPUT: lambda spec: spec.is_workflow,
    Behavior.UNKNOWN_STATE_IS_SUCCESS: _in_any_part(lambda part: part.webhook.accepted),
    Behavior.EVENTS_WITHOUT_DEFAULTS: lambda spec: _EVENT_VARIABLE.search(_request_text(spec)),
    Behavior.APPROVERS_BY_CLIENT_NAME: _names_approvers,
    Behavior.STATUS_DECIDES_LONG_RESPONSE: _in_any_part(
        lambda part: part.calls_a_url and part.webhook.whole_response is None
    ),
    Behavior.CRONJOB_DECIDES_RETRIES: _in_any_part(lambda part: _option(part, "cronjob")),
    Behavior.CATCH_UP_LIMITS_WORKER_WAIT: lambda spec: spec.catch_up_us and spec.labels,
    Behavior.OLD_MANUAL_SUCCESS_COUNTS: lambda spec: spec.depends_on and spec.accepts_stand_ins,
}
"""Whether each behavior can affect a job. A job lists only those that can."""
