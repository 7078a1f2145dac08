"""Converts a job's document to its stored form, for REST, YAML, the CLI and the console.

`fields.JobDocument` checks each field alone. This module checks them together, and reports all
problems at once, each with the field's path, the reason and a hint.
"""

from __future__ import annotations

from collections.abc import Mapping
from contextlib import suppress
from dataclasses import replace
from functools import cache
from typing import Any, Final

from msgspec import structs

from engine.core import limits
from engine.core.durations import format_duration
from engine.core.errors import InvalidDocument, Problem
from engine.model.credentials.references import (
    has_escapes,
    is_level_4_name,
    secrets_in_options,
    secrets_in_webhook,
)
from engine.model.jobs import part_fields
from engine.model.jobs.code import PACK_HINT, Code
from engine.model.jobs.coverage import check_one_run_each
from engine.model.jobs.defaults import BUILT_IN, Defaults, defaults_for
from engine.model.jobs.dependencies import (
    DEPENDENCY_ALIASES,
    FIELD,
    Condition,
    Dependencies,
)
from engine.model.jobs.fields import BLANK_SPEC, NAME_HINT, READ_ONLY, JobDocument
from engine.model.jobs.following import COPIED_FIELDS, lacks_own_schedule, with_timing_of
from engine.model.jobs.image_form import ENGINES
from engine.model.jobs.job import (
    COMMAND,
    COMMAND_PROTOCOLS,
    HEARTBEAT,
    TEMPLATE_TAGS,
    WORKFLOW,
    Document,
    Guarantee,
    Job,
    JobSpec,
    RetryPolicy,
    Target,
    Webhook,
    unsaved_job,
)
from engine.model.jobs.job_document import job_document
from engine.model.jobs.region_config import RegionConfig, Routing
from engine.model.jobs.short_form import expanded, refers_to_template
from engine.model.jobs.target_document import read_target
from engine.model.jobs.upgrade_fields import with_upgrade_values
from engine.model.runs.inputs import evaluates_expressions, run_values_read
from engine.model.validation.document_model import Problems
from engine.model.validation.field_types import check_pairs_size
from engine.model.validation.names import qualified
from engine.model.validation.texts import texts_in, webhook_texts
from engine.model.workflows.workflow_document import read_steps
from engine.timing.dialects import Dialect
from engine.timing.interval import shortest_interval
from engine.timing.parse import MANUALLY, is_reboot, schedule_of
from engine.timing.schedule_words import dialect_conflict, is_in_words, read_schedule

_TIMEOUT_US_MIN: Final = 1000
_REMOVED_FIELDS: Final = ("compatibility", "defaulted", "repeatable")
_COMMAND_OPTIONS: Final = ("user", "env", "directory", "shell", "mode", "labels")
_WEBHOOK_OPTIONS: Final = ("method", "headers", "body", "auth")
_MISPLACED: Final = frozenset(
    {"paused", "retries", *_REMOVED_FIELDS, *_COMMAND_OPTIONS, *_WEBHOOK_OPTIONS}
)
_TIMING_FIELDS: Final = (*COPIED_FIELDS, "covers", "window", "window_start")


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
    problems = Problems()
    document = _with_schedule_expression(document, stored, problems)
    job = problems.read(JobDocument, _without_misplaced(expanded(document), problems))
    is_follower = lacks_own_schedule(document)
    spec = _converted(job, problems, stored, defaults, is_follower=is_follower)
    _check_timing(spec, stored.id if stored else "", problems, is_follower=is_follower)
    if spec.follows_upstream:
        spec = _as_follower(spec, stored, problems, says_inherited=job.inherits_covers)
    if stored:
        spec = _as_edit(spec, job, stored.spec)
    if spec.is_workflow and spec.target is not None:
        spec = _with_steps(spec, spec.target, defaults, problems)
    _check_target_fits(spec, problems)
    spec = _with_expressions(spec, job, stored.spec if stored else None, problems)
    problems.raise_if_any()
    if stored and "enabled" not in job.model_fields_set:
        return spec, stored.enabled
    return spec, job.enabled


