"""The model of a job's document. Validation, the API's schema and the reference come from it.

A field is stored in the attribute of `JobSpec` that has its name, and its alias is what users
write. The order is that of responses and of audit records, so add a new field at the end.
"""

from __future__ import annotations

import re
from collections.abc import Callable
from typing import Annotated, Any, Final, NamedTuple

from pydantic import AfterValidator, BeforeValidator, Field
from pydantic.json_schema import SkipJsonSchema

from engine.core import limits
from engine.core.clock import SECOND_US
from engine.model.calendar import NAME as CALENDAR_NAME
from engine.model.jobs.job import (
    AfterLastRun,
    Concurrency,
    Guarantee,
    JobSpec,
    MissedRunPolicy,
    Sensitivity,
    WhenFull,
    WindowStart,
)
from engine.model.jobs.part_fields import (
    CodeReference,
    DeclaredInputs,
    DependenciesField,
    Metrics,
    RegionConfig,
    RetryPolicy,
)
from engine.model.jobs.target_fields import Dispatch, Webhook
from engine.model.validation.document_model import NO_DEFAULT, DocumentModel
from engine.model.validation.field_types import (
    BLANK_IS_DEFAULT,
    BOOLEAN_WORDS,
    EMPTY_IS_DEFAULT,
    AsText,
    Choice,
    Flag,
    IfGiven,
    Moment,
    Pairs,
    Text,
    duration,
    invalid_value,
    matching,
    read_flag,
    read_names,
    whole_number,
)
from engine.model.validation.hints import shown
from engine.model.validation.names import NAME
from engine.timing.closures import ClosedRule
from engine.timing.cron import DstPolicy
from engine.timing.dialects import Dialect
from engine.timing.periods import Covers

FAILURES_MAX: Final = 100_000
RECIPIENTS: Final = re.compile(r"[\w.+%=/'@ ,-]{1,1000}", re.ASCII)
NAME_HINT: Final = "1 to 128 letters, digits, '.', '_' or '-', e.g. nightly-backup"
READ_ONLY: Final = (
    *("id", "version", "created_at", "updated_at", "updated_by", "next_run", "last_run"),
)
"""The fields that Chronos adds to every job's document."""
_STATUS_FIELDS: Final = (
    *("last_status", "health", "generation", "paused", "ping", "waited_for_by", "canary"),
    *("suspended_reason", "needs_review", "authored_by", "approved_by"),
)
_ALWAYS: Final = object()
"""Annotates a field that responses have even if it has its default."""


def _read_recipients(value: Any) -> str | bool:
    if not value:
        return False
    if not isinstance(value, str) or value.lower() in BOOLEAN_WORDS:
        return read_flag(value)
    if not RECIPIENTS.fullmatch(value):
        hint = "true, or email addresses separated by commas"
        raise invalid_value(f"{shown(value)} is not a list of recipients", hint)
    return value


def _read_semaphores(value: Any) -> tuple[str, ...]:
    return read_names(value, limits.SEMAPHORES.maximum, "a list of names, such as [db-load]")


def _off_for_false(value: Any) -> Any:
    return Sensitivity.OFF if value is False else value  # what YAML makes of an unquoted `off`


_Name = Annotated[str, matching(NAME, "a name", NAME_HINT)]
_Namespace = Annotated[str, matching(NAME, "a name", "letters, digits, . _ -"), BLANK_IS_DEFAULT]
_FormerName = Annotated[
    str, matching(NAME, "a name", "the job's former name, without its namespace")
]
_Calendar = Annotated[str, matching(CALENDAR_NAME, "a valid calendar name", "such as de-berlin")]
_CatchUpWindow = Annotated[int | None, duration(SECOND_US, limits.CATCH_UP_WINDOW.maximum)]
_StartWindow = Annotated[int, duration(0, limits.START_WINDOW.maximum)]
_Short = Annotated[str, NO_DEFAULT]
_ShortWithOptions = Annotated[str | dict[str, Any], NO_DEFAULT]
"""The types of the fields that `short_form` renames before the document is validated."""


