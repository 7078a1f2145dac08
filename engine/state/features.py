"""The log format level that each job feature requires.

A node stops at a kind of log entry that it does not know, and would drop a job field that it does
not know. Each node therefore reports the highest level it supports (`LEVEL` for this build), and a
command that needs a higher level is refused while an older node is in the cluster. Each command
declares the level that it needs.
"""

from __future__ import annotations

import re
from operator import attrgetter
from typing import Final

import msgspec

from engine.core import limits
from engine.model.credentials.references import REFERENCE, uses_level_4_syntax
from engine.model.jobs.job import Concurrency, JobSpec, Target
from engine.model.runs.inputs import run_values_read
from engine.model.targets.http_job import HTTP_JOB
from engine.timing.dialects import Dialect, has_wrapping_range
from engine.timing.parse import MANUALLY, REBOOT, has_fixed_start, is_reboot
from engine.timing.union import SEPARATOR

_OLDER_EACH_MAX: Final = 1_000
_FIELD_LEVELS: Final = {
    "dialect": 1,
    "dst": 1,
    "starts_us": 1,
    "ends_us": 1,
    "catch_up_us": 1,
    "calendar": 1,
    "guarantee": 1,
    "secrets": 3,
    "target": 3,
    "semaphores": 3,
    "on_full": 3,
    "after_last_run": 3,
    "dependencies": 3,
    "region_config": 3,
    "written": 3,
    "steps": 3,
    "anomaly_sensitivity": 4,
    "pause_after_failures": 5,
    "success_condition": 5,
    "inputs": 5,
    "schedule_inputs": 5,
    "metrics": 6,
    "as_cron": 6,
    "mail_output": 6,
    "schedule_seed": 6,
    "repeatable": 7,
    "separate_streams": 7,
    "keep_log": 7,
    "covers": 7,
    "follows_upstream": 7,
    "inherits_covers": 7,
    "latest_only": 7,
    "code": 7,
    "template_secrets": 7,
    "goals": 7,
    "compatibility": 7,
    "fresh": 8,
}
"""The log format level that introduced each job field. Default values need no level."""
_LEVEL_3_WEBHOOK_FIELDS: Final = ("connection", "retry_codes", "follow_redirects", "signing_keys")
"""The webhook fields that were introduced in log format level 3."""

_DEFAULT_SPEC: Final = JobSpec(name="-", schedule="@daily")
_webhook_values: Final = attrgetter(*_LEVEL_3_WEBHOOK_FIELDS)
_DEFAULT_WEBHOOK_VALUES: Final = _webhook_values(_DEFAULT_SPEC.webhook)
BY_GENERATION: Final = (2, "a change planned for a specific schedule generation")


