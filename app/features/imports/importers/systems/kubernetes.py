"""Imports Kubernetes CronJobs as jobs that run the same pod in the same cluster."""

from __future__ import annotations

import json
import re
from collections.abc import Iterator, Sequence
from functools import partial
from typing import Any, Final

from app.features.imports.importers.documents import documents_of
from app.features.imports.importers.files import ImportFile
from app.features.imports.importers.importer import (
    Importer,
    ImportOptions,
    SourceJob,
    convert_or_refuse,
    importers,
    refused_job,
)
from app.features.imports.importers.literals import literal
from app.features.imports.importers.secrets import ExtractedSecrets
from app.features.imports.importers.source_fields import SourceFields
from app.features.imports.importers.unrendered import (
    HELM_EXPRESSION,
    HELM_HINT,
    PLACEHOLDER,
    PLACEHOLDER_HINT,
)
from engine.core import limits
from engine.core.clock import DAY_S, SECOND_US
from engine.core.durations import format_duration
from engine.model.credentials.references import unescape
from engine.model.jobs.job import Document
from engine.model.targets.kubernetes import containers_of
from engine.model.targets.shell_command import holds_secret

_TEXT_FIELDS: Final = (
    *("name", "namespace", "image", "command", "args", "value"),
    *("key", "path", "subPath", "workingDir", "secretName", "claimName"),
    *(
        "serviceAccountName",
        "labels.*",
        "annotations.*",
        "nodeSelector.*",
        "matchLabels.*",
        "volumeAttributes.*",
    ),
)
_ZONE: Final = re.compile(r"(?:CRON_)?TZ=(\S+)\s+(.*)")
_DEFAULT_BACKOFF_LIMIT: Final = 6
"""Kubernetes' default `backoffLimit`: how many times a failed pod is retried."""
_MODES: Final = ("defaultMode", "mode")
"""Fields with file modes. Users write them in octal, which the YAML parser leaves as text."""
_CONCURRENCY: Final = {"Allow": "allow", "Forbid": "forbid", "Replace": "replace"}
_FREE_FORM: Final = ("volumeAttributes", "options", "metadata")
"""Parts of a volume whose keys users choose, so that `mode` is not a file mode there."""
_BOOKKEEPING: Final = (
    *("uid", "resourceVersion", "generation", "creationTimestamp", "selfLink"),
    *("managedFields", "finalizers"),
)


def _read(files: Sequence[ImportFile], options: ImportOptions) -> Iterator[SourceJob]:
    for document in documents_of(files, options.encoding, _TEXT_FIELDS):
        for item in _list_items(document):
            if isinstance(item, dict) and item.get("kind") == "CronJob":
                yield from convert_or_refuse(_name(item), partial(_convert_cronjob, item, options))


def _list_items(document: Any) -> Iterator[Any]:
    """Yield the items of a Kubernetes `List`, or the document itself if it is not one."""
    if isinstance(document, dict) and isinstance(items := document.get("items"), list):
        kind = str(document.get("kind", "")).removesuffix("List")
        for item in items:  # the items of a typed list omit their kind
            yield {"kind": kind, **item} if isinstance(item, dict) else item
        return
    yield document


def _name(cronjob: Document) -> str:
    about = cronjob.get("metadata")
    if not isinstance(about, dict):
        return "default/"
    return f"{about.get('namespace') or 'default'}/{about.get('name') or ''}"


def _convert_cronjob(item: Document, options: ImportOptions) -> SourceJob:
    name, cronjob = _name(item), SourceFields(item)
    space, _, short_name = name.partition("/")
    metadata, spec = cronjob.section("metadata"), cronjob.section("spec")
    schedule, timezone = str(spec.get("schedule", "")), spec.get("timeZone") or options.timezone
    if "uid" not in metadata and HELM_EXPRESSION.search(json.dumps(item, default=str)):
        return refused_job(name, "is a Helm template, which has no values yet", HELM_HINT, schedule)
    if variable := PLACEHOLDER.search(f"{name} {schedule} {timezone}"):
        reason = f"is a template, in which {variable[0][:60]} has no value yet"
        return refused_job(name, reason, PLACEHOLDER_HINT, schedule)
    text = schedule
    if prefixed := _ZONE.fullmatch(schedule):
        timezone, text = prefixed.groups()
    try:
        manifest = _manifest(spec.section("jobTemplate"), space, short_name, options.secrets)
    except AttributeError, KeyError, IndexError, TypeError:
        hint = "export the complete CronJob with kubectl get cronjobs -A -o yaml"
        return refused_job(name, "has no containers in its job template", hint, schedule)
    if fields := [*dict.fromkeys(_fields_without_text(manifest))]:
        reason = f"has values that are not text in {', '.join(fields)}, which Kubernetes rejects"
        return refused_job(name, reason, 'put each value in quotes, such as "8080"', schedule)
    policy = spec.get("concurrencyPolicy") or "Allow"
    if policy not in _CONCURRENCY:
        reason = f"has the unknown concurrencyPolicy {str(policy)[:60]!r}"
        return refused_job(name, reason, "write Allow, Forbid or Replace", schedule)
    time_limits, differs = _time_limits(manifest["spec"], spec.get("startingDeadlineSeconds"))
    if text.startswith("@every"):
        differs.append(f"runs {text} at fixed times, whereas Kubernetes counts from the last run")
    if manifest["spec"].get("manualSelector"):
        differs.append("lets Kubernetes generate the Job's selector, and ignores manualSelector")
    notes: tuple[str, ...] = ()
    if metadata.whole("ownerReferences"):
        notes = ("is managed by a controller, which may resume it after you suspend it",)
    spec.accept("suspend", True, False)
    _account_for_bookkeeping(cronjob)
    return SourceJob(
        name=name,
        schedule=schedule,
        document={
            "name": short_name,
            "description": f"CronJob {name}",
            "schedule": text,
            "timezone": timezone,
            "dialect": "kubernetes",
            "dst": "both",
            "dispatch": {
                "type": "kubernetes",
                "kubernetes": {"connection": options.place.connection, "manifest": manifest},
            },
            **time_limits,
            "concurrency": _CONCURRENCY[policy],
            "missed_run_policy": "execute_one",
            "retry_policy": {"max_attempts": 1},
        },
        differs=tuple(differs),
        sources=(cronjob,),
        notes=notes,
        remarks=tuple(_remarks(manifest["spec"], policy, bool(prefixed or spec.get("timeZone")))),
        is_off=bool(item["spec"].get("suspend")),
    )


