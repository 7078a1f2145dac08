"""Gives followers the fire times of their upstream jobs, when either of the two is saved."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any, Final

from msgspec import structs

from app.writes.policies import warn
from app.writes.schedule_edits import first_dropped_date
from engine.core.errors import InvalidDocument, Problem
from engine.guard.caller import access_of
from engine.guard.need import needs_on_job
from engine.model.jobs.dependencies import sort_by_dependencies
from engine.model.jobs.following import can_be_followed, inherited_fields, with_upstream_timing
from engine.model.jobs.job import Job, JobSpec
from engine.state.job_graph import with_followers
from engine.state.view import View
from engine.timing.parse import MANUALLY

_CHECKED_FIELDS: Final = ("schedule", "timezone", "calendar", "covers")
"""The inherited fields that get a warning if a document has another value for them."""


def resolved_follower(
    view: View,
    spec: JobSpec,
    document: Mapping[str, Any],
    stored: Job | None = None,
    unsaved: Mapping[str, Job] | None = None,
) -> JobSpec:
    """Return a spec with the fire times of its upstream jobs, if it has no schedule of its own.

    `unsaved` has the jobs of the same request by name. If an upstream job does not exist, the spec
    stays as it is: a dry run may lack that job, and a write is refused for it.

    Raises:
        InvalidDocument: none of its upstream jobs has fire times.
    """
    if not spec.follows_upstream:
        return spec
    upstreams = _upstreams(view, spec, unsaved or {})
    if len(upstreams) < len(spec.depends_on):
        return spec
    is_new_follower = stored is None or not stored.spec.follows_upstream
    # A dry run leaves the new upstream of a follower unresolved, like that follower itself.
    has_times = any(can_be_followed(job.spec) or job.spec.follows_upstream for job in upstreams)
    if is_new_follower and not has_times:
        reason = f"is missing, and {upstreams[0].name} has no fire times to share"
        hint = "give one of the two a schedule, or start this job with a trigger"
        raise InvalidDocument([Problem("schedule", reason, hint)])
    resolved = with_upstream_timing(spec, upstreams)
    known = (resolved, stored.spec) if stored else (resolved,)
    for name in filter(_CHECKED_FIELDS.__contains__, inherited_fields(spec)):
        is_stated = document.get(name) not in (None, "", MANUALLY)  # the default of a workflow
        if is_stated and all(document[name] != getattr(each, name) for each in known):
            reason = "cannot be set, because the job has the fire times of its upstream"
            hint = "remove it, or write a schedule and remove follows_upstream"
            raise InvalidDocument([Problem(name, reason, hint)])
    return resolved


def changed_followers(view: View, job: Job, spec: JobSpec) -> list[tuple[Job, JobSpec]]:
    """Return the followers whose fire times or periods an edit changes, each with its new spec."""
    if job.spec.has_same_fire_times(spec) and job.spec.covers is spec.covers:
        return []
    edited, changes = {_name(job): structs.replace(job, spec=spec)}, []
    for follower in _followers_in_order(view, job):
        new = with_upstream_timing(follower.spec, _upstreams(view, follower.spec, edited))
        if new != follower.spec:
            edited[_name(follower)] = structs.replace(follower, spec=new)
            changes.append((follower, new))
    return changes


def check_lost_days(
    view: View, changes: Sequence[tuple[Job, JobSpec]], actor: str, *, keeps_periods: bool
) -> None:
    """Warn about followers that an edit gives other periods, or no run for some days.

    A move across midnight changes `covers`, but `keeps_periods`.

    Raises:
        InvalidDocument: the actor may not edit such a follower, whose team would not notice.
    """
    access = access_of(actor)
    for follower, new in changes:
        if not follower.enabled:
            continue
        if new.covers is not follower.spec.covers:
            field, effect = "covers", "covers other periods"
        elif day := first_dropped_date(view, follower, new):
            field, effect = "schedule", f"gets no run for {day}"
        else:
            continue
        if not all(map(access.permits, needs_on_job("job:update", follower))):
            reason = f"a dependent that you may not edit follows this job, and then {effect}"
            hint = "ask its owners to give it a schedule of its own first"
            raise InvalidDocument([Problem(field, reason, hint)])
        if keeps_periods and field == "covers":
            continue
        reason = f"it follows its upstream, and so {effect}"
        warn(new, Problem(field, reason, f"to keep it as it was, state its {field}"))


def allows_trial(view: View, job: Job) -> bool:
    """Return whether a job may alternate between two times. A period or a follower needs one."""
    has_followers = any(user.spec.follows_upstream for user in view.waited_for_by(job.id))
    return not (job.spec.covers or job.spec.follows_upstream or has_followers)


def _followers_in_order(view: View, job: Job) -> list[Job]:
    """Return the direct and indirect followers of a job, each after its upstream jobs."""
    found = {_name(other): other for other in with_followers(view, job)[1:]}
    order, _ = sort_by_dependencies({name: each.spec.depends_on for name, each in found.items()})
    return [found[name] for name in order]


def _upstreams(view: View, spec: JobSpec, unsaved: Mapping[str, Job]) -> Sequence[Job]:
    return [job for name in spec.depends_on if (job := unsaved.get(name) or view.job(name))]


def _name(job: Job) -> str:
    return f"{job.namespace}/{job.name}"
