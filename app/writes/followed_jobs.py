"""Keeps the jobs of a followed crontab equal to their lines, by refusing edits to those fields."""

from __future__ import annotations

from typing import Any, Final

from app.writes.refused import Refused
from engine.core.errors import InvalidDocument, Problem
from engine.model.adoption import CRONTAB_PREFIX, Adoption
from engine.model.jobs.job import Job, JobSpec
from engine.state.view import View

LINE_FIELDS: Final = ("namespace", "schedule", "timezone", "description")
LINE_OPTIONS: Final = ("run", "user", "env", "shell", "input", "labels", "sendmail", "sendmail_on")
LINE_TAGS: Final = ("source", "origin", "origin-host", "origin-user", "user", "cron-variables")
"""The fields, options of the command and tags that a job takes from its line."""


def line_fields(spec: JobSpec) -> dict[str, Any]:
    """Return the values that a crontab line determines in its job, by name."""
    options = spec.target.options if spec.target else {}
    return {
        **{name: getattr(spec, name) for name in LINE_FIELDS},
        "dispatch.type": spec.protocol,
        **{f"command.{name}": options.get(name) for name in LINE_OPTIONS},
        **{f"tags.{name}": spec.tags.get(name) for name in LINE_TAGS},
    }


def followed_machine(view: View, job: Job) -> Adoption | None:
    """Return the machine whose crontab a job follows, if any."""
    adoption = view.adoption_of(job)
    return adoption if adoption and adoption.follows else None


def _machine_named_in(view: View, spec: JobSpec) -> Adoption | None:
    """Return the followed machine from whose crontabs a job claims to come, by its tags."""
    adoption = view.adoption(spec.tags.get("origin-host", ""))
    is_installed = spec.tags.get("origin", "").startswith(("/etc/cron", "/var/spool/cron/"))
    return adoption if adoption and adoption.follows and is_installed else None


def _is_retired(view: View, job: Job) -> bool:
    adoption = _machine_named_in(view, job.spec)
    return adoption is not None and job.id in adoption.status.removed


def followed_file(view: View, job: Job) -> str:
    """Return the crontab that has or had a job's line, such as "/etc/crontab on web1", or ""."""
    if adoption := followed_machine(view, job):
        return f"{adoption.status.jobs[job.id]} on {adoption.host}"
    tags = job.spec.tags
    return f"{tags['origin']} on {tags['origin-host']}" if _is_retired(view, job) else ""


def check_creation(view: View, spec: JobSpec, actor: str) -> None:
    """Refuse a copy of a followed line, which would run twice, or after the line was removed."""
    adoption = _machine_named_in(view, spec)
    if adoption and adoption.namespace == spec.namespace and actor != adoption.actor:
        reason = f"name a line of {spec.tags['origin']} on {adoption.host}, which is followed"
        hint = "edit that crontab instead, or remove the tag origin to get a job of your own"
        raise InvalidDocument([Problem("tags", reason, hint)])


def check_has_line(view: View, job: Job, field: str) -> None:
    """Raise `Refused` for a job whose line was removed, because its command must not run again."""
    if _is_retired(view, job):
        reason = f"the line of {job.name} was removed from {followed_file(view, job)}"
        raise Refused("CONFLICT", reason, (Problem(field, reason, "put the line back there"),))


def check_edit(view: View, job: Job, spec: JobSpec, actor: str, *, enabled: bool) -> None:
    """Raise `Refused` if an edit would make a job differ from the line that it follows."""
    if actor.startswith(CRONTAB_PREFIX):
        return
    if enabled and not job.enabled:
        check_has_line(view, job, "enabled")
    if followed_machine(view, job):
        old, new = line_fields(job.spec), line_fields(spec)
        if field := next((name for name in old if old[name] != new[name]), ""):
            reason = f"{job.name} takes its {field} from {followed_file(view, job)}"
            raise Refused("CONFLICT", reason, (Problem(field, reason, "edit the line there"),))


def check_deletion(view: View, job: Job) -> None:
    """Raise `Refused` if a job's line would create it again. A machine that is gone cannot."""
    adoption = followed_machine(view, job)
    worker = view.worker(adoption.worker) if adoption else None
    if worker and not worker.is_lost:
        reason = f"{job.name} follows its line in {followed_file(view, job)}"
        hint = "remove the line there, or disable the job"
        raise Refused("CONFLICT", reason, (Problem("id", reason, hint),))
