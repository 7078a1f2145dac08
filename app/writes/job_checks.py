"""Finds what would keep a valid job from having its effect: its machine, its mail or Git."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Any

from engine.core.errors import InvalidDocument, Problem
from engine.model.jobs.declared_inputs import looks_like_declaration
from engine.model.jobs.job import Job, JobSpec, MissedRunPolicy
from engine.model.jobs.upstream_paths import folders_provided, folders_read
from engine.model.machine import Machine
from engine.model.repository_sync import SyncedResource
from engine.model.resource import Resource
from engine.model.runs.inputs import run_values_read
from engine.model.targets import is_login
from engine.model.targets.http_job import HTTP_JOB
from engine.state.view import View
from engine.timing.parse import is_reboot


def why_cannot_run(view: View, spec: JobSpec, node: Machine | None) -> str:
    """Return why a command could not run now, or "". `node` is what this node allows."""
    if spec.target is None or spec.protocol != "command":
        return ""
    if not spec.labels:
        refusal = node.refusal(spec.target.options) if node else ""
        return refusal and f"this node {refusal}, or give the job the host of a worker"
    workers = [worker for worker in view.workers() if worker.serves(spec) and not worker.is_lost]
    # Any of these workers may get the run, so one that would refuse it is enough.
    for worker in workers:
        if not worker.machine:
            return f"the worker {worker.name} has not described its machine; upgrade and restart it"
        if refusal := worker.machine.refusal(spec.target.options):
            return f"the worker {worker.name} {refusal}"
        if is_reboot(spec.schedule) and not worker.machine.boot_id:
            return f"the worker {worker.name} cannot tell when its machine has booted"
    return "" if workers else f"no worker with {', '.join(spec.labels)} is connected; start one"


def mail_channels(view: View, namespace: str) -> list[str]:
    """Return the keys of the email channels that a namespace may use, its own first."""
    return [
        channel.key
        for owner in (namespace, "default")
        for channel in view.resources("channel")
        if channel.namespace == owner
        and channel.body.get("where", "").startswith(("smtp:", "smtps:"))
    ]


def job_warnings(view: View, spec: JobSpec, node: Machine | None) -> Iterator[tuple[str, str]]:
    """Yield the field and the text of each warning about `as_cron` and `mail_output`."""
    if spec.as_cron and spec.protocol != "command":
        yield "as_cron", "as_cron has an effect only on commands; remove it"
    if spec.as_cron and (reason := why_cannot_run(view, spec, node)):
        yield "dispatch", reason
    names_recipients = isinstance(spec.mail_output, str) and is_login(spec.target)
    if names_recipients and not mail_channels(view, spec.namespace):
        command = "chronosctl alert channel set mail 'smtp://HOST?to=ADDRESS'"
        yield "mail_output", f"output is not mailed until there is an email channel: {command}"


def check_ignored_fields(document: Mapping[str, Any], spec: JobSpec, stored: Job | None) -> None:
    """Refuse the fields that would not do what they say, unless the stored job has them already.

    Raises:
        InvalidDocument: the document has such fields.
    """
    before = stored.spec if stored else None
    problems = [
        *_unused_retry_policy(document, spec, before),
        *_unused_recipients(spec, before),
        *_declarations_as_defaults(spec, before),
        *_abandoned_folders(spec, before),
    ]
    InvalidDocument.raise_if_any(problems)


def _unused_retry_policy(
    document: Mapping[str, Any], spec: JobSpec, before: JobSpec | None
) -> Iterator[Problem]:
    written = document.get("retry_policy")
    is_unused = written and "max_attempts" not in written and spec.retry_policy.max_attempts == 1
    if is_unused and not (before and before.retry_policy == spec.retry_policy):
        reason = "has no effect, because this job has one attempt by default"
        yield Problem("retry_policy", reason, "set max_attempts")


def _unused_recipients(spec: JobSpec, before: JobSpec | None) -> Iterator[Problem]:
    is_unused = isinstance(spec.mail_output, str) and not is_login(spec.target)
    is_stored = before and before.mail_output == spec.mail_output and not is_login(before.target)
    if is_unused and not is_stored:
        hint = "write true to send the output to the job's alert channels"
        yield Problem("mail_output", "only a command can name recipients", hint)


def _declarations_as_defaults(spec: JobSpec, before: JobSpec | None) -> Iterator[Problem]:
    stored = before.declared_inputs if before else ()
    for declared in () if spec.inputs else spec.declared_inputs:
        if looks_like_declaration(declared.default) and declared not in stored:
            hint = "write inputs as a list, such as [{name: day, type: date}]"
            yield Problem(f"inputs.{declared.name}", "types can only be declared in a list", hint)


def _abandoned_folders(spec: JobSpec, before: JobSpec | None) -> Iterator[Problem]:
    """Find a path that an edit has left behind, such as one with a dependency's former name.

    Other unknown folders are accepted, because a workflow that runs the job can provide them.
    """
    if not (before and before.depends_on and spec.reads_upstream_files):
        return
    read, read_before = folders_read(spec), folders_read(before)
    provided, provided_before = folders_provided(spec), folders_provided(before)
    if len(read & provided) < len(read_before & provided_before):
        for folder in sorted(read - provided - (read_before - provided_before)):
            reason = f"{folder} is missing, but the job reads $CHRONOS_UPSTREAM/{folder}"
            yield Problem("dependencies", reason, "add it, or correct the path")


def surprising_fields(
    document: Mapping[str, Any], spec: JobSpec, stored: Job | None
) -> Iterator[Problem]:
    """Yield a warning for each field that is ignored, or whose absence may surprise the user."""
    yield from _fields_without_effect(spec)
    if stored is None:
        return
    if document.get("schedule_seed") not in (None, "", spec.schedule_seed or stored.id):
        reason = "schedule_seed is ignored, because an existing job keeps its fire times"
        yield Problem("schedule_seed", reason, "remove it, or delete the job and create it again")
    if not (stored.enabled or "enabled" in document):
        hint = f"to change that, run: chronosctl job enable {spec.namespace}/{stored.name}"
        yield Problem("enabled", "the job stays disabled", hint)


def _fields_without_effect(spec: JobSpec) -> Iterator[Problem]:
    if spec.covers and spec.missed_run_policy is not MissedRunPolicy.EXECUTE_ALL:
        reason = f"with {spec.missed_run_policy}, missed periods wait for a repair"
        yield Problem("missed_run_policy", reason, "remove it to catch up on all of them")
    if spec.covers and spec.protocol == HTTP_JOB and not _reads_period(spec):
        reason = "the request does not name the period, so the remote job may work on another one"
        yield Problem("covers", reason, "pass ${{ run.period.date }} in its body")
    if spec.separate_streams and not any(part.runs_shell for part in spec.parts):
        reason = "separate_streams has an effect only on shell commands"
        yield Problem("separate_streams", reason, "remove it")
    if spec.fresh and not spec.code:
        yield Problem("fresh", "fresh has an effect only on a job with code", "remove it")
    if spec.keep_log and not any(part.hides_output for part in spec.parts):
        reason = "keep_log has an effect only with output: 0, because other logs are always stored"
        yield Problem("keep_log", reason, "remove it")


def _reads_period(spec: JobSpec) -> bool:
    return any(path[0] == "period" for path in run_values_read(spec))


def repository_of(view: View, job: Job) -> Resource | None:
    """Return the Git repository that manages a job, if any."""
    return next((each for each in view.resources("repository") if _synced(view, each, job)), None)


def _synced(view: View, repository: Resource, job: Job) -> SyncedResource | None:
    return view.sync_state(repository.name).things.get(f"job/{job.namespace}/{job.name}")


def why_git_reverts(view: View, job: Job, *, enabled: bool, is_edited: bool = False) -> str:
    """Return why a sync would undo enabling, disabling or editing a job, or ""."""
    for repository in view.resources("repository"):
        record = _synced(view, repository, job)
        heals = (
            repository.body.get("enabled", True) and repository.body.get("drift", "heal") == "heal"
        )
        if record and heals and (is_edited or record.enabled not in (None, enabled)):
            remedy = "make the change" if is_edited else "change or remove the field enabled"
            return (
                f"the repository {repository.name} would revert this; {remedy} in its document "
                f"of {job.namespace}/{job.name}"
            )
    return ""