def _without_misplaced(document: Mapping[str, Any], problems: Problems) -> Mapping[str, Any]:
    """Report the unknown fields for which there is a better hint than a similar name."""
    if not isinstance(document, Mapping) or _MISPLACED.isdisjoint(document):
        return document
    fields, dispatch = dict(document), document.get("dispatch")
    for name in _REMOVED_FIELDS:
        if fields.pop(name, None) is not None:
            hint = "remove it; the changelog says what replaces it"
            problems.add(name, "is no longer a field of a job", hint)
    if fields.get("paused") is True:  # a response has the pause itself there
        problems.add("paused", "cannot be set", "write enabled: false, or use chronosctl job pause")
    if fields.pop("retries", None) is not None:
        problems.add("retries", "is not a known field", "did you mean retry_policy?")
    for name in _WEBHOOK_OPTIONS:
        if "webhook" in fields and fields.pop(name, None) is not None:
            hint = f"set webhook.{name}, as in webhook: {{url: ..., {name}: ...}}"
            problems.add(name, "is an option of the request, not a field of the job", hint)
    is_command = isinstance(dispatch, Mapping) and dispatch.get("type") == COMMAND
    for name in _COMMAND_OPTIONS:
        if is_command and fields.pop(name, None) is not None:
            hint = f"write command: {{run: ..., {name}: ...}}"
            problems.add(name, "is an option of the command, not a field of the job", hint)
    return fields


def _converted(
    job: JobDocument,
    problems: Problems,
    stored: Job | None,
    defaults: Defaults,
    *,
    is_follower: bool,
) -> JobSpec:
    """Return a job's fields in their stored form, with the defaults that depend on the job."""
    given, before = job.model_fields_set, stored.spec if stored else None
    name = before.name if before and "name" not in given else job.name
    namespace = before.namespace if before and "namespace" not in given else job.namespace
    if not name:
        problems.add("name", "is missing", NAME_HINT)
    if job.values is not None:
        problems.add("values", "applies only to the field template", "remove it")
    if job.tags:
        with problems.collected("tags"):
            check_pairs_size(job.tags, before.tags if before else None)
    webhook, report, target = read_target(job, problems, stored, defaults.report_kinds, namespace)
    protocol, options = (target.protocol, target.options) if target else ("http", {})
    usual = defaults_for(protocol, options, defaults, has_periods=bool(job.covers) or is_follower)
    omitted = {field: value for field, value in usual._asdict().items() if field not in given}
    omitted["retry_policy"] = _retry_policy(job.retry_policy, usual.retry_policy, problems)
    if "timeout_us" in given:
        _check_timeout(job.timeout_us, target, problems)
    return job.to_stored(
        JobSpec,
        **omitted,
        name=name or "-",
        namespace=namespace,
        schedule=job.schedule or (MANUALLY if is_follower else ""),
        timezone=job.timezone or (before.timezone if before else defaults.timezone or "UTC"),
        follows_upstream=job.follows_upstream or is_follower,
        inherits_covers=False,
        webhook=webhook,
        report=report,
        target=target,
        secrets=_secrets(webhook, target, namespace, stored),
        has_escapes=has_escapes(texts_in(target.options) if target else webhook_texts(webhook)),
        code=job.code and read_code(job.code, problems),
        # All jobs take their permits in the same order.
        semaphores=tuple(sorted(qualified(job.semaphores, namespace))),
        dependencies=_dependencies(job, f"{namespace}/{name}", problems),
        region_config=job.region_config and _region_config(job.region_config, problems),
        inputs=(),
        schedule_inputs={},
        metrics=(),
    )


def _as_edit(spec: JobSpec, job: JobDocument, stored: JobSpec) -> JobSpec:
    """Return a spec with what it keeps from the one that it replaces."""
    spec = structs.replace(spec, schedule_seed=stored.schedule_seed, sealed=stored.sealed)
    if spec.code and stored.code and spec.code.digest == stored.code.digest:
        spec = structs.replace(spec, code=stored.code)  # a new commit with the same files
    if stored.template_secrets is not None and _is_filled_alike(spec, stored):
        spec = structs.replace(spec, template_secrets=stored.template_secrets)
    return with_upgrade_values(spec, job.model_fields_set, stored)


def _check_target_fits(spec: JobSpec, problems: Problems) -> None:
    """Report the fields that a job's kind of target cannot have."""
    if spec.guarantee is Guarantee.EFFECT_ONCE:
        webhook = spec.webhook
        if (webhook.url or webhook.connection) and not webhook.status_url:
            reason = "needs a webhook.status_url to check the result"
            problems.add("guarantee", reason, "webhook: {status_url: /runs/{execution_id}}")
        if spec.target and spec.protocol != HEARTBEAT:
            reason = "effect_once works only with a webhook target"
            problems.add("guarantee", reason, "at_least_once, at_most_once")
    if spec.code and not problems.found and not any(part.has_workspace for part in spec.parts):
        reason = "only a command on a node, on a worker or in an image can use it"
        has_image = any(part.protocol in ENGINES for part in spec.parts)
        problems.add("code", reason, "write the command as run" if has_image else "remove it")
    if spec.dependencies and spec.runs_elsewhere:
        problems.add(FIELD, "a job that runs elsewhere cannot wait for others", "remove it")
    if spec.pause_after_failures and spec.runs_elsewhere:
        reason = "a pause cannot stop a job that runs elsewhere"
        problems.add("pause_after_failures", reason, "remove it")


