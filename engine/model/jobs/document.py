"""Parses and formats job documents, with one parser for REST, YAML, the CLI and console.

The parser collects all errors at once, each with the field's path, the reason and a hint.
"""

from __future__ import annotations

import re
from collections.abc import Mapping
from contextlib import suppress
from copy import copy
from dataclasses import replace
from typing import Any

from msgspec import structs

from engine.core import limits
from engine.core.clock import rfc3339
from engine.core.durations import format_duration
from engine.core.errors import InvalidDocument, Problem
from engine.core.ids import Instant
from engine.model.calendar import NAME as CALENDAR_NAME
from engine.model.credentials.references import (
    has_escapes,
    is_level_4_name,
    secrets_in_options,
    secrets_in_webhook,
)
from engine.model.expressions.expression import expressions_in, is_path
from engine.model.jobs.code import code_document, read_code
from engine.model.jobs.coverage import with_covers
from engine.model.jobs.declared_inputs import input_document
from engine.model.jobs.defaults import BUILT_IN, Defaults, defaults_for, retry_policy_document
from engine.model.jobs.dependencies import FIELD, dependencies_document, read_dependencies
from engine.model.jobs.following import lacks_own_schedule, with_timing_of
from engine.model.jobs.image_form import ENGINES
from engine.model.jobs.job import (
    COMMAND,
    COMMAND_PROTOCOLS,
    HEARTBEAT,
    TEMPLATE_TAGS,
    WORKFLOW,
    AfterLastRun,
    Concurrency,
    Document,
    Guarantee,
    Job,
    JobSpec,
    MissedRunPolicy,
    RetryPolicy,
    Sensitivity,
    Target,
    Webhook,
    WhenFull,
    WindowStart,
)
from engine.model.jobs.region_config import read_region_config, region_config_document
from engine.model.jobs.short_form import expanded, refers_to_template
from engine.model.jobs.target_document import read_target, target_document
from engine.model.jobs.upgrade_fields import with_upgrade_fields
from engine.model.runs.inputs import evaluates_expressions, run_values_read
from engine.model.validation.reader import NAME, Reader, shown
from engine.model.validation.texts import texts_in, webhook_texts
from engine.model.workflows.workflow_document import read_steps
from engine.timing.closures import ClosedRule
from engine.timing.cron import DstPolicy
from engine.timing.dialects import Dialect
from engine.timing.interval import shortest_interval
from engine.timing.parse import MANUALLY, Timing, is_reboot, schedule_of
from engine.timing.schedule import Schedule
from engine.timing.schedule_words import dialect_conflict, is_in_words, read_schedule

FAILURES_MAX = 100_000
MULTIPLIER_MAX = 10.0
RECIPIENTS = re.compile(r"[\w.+%=/'@ ,-]{1,1000}", re.ASCII)

READ_ONLY = ("id", "version", "created_at", "updated_at", "updated_by", "next_run", "last_run")
_REMOVED_FIELDS = ("compatibility", "defaulted", "repeatable")
_COMMAND_OPTIONS = ("user", "env", "directory", "shell", "mode", "labels")
_READ_ONLY_EXTRA = (
    "last_status",
    "health",
    "generation",
    "paused",
    "ping",
    "waited_for_by",
    "canary",
    "suspended_reason",
    *("needs_review", "authored_by", "approved_by"),
)


