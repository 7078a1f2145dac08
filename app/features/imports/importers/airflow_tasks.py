"""Reads the tasks of a serialized Airflow DAG, and converts each to a workflow step."""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence
from typing import Final

from app.features.imports.importers.airflow_runner import airflow_step
from app.features.imports.importers.importer import ImportOptions
from app.features.imports.importers.source_fields import SourceFields
from engine.core.english import abridged_list
from engine.model.jobs.job import Document

NO_TIMEOUT: Final = "366d"
"""The longest timeout, which is used where Airflow has none."""
_STARTUP_S: Final = 120
"""The time allowed for Airflow to start. Airflow itself enforces the task's own timeout."""
_ATTEMPTS_MAX: Final = 200
_RETRY_DELAY_MAX_S: Final = 86_400
_NAMED_MAX: Final = 5
_NEEDS_AIRFLOW: Final = re.compile(r"\{[{%#]|AIRFLOW_|^Truncated\. ")
"""Matches a template, a variable that Airflow sets, or a value that the export has cut short."""
_MAY_SKIP: Final = re.compile(r"\b99\b|\bexit\b(?![ (]*[01]\b)")
"""Matches a command whose exit status may mean "skip". The export omits `skip_on_exit_code`."""
_IN_TEMPORARY_DIRECTORY: Final = """\
chronos_task_dir=$(mktemp -d) && readonly chronos_task_dir && cd "$chronos_task_dir" || exit
trap 'rm -rf "$chronos_task_dir"' EXIT
"""
"""Airflow runs a Bash task without a `cwd` in an empty directory, not in the user's home."""
_DESCRIPTIVE: Final = (
    *("doc", "doc_md", "doc_json", "doc_yaml", "doc_rst", "owner", "label", "ui_color"),
    *("ui_fgcolor", "task_display_name", "_task_display_name", "_operator_name", "inlets"),
    *("_operator_extra_links", "template_fields_renderers", "map_index_template"),
    *("_log_config_logger_name", "_logger_name", "_task_display_property_value"),
)
_HOOKS: Final = (
    *(
        f"{prefix}on_{event}_callback"
        for prefix in ("", "has_")
        for event in ("execute", "failure", "retry", "skipped", "success")
    ),
    *("_pre_execute_hook", "_post_execute_hook", "email"),
)
"""The settings that make Airflow run more than a task's command."""
_READ_BY_OPERATOR: Final = (
    *("python_callable_name", "template_ext", "params", "do_xcom_push", "multiple_outputs"),
    *("_is_sensor", "start_trigger_args", "start_from_trigger", "recursion_depth"),
    *("email_on_failure", "email_on_retry", "render_template_as_native_obj", "deps"),
    "allow_nested_operators",
)
_READ_BY_DAG_RUN: Final = (
    *("retries", "retry_delay", "retry_exponential_backoff", "max_retry_delay", "has_retry_policy"),
    *("execution_timeout", "depends_on_past", "wait_for_downstream", "start_date", "end_date"),
    *("wait_for_past_depends_before_skipping", "on_failure_fail_dagrun", "_needs_expansion"),
    *("_is_mapped", "expand_input", "op_kwargs_expand_input", "_expand_input_attr", "is_setup"),
    *("_disallow_kwargs_override", "is_teardown", "_can_skip_downstream", "reschedule", "mode"),
)
_DEFAULTS: Final = {
    "pool": "default_pool",
    "queue": "default",
    "on_failure_fail_dagrun": False,
    "wait_for_past_depends_before_skipping": False,
}
_UNSUPPORTED: Final = {
    "ExternalTaskSensor": (
        "waits for another DAG's run in Airflow's database",
        "replace the sensor with a dependency between the two jobs",
    ),
    "SubDagOperator": ("needs Airflow's scheduler", "replace the SubDAG with a task group"),
}