def _remarks(job: Document, policy: str, has_timezone: bool) -> Iterator[str]:
    if not has_timezone:
        yield (
            "a CronJob without timeZone uses the time zone of the Kubernetes cluster, "
            "which is usually UTC"
        )
    if policy == "Forbid":
        yield (
            "with concurrencyPolicy: Forbid, a run that is due during the previous one is skipped, "
            "whereas Kubernetes may start it late"
        )
    if not job.get("activeDeadlineSeconds"):
        yield (
            "a Job without activeDeadlineSeconds has no time limit in Kubernetes, but is "
            "stopped after 24h in Chronos"
        )


def _fields_without_text(manifest: Document) -> Iterator[str]:
    """Yield the container fields that must be text and are not, as can happen in a JSON file."""
    for container in containers_of(manifest):
        env = [variable.get("value") for variable in container.get("env") or ()]
        lists = {"command": container.get("command"), "args": container.get("args"), "env": env}
        for field, values in lists.items():
            if not all(isinstance(value, str | None) for value in values or ()):
                yield field


def _account_for_bookkeeping(cronjob: SourceFields) -> None:
    """Account for the fields of a CronJob that have no effect on its Jobs."""
    cronjob.accept("apiVersion", "batch/v1", "batch/v1beta1", "batch/v2alpha1")
    cronjob.accept("kind", "CronJob")
    cronjob.ignore("status", because="it describes past runs")
    metadata = cronjob.section("metadata")
    metadata.ignore("name", "namespace", because="they are read as the item's name")
    metadata.ignore("labels", "annotations", because="Jobs get those of the job template")
    metadata.ignore(*_BOOKKEEPING, because="the API server maintains them")
    cronjob.section("spec").ignore(
        "successfulJobsHistoryLimit",
        "failedJobsHistoryLimit",
        because="Chronos has its own run history",
    )


def _time_limits(job: Document, starting_deadline_s: Any) -> tuple[Document, list[str]]:
    """Return a job's timeout and catch-up window, and how they differ from the CronJob's."""
    differs = []
    deadline_s = int(job.get("activeDeadlineSeconds") or 0)
    timeout_s = min(deadline_s or DAY_S, limits.LONG_WAIT.maximum // SECOND_US)
    allowed_s = deadline_s or int(job["template"]["spec"].get("activeDeadlineSeconds") or 0)
    if allowed_s > timeout_s:
        differs.append(
            f"is stopped after {format_duration(timeout_s * SECOND_US)}, whereas "
            f"activeDeadlineSeconds allows {format_duration(allowed_s * SECOND_US)}"
        )
    fields = {"timeout": f"{timeout_s}s"}
    if starting_deadline_s is not None:
        window_s = min(
            max(int(starting_deadline_s), 1), limits.CATCH_UP_WINDOW.maximum // SECOND_US
        )
        fields["catch_up_window"] = f"{window_s}s"
        if window_s != int(starting_deadline_s):
            differs.append(
                f"starts a missed run up to {window_s}s late, whereas startingDeadlineSeconds "
                f"is {starting_deadline_s}"
            )
    return fields, differs


def _manifest(template: SourceFields, space: str, name: str, secrets: ExtractedSecrets) -> Document:
    """Build the Job manifest of a CronJob, replacing secret values with references."""
    metadata = template.section("metadata")
    metadata.ignore("name", "namespace", *_BOOKKEEPING, because="each Job gets its own")
    about = {key: metadata.whole(key) for key in ("labels", "annotations") if metadata.whole(key)}
    manifest: Document = literal(
        {
            "apiVersion": "batch/v1",
            "kind": "Job",
            "metadata": {"name": name, "namespace": space, **about},
            "spec": template.whole("spec"),
        }
    )
    manifest["spec"].setdefault("backoffLimit", _DEFAULT_BACKOFF_LIMIT)
    for container in containers_of(manifest):
        for variable in container.get("env") or ():
            value = variable.get("value")
            if isinstance(value, str) and holds_secret(variable["name"], value):
                variable["value"] = secrets.store(variable["name"], unescape(value))
    _parse_octal_modes(manifest["spec"]["template"]["spec"].get("volumes"))
    return manifest


def _parse_octal_modes(value: Any) -> None:
    """Convert file modes written as octal strings, such as 0644, to integers in place."""
    if isinstance(value, dict):
        for key, child in value.items():
            if key in _MODES and isinstance(child, str) and child.isdigit():
                value[key] = int(child, 8)
            elif key not in _FREE_FORM:
                _parse_octal_modes(child)
    elif isinstance(value, list):
        for child in value:
            _parse_octal_modes(child)


importers.register("kubernetes")(
    Importer(
        title="Kubernetes",
        things="CronJobs",
        export=("kubectl get cronjobs --all-namespaces -o yaml > cronjobs.yaml",),
        read=_read,
        runs_by="connection",
    )
)
