"""Imports Airflow DAGs as workflows with the same task graph."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from functools import partial
from typing import Any, Final

from app.features.imports.importers.airflow_graph import TaskGraph, steps_of
from app.features.imports.importers.airflow_tasks import NO_TIMEOUT, Task
from app.features.imports.importers.airflow_timetables import Timetable, timetables_of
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
from app.features.imports.importers.source_fields import SourceFields
from engine.core.clock import SECOND_US, rfc3339
from engine.model.jobs.job import Document
from engine.model.workflows.workflow_document import as_job
from engine.timing.parse import MANUALLY

_TEXT_FIELDS: Final = (
    *("dag_id", "task_id", "downstream_task_ids"),
    *("description", "bash_command", "env.*"),
)
_EXPORT: Final = (
    'psql airflow -Atc "SELECT DISTINCT ON (dag_id) data::jsonb || '
    "jsonb_build_object('is_paused', is_paused) FROM serialized_dag JOIN dag USING (dag_id) "
    'ORDER BY dag_id, last_updated DESC" > dags.json'
)
_WRAPPED_TYPES: Final = ("dict", "timedelta", "datetime", "set", "operator")
_DEFAULT_LIMIT: Final = 16
"""Airflow's default for the active runs, and for the active tasks, of a DAG."""
_DESCRIPTIVE: Final = (
    *("dag_id", "_dag_id", "dag_display_name", "_dag_display_property_value", "doc_md", "tags"),
    *("owners", "owner_links", "edge_info", "orientation", "_default_view", "access_control"),
    *("_access_control", "fileloc", "relative_fileloc", "_processor_dags_folder"),
)


def _read(files: Sequence[ImportFile], options: ImportOptions) -> Iterator[SourceJob]:
    seen_names: set[str] = set()
    for document in documents_of(files, options.encoding, _TEXT_FIELDS):
        if not isinstance(document, dict):
            continue
        rows = document["dags"] if isinstance(document.get("dags"), list) else [document]
        for row in (entry for entry in rows if isinstance(entry, dict)):
            dag = row.get("dag", row)
            dag_fields = dag if isinstance(dag, dict) else {}
            name = str(dag_fields.get("dag_id") or dag_fields.get("_dag_id") or "")
            if name and name not in seen_names:
                seen_names.add(name)
                yield from convert_or_refuse(name, partial(_convert_dag, name, row, options))


def _unwrap_types(value: Any) -> Any:
    """Remove the `__type` and `__var` wrappers that Airflow adds to serialized values."""
    if isinstance(value, list):
        return [_unwrap_types(item) for item in value]
    if not isinstance(value, dict):
        return value
    if value.keys() == {"__type", "__var"} and value["__type"] in _WRAPPED_TYPES:
        return _unwrap_types(value["__var"])
    return {name: _unwrap_types(item) for name, item in value.items()}


def _convert_dag(name: str, exported: Document, options: ImportOptions) -> Iterator[SourceJob]:
    """Yield one workflow for each schedule of a DAG."""
    row = SourceFields(_unwrap_types(exported))
    row.accept("__version", 1, 2, 3)
    dag = row.section("dag") if "dag" in row else row
    timetables = timetables_of(dag)
    tasks = _tasks_of(dag, row.section("client_defaults").whole("tasks") or {})
    if refusal := _refusal(timetables, tasks):
        yield refused_job(name, *refusal)
        return
    graph = steps_of(name, tasks, options)
    differs = (*graph.differs, *_dag_differences(dag, graph))
    is_airflow_2 = exported.get("__version") == 1  # which omits catchup if it is the default
    catches_up = dag.get("catchup", is_airflow_2) is True
    is_paused, notes = _paused_state(row, dag)
    bounds = _bounds(dag, tasks)
    failure_limit = dag.get("max_consecutive_failed_dag_runs")
    for number, timetable in enumerate(timetables, 1):
        is_manual = timetable.schedule == MANUALLY
        concurrency, overlap = _concurrency(dag, graph, runs_every_time=catches_up or is_manual)
        timeout = dag.get("dagrun_timeout")
        document = {
            "name": name,
            "description": str(dag.get("description") or dag.get("_description") or f"DAG {name}"),
            "schedule": timetable.schedule,
            "timezone": timetable.timezone,
            "dialect": timetable.dialect,
            "dst": timetable.dst,
            "concurrency": concurrency,
            "missed_run_policy": "execute_all" if catches_up else "execute_one",
            "timeout": f"{int(timeout)}s" if timeout else NO_TIMEOUT,
            **({} if is_manual else bounds),
            **({"pause_after_failures": failure_limit} if failure_limit else {}),
            **graph.workflow,
        }
        yield SourceJob(
            name=name if number == 1 else f"{name} ({number})",
            schedule=timetable.display_text,
            document=as_job(document),
            differs=(*timetable.differs, *differs, *overlap),
            sources=(row, *(task.fields for task in tasks)),
            notes=notes,
            remarks=_remarks(graph.workflow),
            fires=timetable.fires,
            is_off=is_paused,
        )