def _with_expressions(
    spec: JobSpec, job: JobDocument, stored: JobSpec | None, problems: Problems
) -> JobSpec:
    """Return a spec with its inputs and metrics, and with what its expressions need."""
    if not job.model_fields_set.isdisjoint(("inputs", "schedule_inputs")):
        from engine.model.jobs.inputs_document import with_declared_inputs  # few jobs have any

        spec = with_declared_inputs(spec, job, problems)
    if job.metrics:
        from engine.model.jobs.metrics import with_metrics  # few jobs have any

        spec = with_metrics(spec, job.metrics, problems)
    if spec.success_condition:
        from engine.model.jobs.success_condition import check_condition  # few jobs have one

        check_condition(spec, problems)
    if evaluates_expressions(spec, stored):
        spec = structs.replace(spec, has_expressions=True)
        if spec.dependencies and any(path[0] == "upstream" for path in run_values_read(spec)):
            reading = structs.replace(spec.dependencies, reads_outputs=True)
            spec = structs.replace(spec, dependencies=reading)
    return spec


def _is_filled_alike(spec: JobSpec, stored: JobSpec) -> bool:
    """Return whether an edit leaves a job's template, its values and the request as they are."""
    has_same_tags = all(spec.tags.get(tag) == stored.tags.get(tag) for tag in TEMPLATE_TAGS)
    return has_same_tags and (spec.webhook, spec.target) == (stored.webhook, stored.target)


def _with_schedule_expression(
    document: Mapping[str, Any], stored: Job | None, problems: Problems
) -> Mapping[str, Any]:
    """Return a document in which a schedule in words is replaced with its expression."""
    if not (isinstance(document, Mapping) and is_in_words(document.get("schedule"))):
        return document
    if document.get("dialect") not in (None, Dialect.DEBIAN):
        with suppress(InvalidDocument):  # anything else may be an expression of that dialect
            read_schedule(document["schedule"])
            problems.found.append(dialect_conflict(document["dialect"]))
            return {**document, "schedule": "@daily", "dialect": None}
        return document
    zone, current = str(document.get("timezone") or ""), stored.spec.schedule if stored else ""
    try:
        return {**document, **read_schedule(document["schedule"], zone, current=current).fields}
    except InvalidDocument as error:
        # The placeholder lets the other fields be checked, among them an unknown time zone.
        problems.found += [problem for problem in error.problems if problem.field == "schedule"]
        return {**document, "schedule": "@daily"}


def _as_follower(
    spec: JobSpec, stored: Job | None, problems: Problems, *, says_inherited: bool
) -> JobSpec:
    """Return a follower with the fire times that it has so far. The write looks up its upstream."""
    if not (spec.depends_on or any(map(problems.is_invalid, (FIELD, *DEPENDENCY_ALIASES)))):
        reason = "is missing, and the job has no dependencies whose fire times it could share"
        problems.add("schedule", reason, 'such as "0 2 * * *", or add dependencies')
    if spec.region_config:
        reason = "is needed for a job with a region_config"
        problems.add("schedule", reason, "write the schedule of its upstream job")
    # A user who reads a job and changes its `covers` need not remove `inherits_covers` too.
    is_changed = stored is not None and spec.covers is not stored.spec.covers
    inherits = not spec.covers or (says_inherited and not is_changed)
    spec = structs.replace(spec, inherits_covers=inherits)
    if stored is None or not stored.spec.follows_upstream:
        return spec
    covers = spec.covers or stored.spec.covers
    return structs.replace(with_timing_of(spec, stored.spec), covers=covers)