def parse_job(
    document: Mapping[str, Any], stored: Job | None = None, defaults: Defaults = BUILT_IN
) -> tuple[JobSpec, bool]:
    """Validate a job document, and return its spec and whether it is enabled.

    Args:
        document: the user's document. Read-only fields from an earlier response are ignored.
        stored: the job that it replaces; `"***"` keeps one of that job's secrets.
        defaults: the values for fields that the document omits.

    Raises:
        InvalidDocument: the document is invalid, with a field path, reason and hint for each error.
    """
    if refers_to_template(document):
        hint = "create the job with chronosctl apply, or with the API for jobs"
        raise InvalidDocument([Problem("template", "cannot be used here", hint)])
    problems: list[Problem] = []
    zone = stored.spec.timezone if stored else defaults.timezone or "UTC"
    document = _with_schedule_expression(document, stored, problems)
    reader = Reader(expanded(document), "", problems)
    name = reader.text("name", stored.name if stored else "")
    if not NAME.match(name) and not any(p.field == "name" for p in problems):
        reason = f"{shown(name)} is not a name" if name else "is missing"
        reader.add_problem(
            "name", reason, "1 to 128 letters, digits, '.', '_' or '-', e.g. nightly-backup"
        )
    namespace = reader.text("namespace", stored.namespace if stored else "default") or "default"
    if not NAME.match(namespace):
        reader.add_problem(
            "namespace", f"{shown(namespace)} is not a name", "letters, digits, . _ -"
        )
    is_follower = lacks_own_schedule(document)
    timed = _timing_spec(reader, stored.id if stored else "", zone, is_follower=is_follower)
    webhook, report, target = read_target(reader, stored, defaults.report_kinds, namespace)
    guarantee = reader.choice("guarantee", Guarantee, Guarantee.AT_LEAST_ONCE)
    calls = bool(webhook.url or webhook.connection)
    if guarantee is Guarantee.EFFECT_ONCE and calls and not webhook.status_url:
        reason = "needs a webhook.status_url to check the result"
        reader.add_problem("guarantee", reason, "webhook: {status_url: /runs/{execution_id}}")
    if guarantee is Guarantee.EFFECT_ONCE and target and target.protocol != HEARTBEAT:
        reader.add_problem(
            "guarantee",
            "effect_once works only with a webhook target",
            "at_least_once, at_most_once",
        )
    protocol, options = (target.protocol, target.options) if target else ("http", {})
    usual = defaults_for(protocol, options, defaults, has_periods=bool(timed.covers) or is_follower)
    spec = structs.replace(
        timed,
        guarantee=guarantee,
        name=name or "-",
        namespace=namespace,
        description=reader.text("description"),
        webhook=webhook,
        secrets=_secrets(webhook, target, namespace, stored),
        has_escapes=has_escapes(texts_in(target.options) if target else webhook_texts(webhook)),
        report=report,
        target=target,
        retry_policy=_retry_policy(reader, usual.retry_policy),
        timeout_us=reader.duration(
            "timeout", usual.timeout_us, low=1000, high=timeout_us_max(target)
        ),
        concurrency=reader.choice("concurrency", Concurrency, usual.concurrency),
        missed_run_policy=reader.choice(
            "missed_run_policy", MissedRunPolicy, usual.missed_run_policy
        ),
        catch_up_us=_catch_up(reader),
        tags=reader.strings("tags", stored=stored.spec.tags if stored else {}),
        semaphores=_semaphores(reader, namespace),
        on_full=reader.choice("on_full", WhenFull, WhenFull.WAIT),
        after_last_run=reader.choice("after_last_run", AfterLastRun, AfterLastRun.KEEP),
        anomaly_sensitivity=_sensitivity(reader),
        pause_after_failures=reader.number("pause_after_failures", 0, 0, FAILURES_MAX, int),
        success_condition=reader.text("success_condition").strip(),
        dependencies=read_dependencies(reader, namespace, name),
        region_config=read_region_config(reader),
        schedule_seed=(stored.spec if stored else timed).schedule_seed,
        as_cron=reader.flag("as_cron", usual.as_cron),
        mail_output=_mail_output(reader),
        keep_log=reader.flag("keep_log", False),
        follows_upstream=reader.flag("follows_upstream", False) or is_follower,
        latest_only=reader.flag("latest_only", False),
        fresh=reader.flag("fresh", False),
        code=read_code(reader, stored.spec.code if stored else None),
    )
    if stored and stored.spec.template_secrets is not None and _is_filled_alike(spec, stored.spec):
        spec = structs.replace(spec, template_secrets=stored.spec.template_secrets)
    says_inherited = reader.flag("inherits_covers", False)
    if spec.follows_upstream:
        spec = _as_follower(reader, spec, stored, says_inherited=says_inherited)
    spec = with_upgrade_fields(reader, document, spec, stored.spec if stored else None)
    if spec.is_workflow and target is not None:
        spec = _with_steps(spec, target, defaults, problems)
    if spec.code and not problems and not any(part.has_workspace for part in spec.parts):
        reason = "only a command on a node, on a worker or in an image can use it"
        has_image = any(part.protocol in ENGINES for part in spec.parts)
        reader.add_problem("code", reason, "write the command as run" if has_image else "remove it")
    if (reader.take("inputs"), reader.take("schedule_inputs")) != (None, None):
        from engine.model.jobs.inputs_document import with_declared_inputs  # few jobs have any

        spec = with_declared_inputs(reader, spec)
    if (metrics := reader.take("metrics")) not in (None, {}):
        from engine.model.jobs.metrics import with_metrics  # few jobs have any

        spec = with_metrics(spec, metrics, reader)
    if spec.success_condition:
        from engine.model.jobs.success_condition import check_condition  # few jobs have one

        check_condition(spec, reader)
    if evaluates_expressions(spec, stored.spec if stored else None):
        spec = structs.replace(spec, has_expressions=True)
        if spec.dependencies and any(path[0] == "upstream" for path in run_values_read(spec)):
            reading = structs.replace(spec.dependencies, reads_outputs=True)
            spec = structs.replace(spec, dependencies=reading)
    if spec.dependencies and spec.runs_elsewhere:
        reader.add_problem(FIELD, "a job that runs elsewhere cannot wait for others", "remove it")
    if spec.pause_after_failures and spec.runs_elsewhere:
        reason = "a pause cannot stop a job that runs elsewhere"
        reader.add_problem("pause_after_failures", reason, "remove it")
    if (former := reader.text("renamed_from")) and not NAME.match(former):
        hint = "the job's former name, without its namespace"
        reader.add_problem("renamed_from", f"{shown(former)} is not a name", hint)
    for removed in _REMOVED_FIELDS:
        if reader.take(removed) is not None:
            hint = "remove it; the changelog says what replaces it"
            reader.add_problem(removed, "is no longer a field of a job", hint)
    enabled = reader.flag("enabled", stored.enabled if stored else True)
    is_command = target is not None and target.protocol == COMMAND
    misplaced = [key for key in _COMMAND_OPTIONS if is_command and key in document]
    for key in misplaced:
        hint = f"write command: {{run: ..., {key}: ...}}"
        reader.add_problem(key, "is an option of the command, not a field of the job", hint)
    reader.close(ignored=(*READ_ONLY, *_READ_ONLY_EXTRA, *misplaced))
    InvalidDocument.raise_if_any(problems)
    return spec, enabled