class Task:
    """A task of a serialized DAG. Its methods account for the fields that they use."""

    def __init__(self, fields: SourceFields):
        self.fields = fields
        self.id = str(fields["task_id"])
        self.type = str(fields.get("task_type") or fields.get("_task_type") or "")
        self.module = str(fields.get("_task_module") or "airflow.")
        self.rule = str(fields.get("trigger_rule") or "all_success")
        downstream = fields.get("downstream_task_ids") or fields.get("_downstream_task_ids") or ()
        self.downstream = [*dict.fromkeys(map(str, downstream))]
        self._has_hooks = any([fields.whole(name) for name in _HOOKS])  # noqa: C419 - reads all
        self._outlets = fields.whole("outlets")
        fields.ignore(*_DESCRIPTIVE, because="they only describe the task")
        fields.ignore(*_READ_BY_OPERATOR, because="they matter only if Airflow runs the task")
        fields.ignore(
            *map(str, fields.get("template_fields") or ()), because="Airflow renders them"
        )
        fields.ignore(
            *("priority_weight", "weight_rule", "pool_slots", "ignore_first_depends_on_past"),
            because="they only refine pools and depends_on_past, which are reported",
        )
        for name, value in _DEFAULTS.items():
            fields.accept(name, value)
        is_empty = fields.get("_is_empty") or fields.get("_is_dummy")
        self.is_empty = not self._has_hooks and bool(
            is_empty or self.type in ("EmptyOperator", "DummyOperator")
        )

    def refusal(self) -> tuple[str, str] | None:
        """Return why the task cannot run without Airflow's services and what to do, if so."""
        if self.module.endswith(".hitl"):
            return "waits for input in Airflow's web interface", "replace it with an approval step"
        return _UNSUPPORTED.get(self.type)

    def whole_dag_reason(self) -> str:
        """Return why the task cannot run separately from its DAG, or "" if it can."""
        fields, dependencies = self.fields, str(self.fields.whole("deps"))
        if any([fields.get("_is_mapped"), fields.get("_needs_expansion")]):
            return "runs once for each entry of a list"
        # Airflow 2 does not store whether an operator can skip other tasks.
        if fields.get("_can_skip_downstream") or re.search(
            "Branch|ShortCircuit|LatestOnly", self.type
        ):
            return "chooses which tasks run"
        if any([fields.get("is_setup"), fields.get("is_teardown")]):
            return "is a setup or teardown task"
        if fields.get("reschedule") or (
            "reschedule" not in fields and "ReadyToReschedule" in dependencies
        ):
            return "is a sensor that Airflow may reschedule"
        return "has its own retry policy" if fields.get("has_retry_policy") else ""

    def leave_to_dag_run(self) -> None:
        """Account for the settings that Airflow applies when it runs the whole DAG."""
        self.fields.ignore(*_READ_BY_DAG_RUN, because="Airflow applies them")
        arguments = self.fields.section("partial_kwargs")  # those of a mapped task
        by_scheduler = (*_DEFAULTS, "executor", "executor_config", "run_as_user")
        arguments.ignore(*{*arguments}.difference(by_scheduler), because="Airflow applies them")
        for name, value in _DEFAULTS.items():
            arguments.accept(name, value)

    def is_plain_command(self) -> bool:
        """Return whether the task is a Bash command that behaves the same without Airflow."""
        if self.type != "BashOperator" or not self.module.startswith("airflow."):
            return False
        command, env = self.fields.whole("bash_command"), self.fields.whole("env") or {}
        directory = str(self.fields.whole("cwd") or "/")
        return (
            isinstance(command, str)
            and isinstance(env, dict)
            and not self._has_hooks
            and not command.endswith((".sh", ".bash"))  # Airflow renders such a file as a template
            and directory.startswith("/")
            and not _MAY_SKIP.search(command)
            and not any(
                _NEEDS_AIRFLOW.search(str(text)) for text in (command, directory, *env.values())
            )
        )

    def command_step(self, options: ImportOptions) -> Document:
        """Convert a task for which `is_plain_command` is true to a step."""
        env = {str(name): str(value) for name, value in (self.fields.whole("env") or {}).items()}
        command, directory = self.fields.whole("bash_command"), self.fields.whole("cwd")
        settings = {
            "shell": "/bin/bash",
            "directory": directory,
            "env": options.secrets.extract_from_env(env),
        }
        if not options.place.connection:  # otherwise the connection determines the user
            settings["user"] = self.fields.get("run_as_user")
        run = command if directory else _IN_TEMPORARY_DIRECTORY + command
        kind, config = options.place.step(run, settings)
        return {"type": kind, "config": config} | self._limits(0)

    def airflow_step(self, dag_id: str, options: ImportOptions) -> Document:
        """Convert the task to a step that runs it in Airflow."""
        return airflow_step(options.place, dag_id, self.id) | self._limits(_STARTUP_S)

    def empty_step(self) -> Document:
        """Convert a task that does nothing to a step."""
        self.fields.ignore(
            *("retries", "retry_delay", "retry_exponential_backoff", "max_retry_delay"),
            *("execution_timeout", "pool", "queue", "run_as_user"),
            because="Airflow never starts an empty task",
        )
        return {"type": "join"}

    def _limits(self, startup_s: int) -> Document:
        """Return a step's timeout, retry policy and delivery guarantee."""
        timeout = self.fields.get("execution_timeout")
        retries = int(self.fields.get("retries") or 0)
        delay = max(1, int(self.fields.get("retry_delay", 300)))
        backoff = self.fields.get("retry_exponential_backoff")  # a factor since Airflow 3.2
        longest = int(self.fields.get("max_retry_delay") or _RETRY_DELAY_MAX_S)
        longest = max(1, min(longest, _RETRY_DELAY_MAX_S)) if backoff else delay
        return {
            "timeout": f"{max(1, int(timeout)) + startup_s}s" if timeout else NO_TIMEOUT,
            "retry_policy": {
                "max_attempts": min(retries + 1, _ATTEMPTS_MAX),
                "initial_interval": f"{min(delay, longest)}s",
                "max_interval": f"{longest}s",
                "multiplier": 2.0 if backoff is True else float(backoff or 1),
            },
        } | ({} if retries else {"guarantee": "at_most_once"})

    def depends_on_past(self) -> bool:
        """Return whether Airflow holds the task back until its previous run has succeeded."""
        return any([self.fields.get("depends_on_past"), self.fields.get("wait_for_downstream")])

    def differences(self) -> Iterator[str]:
        """Yield what is lost of the task, each as a phrase that its name can follow."""
        if not self.is_empty and self.fields.get("pool") not in (None, "default_pool"):
            yield f"the pool {self.fields['pool']} is not imported, so add a semaphore to"
        if self._outlets:
            yield "no job is started by the assets that these tasks update:"
        if self.type == "TriggerDagRunOperator":
            yield "the triggered DAG starts in Airflow, not in Chronos, so use a job step for"
        if int(self.fields.whole("retries") or 0) >= _ATTEMPTS_MAX:
            yield f"at most {_ATTEMPTS_MAX} attempts are made of"


def task_names(tasks: Sequence[Task]) -> str:
    """Return the first few IDs of these tasks, for a message."""
    return abridged_list([task.id for task in tasks], _NAMED_MAX)