def level_needed_by(spec: JobSpec) -> tuple[int, str]:
    """Return the log format level that a job needs and the feature that needs it.

    Return 0 and "" if the job uses no such feature.
    """
    requirements = [
        (level, f"the field {name.removesuffix('_us')} of a job")
        for name, level in _FIELD_LEVELS.items()
        if getattr(spec, name) != getattr(_DEFAULT_SPEC, name)
    ]
    if (values := _webhook_values(spec.webhook)) != _DEFAULT_WEBHOOK_VALUES:
        pairs = zip(_LEVEL_3_WEBHOOK_FIELDS, values, _DEFAULT_WEBHOOK_VALUES, strict=True)
        requirements += [
            (3, f"webhook.{name} of a job") for name, value, usual in pairs if value != usual
        ]
    if spec.window_us and spec.window_start != _DEFAULT_SPEC.window_start:
        requirements.append((1, "a random start time within a window"))
    if spec.webhook.cloudevent:
        requirements.append((3, "a webhook that sends CloudEvents"))
    if not spec.has_schedule:
        requirements.append((3, f"the schedule {MANUALLY}"))
    if spec.dialect is Dialect.AWS and has_wrapping_range(spec.schedule):
        requirements.append((3, "a range that wraps around, such as 20-2"))
    if spec.webhook.accepted is not None:
        requirements.append((3, "a target that continues working after a 202 response"))
    if spec.is_workflow and spec.target and spec.target.options.get("cleanup_timeout"):
        requirements.append((4, "the field cleanup_timeout of a workflow"))
    if spec.steps and spec.target and _has_step_with(spec.target, "every_worker"):
        requirements.append((4, "the field every_worker of a workflow step"))
    if spec.is_workflow and spec.target and _has_step_with(spec.target, "undoes"):
        requirements.append((5, "the field undoes of a workflow step"))
    if spec.steps and spec.target and _has_step_with(spec.target, "success_condition"):
        requirements.append((5, "the field success_condition of a workflow step"))
    if spec.secrets and any(REFERENCE.fullmatch(part.webhook.url) for part in spec.parts):
        requirements.append((6, "a secret as the whole URL"))
    if any(step.goals for step in spec.steps.values()):
        requirements.append((7, "a bound or a direction of a step's metric"))
    if any(step.metrics for step in spec.steps.values()):
        requirements.append((6, "the field metrics of a workflow step"))
    if (spec.success_condition or spec.steps) and any(map(_checks_reported_values, spec.parts)):
        requirements.append((6, "a success condition that reads metrics or outputs"))
    if spec.is_workflow and spec.target and _uses_named_outputs(spec.target):
        requirements.append((6, "named outputs of a workflow or its steps"))
    if spec.is_workflow and spec.target and _has_long_each(spec.target):
        requirements.append((5, f"an each expression of more than {_OLDER_EACH_MAX:,} characters"))
    if any(step.semaphores for step in spec.steps.values()):
        requirements.append((4, "semaphores of a workflow step"))
    if any(part.timeout_us > limits.CALL_TIMEOUT.maximum for part in spec.parts):
        requirements.append((4, "a timeout of more than 24 hours"))
    if spec.target is not None and _has_typed_parameters(spec):
        requirements.append((4, "a SQL parameter that is null or a boolean"))
    if (spec.has_escapes or spec.secrets) and uses_level_4_syntax(spec):
        requirements.append((4, "literal text such as ${!secret:NAME}, or a vault path with !"))
    if spec.target is not None and any(map(_has_non_object_input, spec.parts)):
        requirements.append((4, "an input for Lambda or Step Functions that is not a JSON object"))
    if spec.runs_elsewhere and spec.target and spec.target.options.get("resume_on_ping"):
        requirements.append((4, "the field resume_on_ping of a heartbeat"))
    if spec.target is not None and any(map(_has_computed_credential, spec.parts)):
        requirements.append((5, "an expression in an environment variable for a credential"))
    if spec.target is not None and any(map(_has_grace_period, spec.parts)):
        requirements.append((5, "the field grace_period of a command"))
    if spec.target is not None and any(map(_has_max_wait, spec.parts)):
        requirements.append((6, "the field max_wait of a command"))
    if spec.target is not None and any(map(_has_crontab_options, spec.parts)):
        requirements.append((7, "the fields conditional and sendmail of a command"))
    if spec.target is not None and any(part.runs_in_image for part in spec.parts):
        requirements.append((7, "the field run of a container or a Kubernetes Job"))
    if spec.target is not None and any(part.protocol == HTTP_JOB for part in spec.parts):
        requirements.append((7, f"the protocol {HTTP_JOB}"))
    if spec.target is not None and any(map(_has_driver_options, spec.parts)):
        requirements.append((5, "a database URL with a parameter other than sslmode"))
    if spec.report and (spec.report.channel or "/" in spec.report.kind):
        requirements.append((5, "a report that is sent to a channel, or made of saved queries"))
    if spec.report and spec.report.period:
        requirements.append((6, "a report on a calendar period"))
    if spec.has_expressions:
        requirements.append((5, "expressions that every run evaluates"))
    if (spec.has_expressions or spec.is_workflow) and b"run.work_id" in msgspec.json.encode(spec):
        requirements.append((6, "run.work_id in an expression"))
    if _calls_date_functions(spec):
        requirements.append((6, "the functions add_days and format_date"))
    if any(part.webhook.whole_response is not None for part in spec.parts):
        requirements.append((6, "webhook.whole_response of a job"))
    if spec.dependencies and (options := spec.dependencies.options):
        requirements.append((6, f"dependencies.{options[0]} of a job"))
    if spec.has_expressions and run_values_read(spec) & {("original_date",), ("original_time",)}:
        requirements.append((6, "the original time of a run"))
    if spec.reads_upstream:
        requirements.append((6, "the outputs of a job's dependencies"))
    if spec.concurrency is Concurrency.QUEUE:
        requirements.append((4, "concurrency: queue"))
    if is_reboot(spec.schedule):
        requirements.append((4, f"the schedule {REBOOT}"))
    if has_fixed_start(spec.schedule):
        requirements.append((5, "an interval with a fixed start"))
    if SEPARATOR in spec.schedule:
        requirements.append((4, "several schedules for one job"))
    return max(requirements, default=(0, ""))