def _is_filled_alike(spec: JobSpec, stored: JobSpec) -> bool:
    """Return whether an edit leaves a job's template, its values and the request as they are."""
    has_same_tags = all(spec.tags.get(tag) == stored.tags.get(tag) for tag in TEMPLATE_TAGS)
    return has_same_tags and (spec.webhook, spec.target) == (stored.webhook, stored.target)


def _with_schedule_expression(
    document: Mapping[str, Any], stored: Job | None, problems: list[Problem]
) -> Mapping[str, Any]:
    """Return a document in which a schedule in words is replaced with its expression."""
    if not (isinstance(document, Mapping) and is_in_words(document.get("schedule"))):
        return document
    if document.get("dialect") not in (None, Dialect.DEBIAN):
        with suppress(InvalidDocument):  # anything else may be an expression of that dialect
            read_schedule(document["schedule"])
            problems.append(dialect_conflict(document["dialect"]))
            return {**document, "schedule": "@daily", "dialect": None}
        return document
    zone, current = str(document.get("timezone") or ""), stored.spec.schedule if stored else ""
    try:
        return {**document, **read_schedule(document["schedule"], zone, current=current).fields}
    except InvalidDocument as error:
        # The placeholder lets the other fields be checked, among them an unknown time zone.
        problems += [problem for problem in error.problems if problem.field == "schedule"]
        return {**document, "schedule": "@daily"}


