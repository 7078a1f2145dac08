"""Converts the schedules of serialized Airflow DAGs."""

from __future__ import annotations

from dataclasses import dataclass, replace
from datetime import UTC, datetime
from functools import partial
from typing import Any, Final
from zoneinfo import ZoneInfo

from app.features.imports.importers.importer import FireTimeSource
from app.features.imports.importers.source_fields import SourceFields
from engine.core.clock import SECOND_US, from_datetime, to_datetime
from engine.core.durations import format_duration
from engine.core.ids import Instant
from engine.timing.dialects import Dialect, accepting_dialects
from engine.timing.fields import DESCRIPTORS
from engine.timing.parse import MANUALLY

_ON_REQUEST: Final = {
    "OnceTimetable": "runs it once automatically",
    "ContinuousTimetable": "restarts it as soon as it ends",
}
_SUMMARIES: Final = {
    "@once": "OnceTimetable",
    "@continuous": "ContinuousTimetable",
    "asset": "AssetTriggeredTimetable",
    "dataset": "DatasetTriggeredTimetable",
}
_ON_ASSETS: Final = "does not run when its assets change: add a trigger to start it"


@dataclass(frozen=True, slots=True, kw_only=True)
class Timetable:
    """One schedule of an Airflow DAG, converted to the fields of a job.

    Attributes:
        display_text: the schedule as Airflow displays it.
        is_partitioned: whether Airflow's scheduler gives each run a partition key.
    """

    display_text: str = "None"
    schedule: str = MANUALLY
    timezone: str = "UTC"
    dialect: str = "debian"
    dst: str = "debian"
    fires: FireTimeSource | None = None
    differs: tuple[str, ...] = ()
    is_partitioned: bool = False


def timetables_of(dag: SourceFields) -> list[Timetable]:
    """Return the schedules of a DAG, or an empty list if the export has none."""
    zone = str(dag.get("timezone") or "UTC")
    if dag.get("timetable"):
        return _from_timetable(dag.section("timetable"), zone)
    for name in ("timetable_summary", "schedule_interval"):  # the REST API and CLI; Airflow 2
        if name in dag:
            return [_from_schedule_text(dag.whole(name), zone)]
    return []


def _from_timetable(timetable: SourceFields, zone: str) -> list[Timetable]:
    module, _, kind = str(timetable["__type"]).rpartition(".")
    if not module.startswith("airflow.timetables."):
        timetable.ignore("__var", because="the whole timetable is reported")
        return [_unsupported(kind)]
    params = timetable.section("__var")
    params.ignore("interval", because="Airflow calculates the data interval when a task runs")
    params.ignore("asset_condition", "dataset_condition", because="assets are reported")
    params.accept("run_immediately", False)
    if kind in ("CronPartitionTimetable", "PartitionedAssetTimetable"):
        return [Timetable(display_text=kind, is_partitioned=True)]
    if kind in ("AssetOrTimeSchedule", "DatasetOrTimeSchedule"):
        by_time = _from_timetable(params.section("timetable"), zone)
        return [replace(entry, differs=(*entry.differs, _ON_ASSETS)) for entry in by_time]
    if kind in ("CronTriggerTimetable", "CronDataIntervalTimetable"):
        return [_cron(str(params["expression"]), str(params.get("timezone") or zone))]
    if kind == "MultipleCronTriggerTimetable":
        zone, expressions = str(params.get("timezone") or zone), params["expressions"]
        note = "is one workflow for each cron expression, and each runs where their times coincide"
        differs = (note,) if len(expressions) > 1 else ()
        return [replace(_cron(str(entry), zone), differs=differs) for entry in expressions]
    if kind.startswith("Delta") and isinstance(delta := params.get("delta"), int | float):
        return [_every(delta)]
    if kind in ("NullTimetable", "PartitionedAtRuntime"):
        return [Timetable()]
    return [_unsupported(kind)]


def _unsupported(kind: str) -> Timetable:
    """Return a manual schedule in place of a timetable that has no equivalent."""
    if kind in _ON_REQUEST:
        note = f"runs only on request, whereas Airflow {_ON_REQUEST[kind]}"
    elif kind in ("AssetTriggeredTimetable", "DatasetTriggeredTimetable"):
        note = _ON_ASSETS
    else:
        note = f"runs only on request: its {kind} cannot be converted, so give the job a schedule"
    return Timetable(display_text=kind, differs=(note,))


def _from_schedule_text(written: Any, zone: str) -> Timetable:
    """Convert a schedule as Airflow displays it, or as Airflow 2 stores it."""
    if written in (None, "", "None", "Never, external triggers only"):
        return Timetable()
    if isinstance(written, int | float):
        return _every(written)
    text = DESCRIPTORS.get(str(written).lower(), str(written))
    if kind := _SUMMARIES.get(text.lower()):
        return _unsupported(kind)
    if not accepting_dialects(text):
        note = f"runs only on request: {text!r} is not a valid schedule, so give the job one"
        return Timetable(display_text=text, differs=(note,))
    return _cron(text, zone)


def _every(seconds: float) -> Timetable:
    period = format_duration(int(seconds * SECOND_US))
    note = f"runs every {period}, but does not continue from the time of its last run in Airflow"
    return Timetable(display_text=period, schedule=f"@every {period}", differs=(note,))


def _cron(expression: str, zone: str) -> Timetable:
    """Convert an Airflow cron expression, preferring the robfig (Go) dialect.

    That dialect treats the two day fields and open-ended steps as croniter does.
    """
    if len(expression.split()) > 5:
        note = (
            "runs only on request: Airflow reads the sixth field of its schedule as seconds, so "
            "give the job a schedule with the seconds first"
        )
        return Timetable(display_text=expression, differs=(note,))
    is_hourly = expression.split()[1:2] == ["*"]
    dialect = Dialect.ROBFIG if Dialect.ROBFIG in accepting_dialects(expression) else Dialect.DEBIAN
    return Timetable(
        display_text=expression,
        schedule=expression,
        timezone=zone,
        dialect=dialect,
        dst="both" if is_hourly else "shift",
        fires=partial(_fires, expression, zone, is_hourly),
    )


def _fires(
    expression: str, timezone: str, is_hourly: bool, instant: Instant, count: int
) -> list[Instant]:
    """Return the next fire times as Airflow computes them: croniter on local time.

    A repeated local time fires at its second occurrence. Hourly schedules follow elapsed time
    instead.
    """
    from croniter import croniter  # only nodes have it

    zone, cron, instants = ZoneInfo(timezone), croniter(expression), []
    instant -= instant % SECOND_US
    for _ in range(count):
        wall = to_datetime(instant).astimezone(zone).replace(tzinfo=None)
        following = cron.get_next(datetime, start_time=wall)
        if is_hourly:
            instant += int((following - wall).total_seconds()) * SECOND_US
        else:
            instant = _airflow_instant(following, zone)
        instants.append(instant)
    return instants


def _airflow_instant(wall: datetime, zone: ZoneInfo) -> Instant:
    """Convert a local time to an instant the way that Airflow does.

    A repeated time resolves to its second occurrence, and a skipped time to a later one.
    """
    second = wall.replace(tzinfo=zone, fold=1)
    local_time = second.astimezone(UTC).astimezone(zone).replace(tzinfo=None)
    return from_datetime(second if local_time == wall else wall.replace(tzinfo=zone))