def _remarks(workflow: Document) -> tuple[str, ...]:
    """Return the remark about each kind of command that a workflow has."""
    configs = (node.get("config", {}) for node in workflow["nodes"].values())
    remarks = (
        _RUNNER_REMARK if "AIRFLOW_RUNNER" in config.get("env", {}) else _BASH_REMARK
        for config in configs
        if "run" in config
    )
    return tuple(dict.fromkeys(remarks))


def _tasks_of(dag: SourceFields, defaults: Document) -> list[Task]:
    return [
        Task(SourceFields({**defaults, **task}, f"tasks.{task['task_id']}"))
        for task in dag.whole("tasks") or ()
    ]


def _refusal(timetables: Sequence[Timetable], tasks: Sequence[Task]) -> tuple[str, str] | None:
    """Return why a DAG cannot be imported and what to do about it, if so."""
    if not timetables:
        return "has no schedule and no tasks in this file", f"export it with: {_EXPORT}"
    if any(timetable.is_partitioned for timetable in timetables):
        reason = "runs once for each partition, and only Airflow's scheduler supplies their keys"
        return reason, "keep it in Airflow, or give it a schedule without partitions"
    for task in tasks:
        if refusal := task.refusal():
            return f"has the task {task.id}, which {refusal[0]}", refusal[1]
    return None


def _dag_differences(dag: SourceFields, graph: TaskGraph) -> Iterator[str]:
    """Account for the DAG's settings that no field of the job corresponds to."""
    dag.ignore(*_DESCRIPTIVE, because="they describe the DAG, or concern Airflow's interface")
    dag.ignore(
        *("default_args", "task_group", "_task_group", "dag_dependencies", "dataset_triggers"),
        because="the tasks and the timetable have the same information",
    )
    dag.ignore(
        *("render_template_as_native_obj", "disable_bundle_versioning"),
        "rerun_with_latest_version",
        because="they concern how Airflow loads and renders the tasks that it runs",
    )
    for name in ("fail_fast", "fail_stop", "has_on_success_callback", "has_on_failure_callback"):
        dag.accept(name, False)
    if dag.whole("params"):
        yield "always uses the default values of its params, which a manual run cannot change"
    limit = dag.get("max_active_tasks") or dag.get("_max_active_tasks") or _DEFAULT_LIMIT
    if graph.width > limit:
        yield f"may run {graph.width} tasks at a time, whereas Airflow runs at most {limit}"


def _concurrency(
    dag: SourceFields, graph: TaskGraph, *, runs_every_time: bool
) -> tuple[str, tuple[str, ...]]:
    """Return the job's concurrency policy, and how it differs from the DAG's."""
    limit = int(dag.get("max_active_runs", _DEFAULT_LIMIT))
    if limit == 1 and not runs_every_time:
        note = "skips a fire time during its previous run, whereas Airflow starts that run late"
        return "forbid", (note,)
    if limit == 1 or graph.is_sequential:
        return "queue", ()
    note = f"does not limit its concurrent runs to {limit}: add a semaphore to do so"
    return "allow", () if limit == _DEFAULT_LIMIT else (note,)


def _paused_state(row: SourceFields, dag: SourceFields) -> tuple[bool, tuple[str, ...]]:
    """Return whether a DAG is paused, with a note if the export does not say."""
    at_first = dag.get("is_paused_upon_creation")
    if (is_paused := row.get("is_paused", dag.get("is_paused"))) is not None:
        return str(is_paused).lower() == "true", ()
    note = "the export does not say whether it is paused in Airflow, so check before you enable it"
    return at_first is True, (note,)


def _bounds(dag: SourceFields, tasks: Sequence[Task]) -> Document:
    """Return the job's start and end. A task's own dates are left to be reported."""
    bounds, defaults = {}, dag.whole("default_args") or {}
    for field, name in (("starts_at", "start_date"), ("ends_at", "end_date")):
        timestamp = dag.get(name, defaults.get(name))
        if isinstance(timestamp, int | float):
            bounds[field] = rfc3339(int(max(timestamp, 1) * SECOND_US))
            for task in tasks:
                task.fields.accept(name, timestamp)
    return bounds


_BASH_REMARK: Final = (
    "plain Bash tasks become commands, which do not inherit Airflow's environment variables, and "
    "fail with any exit status but 0"
)
_RUNNER_REMARK: Final = (
    "tasks other than plain Bash tasks run where Airflow is installed: link /usr/bin/airflow to "
    "it, keep the DAG files there, and pause the DAGs in Airflow"
)

importers.register("airflow")(
    Importer(
        title="Airflow",
        things="DAGs",
        export=(_EXPORT,),
        read=_read,
        runs_by="command",
    )
)