def _as_follower(
    reader: Reader, spec: JobSpec, stored: Job | None, *, says_inherited: bool
) -> JobSpec:
    """Return a follower with the fire times that it has so far. The write looks up its upstream."""
    if not spec.depends_on:
        reason = "is missing, and the job has no dependencies whose fire times it could share"
        reader.add_problem("schedule", reason, 'such as "0 2 * * *", or add dependencies')
    if spec.region_config:
        reason = "is needed for a job with a region_config"
        reader.add_problem("schedule", reason, "write the schedule of its upstream job")
    # A user who reads a job and changes its `covers` need not remove `inherits_covers` too.
    is_changed = stored is not None and spec.covers is not stored.spec.covers
    inherits = not spec.covers or (says_inherited and not is_changed)
    spec = structs.replace(spec, inherits_covers=inherits)
    if stored is None or not stored.spec.follows_upstream:
        return spec
    covers = spec.covers or stored.spec.covers
    return structs.replace(with_timing_of(spec, stored.spec), covers=covers)


def _metrics_document(spec: JobSpec) -> dict[str, Any]:
    from engine.model.jobs.metrics import metrics_document  # few jobs have any

    return metrics_document(spec)


def _with_steps(
    spec: JobSpec, target: Target, defaults: Defaults, problems: list[Problem]
) -> JobSpec:
    """Return a workflow's spec with its steps' requests and all secrets that they refer to."""
    usual = replace(defaults, report_kinds=(), timezone="")
    try:
        steps = read_steps(
            spec, target, lambda step_document: parse_job(step_document, None, usual)[0]
        )
    except InvalidDocument as error:
        problems += [
            replace(problem, field=f"dispatch.workflow.{problem.field}")
            for problem in error.problems
        ]
        return spec
    secrets = {name for step in steps.values() for name in step.secrets}
    return structs.replace(spec, steps=steps, secrets=tuple(sorted(secrets)))


def _secrets(
    webhook: Webhook, target: Target | None, namespace: str, stored: Job | None
) -> tuple[str, ...]:
    """Return the secrets that a job's target refers to.

    Text that was not treated as a secret reference when the job was stored remains literal.
    """
    if target is not None:
        return tuple(sorted(secrets_in_options(target.options, namespace)))
    named = secrets_in_webhook(webhook, namespace)
    if stored is not None:
        literal = secrets_in_webhook(stored.spec.webhook, stored.namespace).difference(
            stored.spec.secrets
        )
        # A name with `!` was meant as a reference, but an older job may have it as text.
        named -= {name for name in literal if not is_level_4_name(name)}
    return tuple(sorted(named))


def _mail_output(reader: Reader) -> str | bool:
    value = reader.take("mail_output") or False
    if not isinstance(value, str) or value.lower() in ("true", "false", "yes", "no", "on", "off"):
        return bool(value) and reader.flag("mail_output", False)
    if not RECIPIENTS.fullmatch(value):
        hint = "true, or email addresses separated by commas"
        reader.add_problem("mail_output", f"{shown(value)} is not a list of recipients", hint)
    return value


def _sensitivity(reader: Reader) -> Sensitivity:
    if reader.take("anomaly_sensitivity") is False:  # what YAML makes of an unquoted `off`
        return Sensitivity.OFF
    return reader.choice("anomaly_sensitivity", Sensitivity, Sensitivity.NORMAL)


def _semaphores(reader: Reader, namespace: str) -> tuple[str, ...]:
    """Return a job's semaphores as `namespace/name`, sorted so all jobs use the same order."""
    hint = "a list of names, such as [db-load]"
    return tuple(
        sorted(reader.names("semaphores", namespace, most=limits.SEMAPHORES.maximum, hint=hint))
    )


def parse_timing(document: Mapping[str, Any], key: str = "") -> JobSpec:
    """Validate only the timing fields of a job, and return an otherwise blank spec.

    Args:
        document: the job's timing fields, from `schedule` to `window_start`.
        key: the job's id, if it has one.

    Raises:
        InvalidDocument: the timing is invalid, with one problem for each error.
    """
    problems: list[Problem] = []
    reader = Reader(document, "", problems)
    spec = _timing_spec(reader, key)
    reader.close()
    InvalidDocument.raise_if_any(problems)
    return spec


def document_timing(document: Mapping[str, Any]) -> JobSpec:
    """Parse the timing fields of a recorded job document into an otherwise blank spec.

    Raises:
        InvalidDocument: a timing field is invalid.
    """
    problems: list[Problem] = []
    spec = _timing_spec(Reader(document, "", problems), "")
    InvalidDocument.raise_if_any(problems)
    return spec


