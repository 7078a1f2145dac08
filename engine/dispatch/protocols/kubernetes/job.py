"""Builds the Kubernetes Job manifest for an attempt."""

from __future__ import annotations

from copy import deepcopy
from typing import Final

from engine.core.clock import SECOND_US
from engine.core.durations import parse_duration
from engine.dispatch.commands import order_of
from engine.dispatch.commands.order import DEFAULT_VARIABLES
from engine.dispatch.dispatcher import Request
from engine.model.jobs.written_fields import is_explicit
from engine.model.runs.report import OUTPUT_VARIABLE
from engine.model.targets.kubernetes import Json, Kubernetes, containers_of

RUN: Final = "chronos/execution-id"
"""The label that identifies all Kubernetes Jobs of a run."""
INHERITED: Final = "chronos/inherited"
"""The annotation that lists the fields of a CronJob that take the place of Chronos's defaults."""
_INHERITABLE: Final = {"activeDeadlineSeconds": "timeout"}
TERMINATION_MESSAGE_PATH: Final = "/dev/termination-log"
DEFAULT_TTL_S: Final = 3600
"""The default time that a finished Job is retained, with its pods and their logs."""
RESULT_TTL_S, OUTPUT_TTL_S = 10, 60
"""The least time that a finished Job is retained, so that its result or whole log can be read."""
DEADLINE_MARGIN_S: Final = 10
"""Kubernetes ends a Job this long after its timeout, in case Chronos has not done so."""
EMPTY: Final[Json] = {"spec": {"template": {"spec": {"containers": [{"name": "job"}]}}}}
GENERATED: Final = frozenset(
    f"{prefix}{name}"
    for prefix in ("", "batch.kubernetes.io/")
    for name in ("controller-uid", "job-name")
)
"""Labels that Kubernetes generates for each Job's pods. They are removed from templates."""
SELECTOR_FIELDS: Final = frozenset({"selector", "manualSelector"})
"""Selector fields, removed because a manifest copied from a Job would select its pods."""


def job_manifest(template: Json, options: Kubernetes, request: Request, name: str) -> Json:
    """Build a Job manifest from a template, applying the overrides in the options."""
    job, execution = deepcopy(template), request.execution
    spec = {part: value for part, value in job["spec"].items() if part not in SELECTOR_FIELDS}
    order = order_of(request)
    labels = {RUN: execution.id, "chronos/job-id": execution.job_id}
    notes = {"chronos/job": f"{order.namespace}/{order.name}"}
    inherited = [
        field
        for field, setting in _INHERITABLE.items()
        if options.cronjob and field in spec and not is_explicit(request.job.spec, setting)
    ]
    notes |= {INHERITED: ",".join(inherited)} if inherited else {}
    pod = spec["template"]["spec"]
    _apply_options(next(containers_of(job)), options)
    for container in containers_of(job):
        if all(entry["name"] != OUTPUT_VARIABLE for entry in container.get("env") or ()):
            path = container.get("terminationMessagePath") or TERMINATION_MESSAGE_PATH
            _add_env(container, {OUTPUT_VARIABLE: path})
        _add_env(container, order.variables() | DEFAULT_VARIABLES)
    if options.service_account:
        pod["serviceAccountName"] = options.service_account
    if "backoffLimit" not in spec:
        pod["restartPolicy"] = "Never"
        # Chronos retries failures, unless the Job retries each index: a limit for the whole Job
        # would then end it at the first failed pod.
        if spec.get("backoffLimitPerIndex") is None:
            spec["backoffLimit"] = 0
    if options.keep:
        spec["ttlSecondsAfterFinished"] = _seconds(parse_duration(options.keep))
    spec.setdefault("ttlSecondsAfterFinished", DEFAULT_TTL_S)
    least_s = OUTPUT_TTL_S if execution.captures_output else RESULT_TTL_S
    if (ttl_s := spec["ttlSecondsAfterFinished"]) is not None:
        spec["ttlSecondsAfterFinished"] = max(ttl_s, least_s)
    if "activeDeadlineSeconds" not in inherited:
        latest = _seconds(order.timeout_us) + DEADLINE_MARGIN_S
        spec["activeDeadlineSeconds"] = min(spec.get("activeDeadlineSeconds") or latest, latest)
    spec["template"]["metadata"] = _merged_metadata(spec["template"], labels, notes)
    about = _merged_metadata(job, labels, notes) | {"name": name}
    return {"apiVersion": "batch/v1", "kind": "Job", "metadata": about, "spec": spec}


def environment_of(job: Json, overrides: dict[str, str]) -> dict[str, str]:
    """Return the variables that a Job's containers receive, without those from other objects."""
    containers = containers_of(job) if job else ()
    entries = (entry for container in containers for entry in container.get("env") or ())
    variables = {entry["name"]: str(entry.get("value", "")) for entry in entries} | overrides
    return {name: value.replace("$$", "$") for name, value in variables.items()}


def inherited_fields(job: Json) -> list[str]:
    """Return the fields of a Job that take the place of Chronos's defaults."""
    return str(job["metadata"].get("annotations", {}).get(INHERITED, "")).split(",")


def _apply_options(container: Json, options: Kubernetes) -> None:
    """Apply the options' image, command, arguments, resources and variables to a container."""
    if options.image:
        container["image"] = options.image
    if options.command:
        container["command"] = options.command
    if options.args:
        container["args"] = options.args
    if options.resources:
        container["resources"] = (container.get("resources") or {}) | options.resources
    existing = [
        variable for variable in container.get("env") or () if variable["name"] not in options.env
    ]
    container["env"] = [*existing, *_env(options.env)]


def _add_env(container: Json, variables: dict[str, str]) -> None:
    """Prepend the run's variables, so that later ones can refer to them as `$(CHRONOS_JOB)`."""
    existing = container.get("env") or []
    names = {variable["name"] for variable in existing}
    added = {name: value for name, value in variables.items() if name not in names}
    container["env"] = [*_env(added), *existing]


def _seconds(duration_us: int) -> int:
    return -(-duration_us // SECOND_US)


def _env(variables: dict[str, str]) -> list[Json]:
    return [{"name": name, "value": value} for name, value in variables.items()]


def _merged_metadata(resource: Json, labels: dict[str, str], notes: dict[str, str]) -> Json:
    """Return an object's labels and annotations, merged with those that Chronos adds."""
    metadata = resource.get("metadata") or {}
    existing_labels = {
        name: value
        for name, value in (metadata.get("labels") or {}).items()
        if name not in GENERATED
    }
    return {
        "labels": existing_labels | labels,
        "annotations": (metadata.get("annotations") or {}) | notes,
    }