def _with_steps(spec: JobSpec, target: Target, defaults: Defaults, problems: Problems) -> JobSpec:
    """Return a workflow's spec with its steps' requests and all secrets that they refer to."""
    usual = replace(defaults, report_kinds=(), timezone="")
    try:
        steps = read_steps(
            spec, target, lambda step_document: parse_job(step_document, None, usual)[0]
        )
    except InvalidDocument as error:
        problems.found += [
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


def _check_timeout(timeout_us: int, target: Target | None, problems: Problems) -> None:
    most_us = timeout_us_max(target)
    if not _TIMEOUT_US_MIN <= timeout_us <= most_us:
        hint = f"from {format_duration(_TIMEOUT_US_MIN)} to {format_duration(most_us)}"
        problems.add("timeout", f"{format_duration(timeout_us)} is out of range", hint)


def _retry_policy(
    written: part_fields.RetryPolicy | None, default: RetryPolicy, problems: Problems
) -> RetryPolicy:
    if written is None:
        return default
    given = {name: getattr(written, name) for name in written.model_fields_set}
    policy = structs.replace(default, **given)
    if policy.max_interval_us >= policy.initial_interval_us:
        return policy
    if "max_interval_us" in given:
        reason = "is shorter than initial_interval"
        problems.add("retry_policy.max_interval", reason, "make it at least as long")
    return structs.replace(policy, max_interval_us=policy.initial_interval_us)


def read_code(written: part_fields.CodeReference, problems: Problems) -> Code:
    if not written.digest:
        problems.add("code.digest", "is missing", PACK_HINT)
    return written.to_stored(Code)


def _dependencies(job: JobDocument, own_name: str, problems: Problems) -> Dependencies | None:
    forms = job.dependencies, job.depends_on, job.depends_on_as_one_word
    given = [each for each in zip((FIELD, *DEPENDENCY_ALIASES), forms, strict=True) if each[1]]
    if not given:
        return None
    field, written = given[0]
    assert written is not None
    for other, _ in given[1:]:
        problems.add(other, f"cannot be combined with {field}", "use only one of them")
    namespace, _, name = own_name.partition("/")
    waits = written.to_stored(Dependencies, depends_on=qualified(written.depends_on, namespace))
    if own_name in waits.depends_on:
        problems.add(field, f"{name} would wait for itself", "name other jobs")
    has_condition = waits.wait_for_previous and waits.condition is not Condition.ALL_SUCCESS
    if (waits.wait_for_repair or waits.every_fire_time or has_condition) and not waits.depends_on:
        problems.add(f"{field}.depends_on", "is missing", part_fields.DEPENDENCIES_HINT)
    return waits if waits.depends_on or waits.options else None


def _region_config(written: part_fields.RegionConfig, problems: Problems) -> RegionConfig | None:
    config = written.to_stored(RegionConfig)
    is_half_a_place = (config.latitude is None) != (config.longitude is None)
    if is_half_a_place and not problems.is_invalid("region_config.longitude"):
        reason = "must be set together with longitude"
        problems.add("region_config.latitude", reason, "set both or neither")
    if config.routing is Routing.FIXED and not config.regions:
        hint = "with fixed routing, the job runs in the first region listed"
        problems.add("region_config.regions", "must not be empty", hint)
    return config if config != RegionConfig() else None


def parse_timing(document: Mapping[str, Any], key: str = "") -> JobSpec:
    """Validate only the timing fields of a job's document, and return an otherwise blank spec.

    Args:
        document: a whole document, or only some of its fields.
        key: the job's id, if it has one.

    Raises:
        InvalidDocument: the timing is invalid, with one problem for each error.
    """
    problems = Problems()
    timing = {name: document[name] for name in _TIMING_FIELDS if name in document}
    job = problems.read(JobDocument, timing)
    given = {name: getattr(job, name) for name in job.model_fields_set}
    spec = structs.replace(
        BLANK_SPEC, **given | {"schedule": job.schedule, "timezone": job.timezone or "UTC"}
    )
    _check_timing(spec, key, problems)
    problems.raise_if_any()
    return spec


def _check_timing(
    spec: JobSpec, key: str, problems: Problems, *, is_follower: bool = False
) -> None:
    if not spec.schedule:
        problems.add("schedule", "is missing", 'e.g. "*/5 * * * *", "@daily" or "@every 90s"')
        return
    if spec.calendar and is_reboot(spec.schedule):
        problems.add("calendar", "cannot be combined with @reboot", "remove the calendar")
    try:
        schedule = schedule_of(spec.timing, key)
    except InvalidDocument as error:
        problems.found += error.problems
        return
    interval_us = shortest_interval(schedule) if spec.window_us else None
    if interval_us is not None and spec.window_us >= interval_us:
        reason = f"{format_duration(spec.window_us)} reaches the next fire time"
        shortest = format_duration(interval_us)
        hint = f"shorter than {shortest}, the shortest time between two fire times"
        problems.add("window", reason, hint)
    if spec.covers and not is_follower:
        check_one_run_each(spec, spec.covers, key, problems)


@cache
def default_document() -> Document:
    """Return the editable fields of a job that sends a request and sets nothing else. Copy it."""
    spec, enabled = parse_job({"name": "any", "schedule": "@daily", "url": "http://any"})
    document = job_document(unsaved_job(spec, enabled=enabled))
    return {name: value for name, value in document.items() if name not in READ_ONLY}


def timeout_us_max(target: Target | None) -> int:
    """Return the longest timeout that a job with this target may have."""
    is_long = target is not None and target.protocol in (WORKFLOW, *COMMAND_PROTOCOLS)
    return limits.LONG_WAIT.maximum if is_long else limits.CALL_TIMEOUT.maximum