def _timing(reader: Reader, zone: str = "UTC") -> Timing:
    return Timing(
        text=reader.text("schedule"),
        timezone=reader.text("timezone") or zone,
        dialect=reader.choice("dialect", Dialect, Dialect.DEBIAN),
        dst=reader.choice("dst", DstPolicy, DstPolicy.DEBIAN),
        starts_us=reader.moment("starts_at"),
        ends_us=reader.moment("ends_at"),
        seed=reader.text("schedule_seed"),
    )


def _timing_spec(
    reader: Reader, key: str, zone: str = "UTC", *, is_follower: bool = False
) -> JobSpec:
    timing, calendar = _timing(reader, zone), _calendar(reader)
    if is_follower and not timing.text:
        timing = timing._replace(text=MANUALLY)
    if calendar and is_reboot(timing.text):
        reader.add_problem("calendar", "cannot be combined with @reboot", "remove the calendar")
    on_closed = reader.choice("on_closed", ClosedRule, ClosedRule.SKIP)
    schedule = _parse_schedule(timing, key, reader)
    spec = JobSpec(
        name="-",
        schedule=timing.text,
        timezone=timing.timezone,
        dialect=timing.dialect,
        dst=timing.dst,
        starts_us=timing.starts_us,
        ends_us=timing.ends_us,
        schedule_seed=timing.seed,
        calendar=calendar,
        on_closed=on_closed,
        window_us=_window(reader, schedule),
        window_start=reader.choice("window_start", WindowStart, WindowStart.DRAWN),
    )
    return with_covers(reader, spec, key, has_times=schedule is not None and not is_follower)


def _parse_schedule(timing: Timing, key: str, reader: Reader) -> Schedule | None:
    if timing.text:
        try:
            return schedule_of(timing, key)
        except InvalidDocument as error:
            reader.problems.extend(error.problems)
    elif not any(problem.field == "schedule" for problem in reader.problems):
        reader.add_problem("schedule", "is missing", 'e.g. "*/5 * * * *", "@daily" or "@every 90s"')
    return None


def _calendar(reader: Reader) -> str:
    name = reader.text("calendar")
    if name and not CALENDAR_NAME.fullmatch(name):
        reader.add_problem(
            "calendar", f"{shown(name)} is not a valid calendar name", "such as de-berlin"
        )
        return ""
    return name


def _catch_up(reader: Reader) -> int | None:
    """Read the maximum age of a missed fire time that is still run; None means no limit."""
    if reader.take("catch_up_window") in (None, ""):
        return None
    return reader.duration("catch_up_window", 0, low=1_000_000, high=limits.CATCH_UP_WINDOW.maximum)


def _window(reader: Reader, schedule: Schedule | None) -> int:
    """Read a job's start window: how long after its fire time it may start.

    It must be shorter than the time between fire times.
    """
    window = reader.duration("window", 0, low=0, high=limits.START_WINDOW.maximum)
    interval = shortest_interval(schedule) if window and schedule else None
    if interval is not None and window >= interval:
        reason = f"{format_duration(window)} reaches the next fire time"
        shorter = (
            f"shorter than {format_duration(interval)}, the shortest time between two fire times"
        )
        reader.add_problem("window", reason, shorter)
    return window


def _retry_policy(parent: Reader, default: RetryPolicy) -> RetryPolicy:
    value = parent.take("retry_policy")
    if value is None:
        return default
    reader = Reader(value, "retry_policy", parent.problems)
    initial = reader.duration(
        "initial_interval", default.initial_interval_us, low=1000, high=limits.CALL_TIMEOUT.maximum
    )
    policy = RetryPolicy(
        max_attempts=reader.number(
            "max_attempts", default.max_attempts, 1, limits.ATTEMPTS.maximum, int
        ),
        initial_interval_us=initial,
        max_interval_us=reader.duration(
            "max_interval",
            max(initial, default.max_interval_us),
            low=1000,
            high=limits.CALL_TIMEOUT.maximum,
        ),
        multiplier=reader.number("multiplier", default.multiplier, 1.0, MULTIPLIER_MAX, float),
    )
    if policy.max_interval_us < policy.initial_interval_us:
        reader.add_problem(
            "max_interval", "is shorter than initial_interval", "make it at least as long"
        )
    reader.close()
    return policy