class JobDocument(DocumentModel):
    """The user-editable fields of a job. Set a `template`, or one of the kinds of target."""

    REQUIRED = ("name",)
    READ_ONLY = frozenset({*READ_ONLY, *_STATUS_FIELDS})

    name: Annotated[_Name, _ALWAYS] = ""
    """The job's name, unique within its namespace."""
    namespace: Annotated[_Namespace, _ALWAYS] = "default"
    """The namespace that the job belongs to."""
    renamed_from: Annotated[_FormerName, NO_DEFAULT] = ""
    """The job's former name. Applying the document renames that job, if it still exists."""
    description: Annotated[Text, _ALWAYS] = ""
    """A free-text description."""
    schedule: Annotated[Text, _ALWAYS, NO_DEFAULT] = ""
    """A cron expression with 5 or 6 fields, a shortcut such as @daily, @every 90s, @at <time>, or
    @manually. Separate multiple cron expressions with semicolons. A job with `dependencies` can
    omit it, and then has the fire times of its upstream.
    """
    timezone: Annotated[Text, _ALWAYS, NO_DEFAULT] = ""
    """The IANA time zone in which the schedule is evaluated. By default, a new job gets the
    cluster's, and a stored one keeps its own.
    """
    dialect: Annotated[Choice[Dialect], _ALWAYS] = Dialect.DEBIAN
    """The cron dialect in which the schedule is written."""
    dst: Annotated[Choice[DstPolicy], _ALWAYS] = DstPolicy.DEBIAN
    """How to handle fire times affected by a daylight saving time change."""
    starts_us: Annotated[Moment, _ALWAYS] = Field(None, alias="starts_at")
    """The job does not fire before this time (RFC 3339)."""
    ends_us: Annotated[Moment, _ALWAYS] = Field(None, alias="ends_at")
    """The job does not fire at or after this time (RFC 3339)."""
    calendar: Annotated[_Calendar, _ALWAYS] = ""
    """Name of the business calendar that the job follows."""
    on_closed: Annotated[Choice[ClosedRule], _ALWAYS] = ClosedRule.SKIP
    """What happens to a fire time at which the job's calendar is closed: it is skipped, or moved to
    the next or previous open time.
    """
    covers: Choice[Covers | None] = None
    """The period that a run works on, in the job's time zone. Each period gets one scheduled run.
    `missed_run_policy` then defaults to execute_all, and `concurrency` to queue.
    """
    follows_upstream: Flag = False
    """Set on a job without a schedule of its own. `schedule` then shows that of its upstream."""
    inherits_covers: Flag = False
    """Set on a job without a schedule if `covers` only shows that of its upstream."""
    latest_only: Flag = False
    """Whether a repair runs only the job's latest fire time, and marks earlier ones as done."""
    code: IfGiven[CodeReference] = None
    """The files and packages with which the job's commands run. In a file, write the path of their
    folder, relative to that file: `chronosctl apply` packs it and sends its hash.
    """
    fresh: Flag = False
    """Whether each attempt starts with nothing but the code. By default, what a successful run
    leaves in its working folder is there for the next step and the next run.
    """
    command: _ShortWithOptions = ""
    """Short for `dispatch.command`, or its `run`."""
    host: _Short = ""
    """With `command`, the label `host` of the worker that runs it."""
    image: _Short = ""
    """With `command`, the container image in which it runs, with its code and files."""
    container: _ShortWithOptions = ""
    """With `image`, the connection to a Docker or Podman engine, or `dispatch.container`."""
    kubernetes: _ShortWithOptions = ""
    """With `image`, the connection to a Kubernetes cluster, or `dispatch.kubernetes`."""
    url: _Short = ""
    """Short for `webhook.url`."""
    webhook: Webhook | None = None
    """The HTTP request to send."""
    dispatch: Dispatch | None = None
    """The protocol and options of the target, as an alternative to `webhook`."""
    template: _Short = ""
    """A template, as category/name, that defines the job. The document must also have the
    template's `version`, and its other fields override the template's. Responses have tags instead.
    """
    values: IfGiven[dict[str, Any]] = None
    """The values of the template's variables. `***` keeps a stored secret."""
    retry_policy: IfGiven[RetryPolicy] = None
    """How failed attempts are retried."""
    timeout_us: Annotated[int, duration(), _ALWAYS, NO_DEFAULT] = Field(0, alias="timeout")
    """The time limit of each attempt. By default, it is 5m for a request, and 24h for a program or
    workflow.
    """
    concurrency: Annotated[Choice[Concurrency], _ALWAYS] = Concurrency.FORBID
    """What happens to a new run while an earlier one is unfinished. allow: it starts. forbid: it is
    skipped. replace: it cancels the earlier run. queue: it waits.
    """
    guarantee: Annotated[Choice[Guarantee], _ALWAYS] = Guarantee.AT_LEAST_ONCE
    """What happens if it is unknown whether an attempt took effect. at_least_once: it is repeated.
    at_most_once: the run ends as unknown. effect_once: it is repeated only if `webhook.status_url`
    reports that the target has not seen it.
    """
    missed_run_policy: Annotated[Choice[MissedRunPolicy], _ALWAYS] = MissedRunPolicy.EXECUTE_ONE
    """Whether to run none, the latest or all of the missed fire times."""
    catch_up_us: Annotated[_CatchUpWindow, _ALWAYS] = Field(None, alias="catch_up_window")
    """Missed fire times older than this duration are not caught up. Unlimited by default."""
    tags: Pairs = Field(default_factory=dict)
    """Key-value pairs by which jobs are selected and grouped."""
    semaphores: Annotated[tuple[str, ...], BeforeValidator(_read_semaphores)] = ()
    """Semaphores from which each run takes a permit, each by name or as namespace/name."""
    on_full: Annotated[Choice[WhenFull], _ALWAYS] = WhenFull.WAIT
    """Whether a run waits or is skipped if a semaphore or quota has no free slot."""
    after_last_run: Annotated[Choice[AfterLastRun], _ALWAYS] = AfterLastRun.KEEP
    """Whether to keep or delete the job once it has no future fire times or unfinished runs."""
    anomaly_sensitivity: Annotated[Choice[Sensitivity], BeforeValidator(_off_for_false)] = (
        Sensitivity.NORMAL
    )
    """How readily unusual durations and failures are reported as anomalies."""
    inputs: DeclaredInputs = ()
    """The inputs that a run accepts: a list of declarations, or a map of default values."""
    schedule_inputs: Annotated[dict[str, dict[str, Any]], EMPTY_IS_DEFAULT] = Field(
        default_factory=dict
    )
    """Input values for each of the job's schedules, by its expression."""
    pause_after_failures: Annotated[int, whole_number(0, FAILURES_MAX)] = 0
    """Pause the job after this many consecutive failed runs. 0 means never."""
    success_condition: Annotated[Text, AfterValidator(str.strip)] = ""
    """A CEL expression that the response must meet, such as `response.json.ok`."""
    metrics: Metrics = Field(default_factory=dict)
    """The job's metrics, by name. A text is a CEL expression that takes the number from each
    response, such as `response.json.count`."""
    as_cron: Annotated[Flag, NO_DEFAULT] = False
    """Whether a command belongs to its machine: it needs no slot, follows `missed_run_policy` while
    its worker is away, runs `@reboot` at that machine's boot, and with a `shell` may end at a
    guard. By default it does, unless a label other than `host` selects a pool of workers.
    """
    mail_output: Annotated[bool | str, BeforeValidator(_read_recipients)] = False
    """The recipients of a run's output: email addresses, or true for the job's alert channels."""
    schedule_seed: Annotated[Text, NO_DEFAULT] = ""
    """Set by an export, so that a new job gets the same times for `H` and `@every`."""
    separate_streams: Flag = False
    """Whether the log of a shell command tells standard error from standard output. Lines that it
    writes to both at the same moment can then change places.
    """
    keep_log: Flag = False
    """Whether to store the log of a command that has `output: 0`."""
    dependencies: DependenciesField = None
    """Jobs whose runs for the corresponding fire time must finish first. A plain list of names is
    also accepted.
    """
    depends_on: SkipJsonSchema[DependenciesField] = None
    depends_on_as_one_word: SkipJsonSchema[DependenciesField] = Field(None, alias="dependsOn")
    region_config: Annotated[RegionConfig | None, EMPTY_IS_DEFAULT] = None
    """The regions in which the job may run, if several clusters share jobs."""
    window_us: Annotated[_StartWindow, _ALWAYS] = Field("0s", alias="window", validate_default=True)
    """Start window (jitter): the job may start up to this long after its fire time."""
    window_start: Annotated[Choice[WindowStart], _ALWAYS] = WindowStart.DRAWN
    """When in its window the job starts: at a random moment for each fire time (drawn), or at the
    fire time unless `chronosctl insight recommend balance` moves it (fixed).
    """
    enabled: Flag = True
    """Whether the job runs on its schedule. If it is omitted, a stored job keeps its state."""


class StoredField(NamedTuple):
    """A field of a job's document that has an attribute in `JobSpec`.

    `write` converts a value other than None to its form in a document, if that differs.
    """

    key: str
    attribute: str
    is_always_shown: bool
    write: Callable[[Any], Any] | None


STORED_FIELDS: Final = tuple(
    StoredField(
        key=field.alias or name,
        attribute=name,
        is_always_shown=_ALWAYS in field.metadata,
        write=next((each.write for each in field.metadata if isinstance(each, AsText)), None),
    )
    for name, field in JobDocument.model_fields.items()
    if name in JobSpec.__struct_fields__
)
BLANK_SPEC: Final = JobSpec(name="-", schedule="-", window_start=WindowStart.DRAWN)
"""The stored form of the defaults that do not depend on a job's target."""
