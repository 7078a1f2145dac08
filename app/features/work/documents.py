"""Formats work and repairs for the API."""

from __future__ import annotations

from collections import Counter

from app.features.work import schemas
from engine.core.clock import rfc3339
from engine.core.ids import Instant, JobId
from engine.model.runs.context import Trigger
from engine.model.runs.repair import ItemState, Repair
from engine.model.runs.work import WorkRecord
from engine.state.view import View
from engine.timing.periods import Dates


def work_identity(
    view: View, key: str, job_id: JobId, fire_us: Instant, zone: str = "", original_us: Instant = 0
) -> schemas.WorkIdentity:
    """Return the fields that name a piece of work."""
    job = view.job(job_id)
    dates = job.dates if job else Dates(None, "UTC")
    if zone and not dates.covers_at(fire_us):
        dates = Dates(None, zone)
    return {
        "work": key,
        "job_id": job_id,
        "job": f"{job.namespace}/{job.name}" if job else "",
        "scheduled_time": rfc3339(fire_us),
        "date": str(dates.date_of(fire_us, original_us)),
        "timezone": dates.zone_at(fire_us),
    }


def work_document(view: View, work: WorkRecord, out_of_date: str = "") -> schemas.Work:
    """Return a piece of work with its outcome. `out_of_date` says why it is, if it is."""
    is_step = work.cause is Trigger.WORKFLOW
    return {
        **work_identity(view, work.key, work.job_id, work.fire_us, original_us=work.original_us),
        "kind": "fire_time" if work.cause.has_fire_time else "step" if is_step else "request",
        "fire_time": rfc3339(work.original_us or work.fire_us),
        "fires": work.fires,
        "last_fire_time": rfc3339(work.last_us) if work.is_range else None,
        "outcome": work.outcome.value,
        "execution_id": work.run,
        "is_repeated": work.is_repeated,
        "is_out_of_date": bool(out_of_date),
        "reason": out_of_date or work.reason,
        "completed_at": rfc3339(work.decided_us or None),
    }


def repair_summary(view: View, repair: Repair) -> schemas.RepairSummary:
    """Return a repair's progress without its items."""
    jobs = map(view.job, dict.fromkeys(item.job_id for item in repair.items.values()))
    return {
        "id": repair.id,
        "state": _state(repair),
        "total": len(repair.items),
        "counts": dict(Counter(item.state.value for item in repair.items.values())),
        "jobs": [f"{job.namespace}/{job.name}" for job in jobs if job],
        "note": repair.note,
        "by": repair.by,
        "started_at": rfc3339(repair.started_us or None),
        "ended_at": rfc3339(repair.ended_us),
    }


def _state(repair: Repair) -> schemas.RepairState:
    if repair.is_cancelled:
        return "cancelled"
    if repair.ended_us is None:
        return "running" if repair.started_us else "planned"
    is_complete = all(item.state is ItemState.SUCCEEDED for item in repair.items.values())
    return "succeeded" if is_complete else "failed"


def repair_document(view: View, repair: Repair) -> schemas.RepairDetail:
    """Return a repair with its items."""
    items: list[schemas.RepairItem] = [
        {
            **work_identity(view, item.work, item.job_id, item.fire_us, item.timezone),
            "action": item.action.value,
            "state": item.state.value,
            "execution_id": item.run,
            "reason": item.reason,
            "inputs": {},
            "may_ignore_date": False,
            "is_out_of_date": False,
        }
        for item in repair.items.values()
    ]
    takes_turns = any(item.turn for item in repair.items.values())
    return {
        **repair_summary(view, repair),
        "items": items,
        "takes_turns": takes_turns,
        "left_out": [],
        "plan": "",
    }