def _has_computed_credential(spec: JobSpec) -> bool:
    env = spec.target.options.get("env") if spec.target else None
    if not isinstance(env, dict) or "${{" not in str(env):
        return False
    from engine.model.targets.shell_command import holds_secret  # few jobs get here

    return any(holds_secret(name, str(value)) for name, value in env.items())


def _calls_date_functions(spec: JobSpec) -> bool:
    if not (spec.has_expressions or spec.is_workflow or spec.inputs or spec.success_condition):
        return False
    from engine.model.runs.inputs import job_expressions  # few jobs get here

    expressions = [*job_expressions(spec), *(part.success_condition for part in spec.parts)]
    return any(re.search(r"\b(add_days|format_date)\s*\(", text) for text in expressions)


def _checks_reported_values(spec: JobSpec) -> bool:
    from engine.model.expressions.expression import variable_names  # few jobs get here

    return not variable_names(spec.success_condition).isdisjoint(("metrics", "outputs"))


def _uses_named_outputs(workflow: Target) -> bool:
    from engine.model.workflows.workflow import graph_of_target  # few jobs get here

    graph = graph_of_target(workflow)
    return graph.reads_named_outputs or bool(graph.workflow.outputs)


def _has_max_wait(spec: JobSpec) -> bool:
    return spec.target is not None and "max_wait" in spec.target.options


def _has_crontab_options(spec: JobSpec) -> bool:
    options = spec.target.options if spec.target else {}
    return not options.keys().isdisjoint(("conditional", "sendmail", "sendmail_on"))


def _has_grace_period(spec: JobSpec) -> bool:
    is_command = spec.protocol in ("command", "container", "ssh")
    return is_command and spec.target is not None and "grace_period" in spec.target.options


def _has_driver_options(spec: JobSpec) -> bool:
    if spec.target is None or spec.protocol != "sql":
        return False
    query = spec.target.options.get("url", "").rpartition("@")[2].partition("?")[2]
    return any(part and not part.startswith(("sslmode=", "ssl-mode=")) for part in query.split("&"))


def _has_non_object_input(spec: JobSpec) -> bool:
    if spec.target is None or spec.target.protocol != "aws":
        return False
    options = spec.target.options
    needs_json = str(options.get("arn")).split(":")[2:3] in (["lambda"], ["states"])
    return needs_json and not str(options.get("body") or "{").lstrip().startswith("{")


def _has_long_each(target: Target) -> bool:
    """Return whether a workflow has a fan-out that older nodes could not load."""
    steps = target.options.get("nodes", {}).values()
    return any(len(step.get("each", "")) > _OLDER_EACH_MAX for step in steps)


def _has_step_with(workflow: Target, field: str) -> bool:
    return any(node.get(field) for node in workflow.options["nodes"].values())


def _has_typed_parameters(spec: JobSpec) -> bool:
    if spec.target is not None and spec.protocol == "sql":
        parameters = spec.target.options.get("parameters", {})
        return not all(isinstance(value, str) for value in parameters.values())
    return any(map(_has_typed_parameters, spec.steps.values()))
