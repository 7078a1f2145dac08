"""Imports Rundeck jobs as single commands or as workflows of sequential steps."""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence
from functools import partial
from itertools import pairwise
from typing import Any, Final

from app.features.imports.importers.attempts import (
    NO_RETRY_AFTER_TIMEOUT,
    retry_policy_of,
    timeout_of,
    timeout_remarks,
)
from app.features.imports.importers.documents import documents_of
from app.features.imports.importers.files import ImportFile, files_with_suffix
from app.features.imports.importers.importer import Importer, ImportOptions, SourceJob, importers
from app.features.imports.importers.rundeck.context import FALSE, JobContext, is_true, text_of
from app.features.imports.importers.rundeck.steps import (
    JOB_STEP,
    ExportedJobs,
    Step,
    StepConverter,
    full_name,
)
from app.features.imports.importers.rundeck.xml_export import is_job_list, read_job_list
from app.features.imports.importers.scripts import ENVIRONMENT_REMARK
from app.features.imports.importers.source_fields import SourceFields
from app.features.imports.importers.unsupported import UnsupportedItem, convert_supported
from engine.core import limits
from engine.model.jobs.job import Document
from engine.model.workflows.repeats import with_harmless_cleanups
from engine.model.workflows.workflow_document import as_job
from engine.timing.parse import MANUALLY

_TEXT_FIELDS: Final = (
    *("name", "group", "project", "id", "uuid"),
    *("description", "value", "storagePath", "exec", "script"),
    *("scriptfile", "args", "scriptInterpreter", "fileExtension", "filter"),
)
_DURATION_PART: Final = re.compile(r"(\d{1,12})([smhdwy]?)")
_UNIT_SECONDS: Final = {
    "": 1,
    "s": 1,
    "m": 60,
    "h": 3_600,
    "d": 86_400,
    "w": 7 * 86_400,
    "y": 365 * 86_400,
}
_SEQUENTIAL: Final = ("", "node-first", "step-first", "sequential")
_OPTIONS_REMARK: Final = "job options are replaced by their default values"
_REPEATED_TIME_REMARK: Final = (
    "when clocks go back, a job runs at the first occurrence of a repeated time, "
    "whereas Rundeck uses the second"
)


def _read(files: Sequence[ImportFile], options: ImportOptions) -> Iterator[SourceJob]:
    jobs = [
        entry
        for entry in _documents(files, options.encoding)
        if isinstance(entry, dict) and entry.get("name") and "sequence" in entry
    ]
    exported = ExportedJobs(
        {str(job["uuid"]): full_name(job) for job in jobs if job.get("uuid")},
        {full_name(job): job.get("executionEnabled") not in FALSE for job in jobs},
    )
    for job in jobs:
        convert = partial(_convert_job, SourceFields(job), exported, options)
        yield from convert_supported(full_name(job), convert)


def _documents(files: Sequence[ImportFile], encoding: str) -> Iterator[Any]:
    for file in files_with_suffix(files, ".yaml", ".yml", ".json", ".xml"):
        if is_job_list(text := file.text(encoding)):
            yield from read_job_list(text, file.name)
        elif not file.name.endswith(".xml"):
            yield from documents_of([file], encoding, _TEXT_FIELDS)