# ---- writing ------------------------------------------------------------------------------------


def _target_with_expressions(spec: JobSpec) -> Document:
    """Return a job's target. A credential that is only an expression is not redacted."""
    from engine.model.credentials.literal_secrets import secret_fields  # few jobs need it

    document = target_document(spec)
    if webhook := document.get("webhook"):
        for name in {"url", "headers"}.difference(secret_fields(spec)):
            written = getattr(spec.webhook, name)
            # Any other expression could contain a literal secret.
            if all(
                is_path(found) for _, text in texts_in(written) for found in expressions_in(text)
            ):
                webhook[name] = copy(written)
    return document


def job_document(
    job: Job, *, next_us: Instant | None = None, last_us: Instant | None = None
) -> Document:
    """Return a job for the API: durations as text, times in RFC 3339, secrets as `"***"`."""
    spec = job.spec
    return {
        "id": job.id,
        "name": spec.name,
        "namespace": spec.namespace,
        "description": spec.description,
        "schedule": spec.schedule,
        "timezone": spec.timezone,
        "dialect": str(spec.dialect),
        "dst": str(spec.dst),
        "starts_at": rfc3339(spec.starts_us),
        "ends_at": rfc3339(spec.ends_us),
        "calendar": spec.calendar,
        "on_closed": str(spec.on_closed),
        **({"covers": str(spec.covers)} if spec.covers else {}),
        **({"follows_upstream": True} if spec.follows_upstream else {}),
        **({"inherits_covers": True} if spec.inherits_covers and spec.covers else {}),
        **({"latest_only": True} if spec.latest_only else {}),
        **({"code": code_document(spec.code)} if spec.code else {}),
        **({"fresh": True} if spec.fresh else {}),
        **(_target_with_expressions(spec) if spec.has_expressions else target_document(spec)),
        "retry_policy": retry_policy_document(spec.retry_policy),
        "timeout": format_duration(spec.timeout_us),
        "concurrency": str(spec.concurrency),
        "guarantee": str(spec.guarantee),
        "missed_run_policy": str(spec.missed_run_policy),
        "catch_up_window": None if spec.catch_up_us is None else format_duration(spec.catch_up_us),
        "tags": dict(spec.tags),
        "semaphores": [name.removeprefix(f"{spec.namespace}/") for name in spec.semaphores],
        "on_full": str(spec.on_full),
        "after_last_run": str(spec.after_last_run),
        **(
            {}
            if spec.anomaly_sensitivity is Sensitivity.NORMAL
            else {"anomaly_sensitivity": str(spec.anomaly_sensitivity)}
        ),
        **({"inputs": [*map(input_document, spec.inputs)]} if spec.inputs else {}),
        **({"schedule_inputs": spec.schedule_inputs} if spec.schedule_inputs else {}),
        **({"pause_after_failures": limit} if (limit := spec.pause_after_failures) else {}),
        **({"success_condition": spec.success_condition} if spec.success_condition else {}),
        **({"metrics": _metrics_document(spec)} if spec.metrics or spec.goals else {}),
        **({"as_cron": spec.as_cron} if spec.as_cron or spec.protocol == COMMAND else {}),
        **({"mail_output": spec.mail_output} if spec.mail_output else {}),
        **({"schedule_seed": spec.schedule_seed} if spec.schedule_seed else {}),
        **({"separate_streams": True} if spec.separate_streams else {}),
        **({"keep_log": True} if spec.keep_log else {}),
        "dependencies": dependencies_document(spec.dependencies, spec.namespace),
        "region_config": region_config_document(spec.region_config),
        "window": format_duration(spec.window_us),
        "window_start": str(spec.window_start),
        "enabled": job.enabled,
        "version": job.version,
        "created_at": rfc3339(job.created_at),
        "updated_at": rfc3339(job.updated_at),
        "updated_by": job.updated_by,
        "next_run": rfc3339(next_us),
        "last_run": rfc3339(last_us),
    }


def timeout_us_max(target: Target | None) -> int:
    """Return the longest timeout that a job with this target may have."""
    is_long = target is not None and target.protocol in (WORKFLOW, *COMMAND_PROTOCOLS)
    return limits.LONG_WAIT.maximum if is_long else limits.CALL_TIMEOUT.maximum
