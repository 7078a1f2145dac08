"""Exports jobs as Kubernetes CronJobs."""

from __future__ import annotations

import re
from collections.abc import Iterable
from copy import deepcopy
from typing import Any, Final

from app.features.imports.exporters.curl import curl_arguments
from app.features.imports.exporters.exporter import (
    Exporter,
    Servers,
    UnsupportedByFormat,
    exporters,
)
from app.features.imports.exporters.portable_yaml import write_portable_yaml
from app.features.imports.exporters.times import cron_schedule_for
from engine.core.clock import SystemClock
from engine.model.credentials.references import unescape
from engine.model.jobs.hidden_commands import hidden_options
from engine.model.jobs.job import Concurrency, Document, Job, MissedRunPolicy
from engine.model.targets import options_document
from engine.model.targets.container import arguments_of
from engine.model.targets.kubernetes import containers_of, template_in
from engine.model.validation.texts import convert_texts
from engine.timing.cron import DstPolicy
from engine.timing.dialects import Dialect

_CURL: Final = "curlimages/curl"
_NAME_MAX: Final = 52
"""Maximum length of a CronJob's name, to which its Jobs append eleven characters."""
_SECRET: Final = re.compile(r"\$\{secret:(?:[^/}]+/)?([^}]+)\}")
_POLICIES: Final = {
    Concurrency.ALLOW: "Allow",
    Concurrency.FORBID: "Forbid",
    Concurrency.REPLACE: "Replace",
}


def _write(jobs: Iterable[Job], servers: Servers) -> str:
    now = SystemClock().now_us()
    parts = []
    for job in jobs:
        head = f"# {job.namespace}/{job.name}\n"
        try:
            times = cron_schedule_for(job, Dialect.KUBERNETES, DstPolicy.BOTH, now)
            about, spec, notes = _job(job, servers)
        except UnsupportedByFormat as error:
            parts.append(f"{head}#   is left out: {error}\n")
            continue
        if job.spec.target is not None:
            secret_names = (ref.rpartition("/")[2] for ref in job.spec.secrets)
            notes = (
                *notes,
                *(f"needs the Secret {secret} with a key named value" for secret in secret_names),
            )
        head += "".join(f"#   {note}\n" for note in (*times.differs, *notes))
        cronjob: Document = {
            "apiVersion": "batch/v1",
            "kind": "CronJob",
            "metadata": about,
            "spec": {
                "schedule": times.cron,
                "timeZone": times.timezone,
                "concurrencyPolicy": _POLICIES[job.spec.concurrency],
                "suspend": not job.enabled,
                **_deadline(job),
                "jobTemplate": {"spec": convert_texts(spec, unescape)},
            },
        }
        parts.append(head + write_portable_yaml(cronjob))
    return "---\n".join(parts)


def _deadline(job: Job) -> Document:
    """Return a CronJob's `startingDeadlineSeconds`, based on the job's missed-run policy."""
    if job.spec.missed_run_policy is MissedRunPolicy.IGNORE:
        return {"startingDeadlineSeconds": 60}
    if job.spec.catch_up_us is not None:
        return {"startingDeadlineSeconds": job.spec.catch_up_us // 1_000_000}
    return {}


def _job(job: Job, servers: Servers) -> tuple[Document, Document, tuple[str, ...]]:
    """Return a CronJob's metadata and Job spec, and notes on what the user must still add."""
    target, notes = job.spec.target, tuple[str, ...]()
    name = re.sub(r"[^a-z0-9-]+", "-", job.name.lower())[:_NAME_MAX].strip("-")
    about: Document = {"name": name}
    options = (
        hidden_options(target.protocol, options_document(target)) if target is not None else {}
    )
    if target is not None and target.protocol == "kubernetes":
        if options["cronjob"]:
            raise UnsupportedByFormat(
                f"the job runs the CronJob {options['cronjob']}, which already exists in Kubernetes"
            )
        if options["manifest"]:
            template = deepcopy(template_in(options["manifest"]))
            space = (template.get("metadata") or {}).get("namespace")
            about |= {"namespace": options["namespace"] or space or "default"}
            for container in containers_of(template):
                container["env"] = [*map(_env_entry, container.get("env") or ())]
            return about, template["spec"], notes
        about |= {"namespace": options["namespace"] or "default"}
        container = {name: options[name] for name in ("image", "command", "args", "resources")}
    elif target is not None and target.protocol == "container":
        entry, command = (arguments_of(options[option]) for option in ("entrypoint", "command"))
        container = {"image": options["image"], "command": entry, "args": command}
    elif target is not None:
        raise UnsupportedByFormat(
            f"the {target.protocol} protocol cannot be exported, because a CronJob needs a "
            "container image"
        )
    else:
        arguments, notes = curl_arguments(job, servers)
        container = {"image": _CURL, "args": arguments}
    variables = [{"name": name, "value": value} for name, value in options.get("env", {}).items()]
    container = {"name": "job", **container, "env": [*map(_env_entry, variables)]}
    pod = {
        "restartPolicy": "Never",
        "containers": [{name: value for name, value in container.items() if value}],
    }
    spec = {
        "backoffLimit": job.spec.retry_policy.max_attempts - 1,
        "activeDeadlineSeconds": max(1, job.spec.timeout_us // 1_000_000),
        "template": {"spec": pod},
    }
    return about, spec, notes


def _env_entry(entry: dict[str, Any]) -> dict[str, Any]:
    """Convert a secret reference in a container's variable to a Kubernetes `secretKeyRef`."""
    match = _SECRET.fullmatch(str(entry.get("value") or ""))
    if match is None:
        return entry
    reference = {"secretKeyRef": {"name": match[1], "key": "value"}}
    return {"name": entry["name"], "valueFrom": reference}


exporters.register("kubernetes")(
    Exporter(
        title="Kubernetes CronJobs",
        file_name="cronjobs.yaml",
        media_type="application/yaml",
        write=_write,
    )
)