def _convert_job(job: SourceFields, exported: ExportedJobs, options: ImportOptions) -> SourceJob:
    name, schedule = full_name(job), _schedule(job.section("schedule"))
    context = JobContext(job, options.secrets)
    converter = StepConverter(context, options.place, exported)
    sequence = job.section("sequence")
    keeps_going = is_true(sequence.get("keepgoing"))
    steps = [
        step
        for number, command in enumerate(sequence.get("commands") or (), 1)
        if (step := converter.convert(command, number, keeps_going=keeps_going))
    ]
    if not steps:
        if sequence.get("commands"):
            hint = "enable a step in Rundeck if the job is still needed"
            raise UnsupportedItem("all steps of the Rundeck job are disabled", hint)
        raise UnsupportedItem("the Rundeck job has no steps", "no action is needed")
    differs = [*converter.differs, *_strategy_differences(sequence, steps), *_lost_settings(job)]
    document: Document = {
        "name": text_of(job["name"]),
        "description": text_of(job.get("description")) or f"Rundeck {name}",
        "schedule": schedule,
        **({"dialect": "quartz"} if schedule != MANUALLY else {}),
        "timezone": text_of(job.get("timeZone")) or options.timezone,
        "dst": "skip",
        "concurrency": "allow" if is_true(job.get("multipleExecutions")) else "forbid",
        "missed_run_policy": "ignore",
        **_attempt_fields(job, context, len(steps), differs),
    }
    remarks = timeout_remarks(document) + ((_OPTIONS_REMARK,) if context.options else ())
    if len(steps) == 1 and steps[0].kind != JOB_STEP:
        kind, config = steps[0]
        document |= {"dispatch": {"type": kind, kind: config}, "guarantee": "at_most_once"}
    else:
        graph = _sequential_graph(steps, document["timeout"], keeps_going=keeps_going)
        document = as_job(document | graph)
    if context.options and schedule == MANUALLY:
        differs.append(f"cannot be started with other values for {', '.join(context.options)}")
    secret_notes = [
        f"reads the secret {secret} instead of {path} in Rundeck's key storage"
        for path, secret in context.key_secrets.items()
    ]
    switches = (job.get("scheduleEnabled"), job.get("executionEnabled"))
    return SourceJob(
        name=name,
        schedule=schedule if schedule != MANUALLY else "",
        document=document,
        differs=tuple(differs),
        sources=(job,),
        notes=tuple(dict.fromkeys((*converter.notes, *secret_notes))),
        remarks=remarks,
        repeated_time_remark=_REPEATED_TIME_REMARK,
        needs=tuple(dict.fromkeys(step.config["job"] for step in steps if step.kind == JOB_STEP)),
        secrets=tuple(context.key_secrets.values()),
        is_off=any(switch in FALSE for switch in switches),
    )


def _schedule(schedule: SourceFields) -> str:
    """Convert a Rundeck schedule, given as separate fields or a crontab, to Quartz syntax."""
    if not schedule:
        return MANUALLY
    if crontab := text_of(schedule.get("crontab")):
        return crontab
    time = schedule.section("time")
    month_day = text_of(schedule.section("dayofmonth").get("day")) or "?"
    if month_day == "?":
        weekday = text_of(schedule.section("weekday").get("day")) or "*"
    else:
        weekday = "?"
        schedule.section("weekday").accept("day", "?", "*")
    month, year = (text_of(schedule.get(part)) or "*" for part in ("month", "year"))
    clock = (text_of(time.get(part, "0")) for part in ("seconds", "minute", "hour"))
    return " ".join((*clock, month_day, month, weekday, year))


def _attempt_fields(
    job: SourceFields, context: JobContext, step_count: int, differs: list[str]
) -> Document:
    """Return the `timeout` and `retry_policy` of a job. Differences go in `differs`."""
    retry = job.get("retry")
    if isinstance(retry, SourceFields):
        count, delay = retry.get("retry"), retry.get("delay")
    else:
        count, delay = retry, job.get("retryDelay")
    retries = int(context.setting(count) or 0)
    timeout_s = _seconds(context.setting(job.get("timeout")))
    if retries and timeout_s:
        differs.append(NO_RETRY_AFTER_TIMEOUT)
    if retries and step_count > 1:
        differs.append("a retry resumes at the failed step, whereas Rundeck repeats all steps")
    return {
        "timeout": timeout_of(timeout_s, limits.LONG_WAIT.maximum, differs),
        "retry_policy": retry_policy_of(retries, _seconds(context.setting(delay)), differs),
    }


