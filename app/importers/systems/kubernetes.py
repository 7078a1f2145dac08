"""CronJobs of Kubernetes: each job runs the same pod in the same cluster."""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence
from copy import deepcopy
from functools import partial
from typing import Any, Final

from app.importers.files import File, documents_of
from app.importers.importer import Found, Importer, Options, each, importers, refused
from app.importers.secrets import Secrets
from engine.model.document import LONG_TIMEOUT_US_MAX
from engine.model.job import Document
from engine.model.targets.kubernetes import containers_of
from engine.model.targets.line import holds_secret

_ZONE: Final = re.compile(r"(?:CRON_)?TZ=(\S+)\s+(.*)")
_BACKOFF: Final = 6
"""So often Kubernetes starts a pod again, where a Job does not say it."""
_DAY_S: Final = 86_400
_MODES: Final = ("defaultMode", "mode")
"""Of files: people write them as octal numbers, and YAML leaves these as text."""
_CONCURRENCY: Final = {"Allow": "allow", "Forbid": "forbid", "Replace": "replace"}


def _read(files: Sequence[File], options: Options) -> Iterator[Found]:
    for document in documents_of(files, options.encoding):
        for one in _opened(document):
            if isinstance(one, dict) and one.get("kind") == "CronJob":
                yield from each(_name(one), partial(_found, one, options))


def _opened(document: Any) -> Iterator[Any]:
    """What is in a `List` of Kubernetes, or the thing itself."""
    if isinstance(document, dict) and isinstance(items := document.get("items"), list):
        kind = str(document.get("kind", "")).removesuffix("List")
        for item in items:  # of a typed list, they do not say it again
            yield {"kind": kind, **item} if isinstance(item, dict) else item
        return
    yield document


def _name(cronjob: Document) -> str:
    about = cronjob.get("metadata")
    if not isinstance(about, dict):
        return "default/"
    return f"{about.get('namespace') or 'default'}/{about.get('name') or ''}"


def _found(cronjob: Document, options: Options) -> Found:
    name = _name(cronjob)
    space, _, own = name.partition("/")
    spec = cronjob.get("spec") or {}
    schedule, timezone = str(spec.get("schedule", "")), spec.get("timeZone") or options.timezone
    text = schedule
    if prefixed := _ZONE.fullmatch(schedule):
        timezone, text = prefixed.groups()
    try:
        manifest = _manifest(spec["jobTemplate"], space, own, options.secrets)
    except (AttributeError, KeyError, IndexError, TypeError):
        hint = "kubectl get cronjobs -A -o yaml writes it whole"
        return refused(name, "does not say its containers where a CronJob has them", hint, schedule)
    policy = spec.get("concurrencyPolicy") or "Allow"
    deadline = spec.get("startingDeadlineSeconds")
    limit = manifest["spec"].get("activeDeadlineSeconds")
    document: Document = {
        "name": own,
        "description": f"CronJob {name}",
        "schedule": text,
        "timezone": timezone,
        "dialect": "kubernetes",
        "dst": "both",
        "dispatch": {
            "type": "kubernetes",
            "kubernetes": {"connection": options.place.connection, "manifest": manifest},
        },
        "timeout": f"{min(int(limit or _DAY_S), LONG_TIMEOUT_US_MAX // 1_000_000)}s",
        "concurrency": _CONCURRENCY.get(policy, "allow"),
        "missed_run_policy": "execute_one",
        "retry_policy": {"max_attempts": 1},
    }
    if deadline:
        document["catch_up_window"] = f"{deadline}s"
    return Found(name=name, schedule=schedule, document=document, is_off=bool(spec.get("suspend")))


def _manifest(template: Document, space: str, name: str, secrets: Secrets) -> Document:
    """The Job that a CronJob makes, with its secrets named."""
    template = deepcopy(template)
    spec = template["spec"]
    spec.setdefault("backoffLimit", _BACKOFF)
    for container in containers_of(template):
        for one in container.get("env") or ():
            value = one.get("value")
            if isinstance(value, str) and holds_secret(one["name"], value):
                one["value"] = secrets.keep(one["name"], value)
    _mend_modes(spec)
    labels = (template.get("metadata") or {}).get("labels")
    about = {"name": name, "namespace": space} | ({"labels": labels} if labels else {})
    return {"apiVersion": "batch/v1", "kind": "Job", "metadata": about, "spec": spec}


def _mend_modes(value: Any) -> None:
    """Make numbers of octal modes such as 0644."""
    if isinstance(value, dict):
        for key, one in value.items():
            if key in _MODES and isinstance(one, str) and one.isdigit():
                value[key] = int(one, 8)
            else:
                _mend_modes(one)
    elif isinstance(value, list):
        for one in value:
            _mend_modes(one)


importers.register("kubernetes")(
    Importer(
        title="Kubernetes",
        things="CronJobs",
        export=("kubectl get cronjobs --all-namespaces -o yaml > cronjobs.yaml",),
        read=_read,
        runs_by="connection",
        remarks=(
            "a CronJob without timeZone fires on the clock of the cluster, which is mostly UTC",
            "a Job without activeDeadlineSeconds may run for ever there, and ends after 24h here",
        ),
    )
)