def _seconds(duration: str) -> int:
    """Parse a Rundeck duration, in which a number without a unit means seconds.

    >>> _seconds("120"), _seconds("1h 30m"), _seconds("")
    (120, 5400, 0)
    """
    if _DURATION_PART.sub("", duration).strip():
        raise UnsupportedItem(f"{duration[:40]!r} is not a duration", "write it like 90s or 1h 30m")
    return sum(int(count) * _UNIT_SECONDS[unit] for count, unit in _DURATION_PART.findall(duration))


def _strategy_differences(sequence: SourceFields, steps: Sequence[Step]) -> list[str]:
    sequence.section("pluginConfig").section("WorkflowStrategy")  # the report lists what is set
    strategy = text_of(sequence.get("strategy"))
    if strategy not in (*_SEQUENTIAL, "parallel"):
        raise UnsupportedItem(
            f"uses the workflow strategy {strategy}, which decides which steps run",
            "create a workflow with the same conditions",
        )
    if strategy == "parallel" and len(steps) > 1:
        return ["runs its steps one after another, whereas Rundeck runs them in parallel"]
    return []


def _lost_settings(job: SourceFields) -> Iterator[str]:
    """Account for the settings that do not become job fields, and yield the differences."""
    job.ignore("defaultTab", "nodeFilterEditable", "tags", because="they affect only the web UI")
    job.ignore("id", because="it repeats the UUID")
    job.ignore("user", because="it is the Rundeck account that saved the job")
    job.ignore("notifyAvgDurationThreshold", because="notifications are reported as a whole")
    job.ignore("loglimitAction", "loglimitStatus", because="loglimit is reported if it halts")
    if job.get("loglimitAction") == "truncate":
        job.ignore("loglimit", because="it only shortens the stored output")
    if is_true(job.get("multipleExecutions")):
        job.accept("maxMultipleExecutions", 0, "0")
    else:
        job.ignore("maxMultipleExecutions", because="runs never overlap")
    for container in ("plugins", "context"):
        job.section(container)  # the report lists what is set
    runner = job.section("runnerSelector")  # these values mean the Rundeck server itself
    runner.accept("runnerFilterMode", "LOCAL")
    runner.accept("runnerFilterType", "LOCAL_RUNNER")
    filters = job.section("nodefilters")
    filters.ignore("dispatch", "excludeprecedence", because="they apply to the filter's nodes")
    job.ignore("nodesSelectedByDefault", "excludeFilterUncheck", because="as for the filter")
    if nodes := text_of(filters.get("filter")):
        yield f"runs in one location, whereas Rundeck runs it on the nodes {nodes}"
    if events := job.whole("notification"):
        names = ", ".join(map(str, events)) if isinstance(events, dict) else "all"
        yield f"loses its notifications ({names}): create an alert rule instead"


def _sequential_graph(steps: Sequence[Step], timeout: str, *, keeps_going: bool) -> Document:
    """Build the nodes and edges of a workflow that runs the steps one after another."""
    nodes: dict[str, Document] = {}
    for number, (kind, config) in enumerate(steps, 1):
        settings = {"retry_policy": {"max_attempts": 1}, "timeout": timeout}
        nodes[f"step-{number}"] = {
            "type": kind,
            "config": config,
            **({} if kind == JOB_STEP else settings),
        }
    condition = {"condition": "complete"} if keeps_going else {}
    edges = [
        {"source_node": first, "target_node": second, **condition}
        for first, second in pairwise(nodes)
    ]
    return {"nodes": with_harmless_cleanups({"nodes": nodes, "edges": edges}), "edges": edges}


importers.register("rundeck")(
    Importer(
        title="Rundeck",
        things="jobs",
        export=("rd jobs list --project PROJECT --format yaml --file jobs.yaml",),
        read=_read,
        runs_by="command",
        remarks=(ENVIRONMENT_REMARK,),
    )
)
