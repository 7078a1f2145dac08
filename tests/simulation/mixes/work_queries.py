"""Answers the history's queries about work in Python, because DuckDB takes long to plan them.

Each function is named after its SQL file, and gets the rows of `executions` in log order.
"""

from __future__ import annotations

import json
from collections import defaultdict
from typing import Any

Row = dict[str, Any]
_REPEATS = ("replay", "backfill", "workflow")


def work_of_jobs(runs, *, jobs, starts, ends, ended_since, whole, outstanding, with_steps, most):
    assert not outstanding
    periods = dict(zip(jobs, zip(starts, ends, strict=True), strict=True))
    chosen = [
        run
        for run in runs
        if run["job_id"] in periods and run["completed_at"] >= ended_since
        if with_steps or run["trigger"] != "workflow"
        if run["trigger"] in ("replay", "backfill", "manual")
        or run["run_outcome"] != "succeeded"
        or run["job_id"] in whole
    ]
    stand_in_ids = {run["id"] for run in chosen if _is_stand_in(run)}
    found = [
        work
        for work in _work(chosen)
        if work["last"] >= periods[work["job_id"]][0] and work["due"] < periods[work["job_id"]][1]
        if with_steps or work["kind"] != "step"
        if work["key"] not in stand_in_ids or work["run_outcome"] == "succeeded"
    ]
    found.sort(key=lambda work: (work["due"], work["raft_index"]), reverse=True)
    return [(json.dumps(_record(work), separators=(",", ":")),) for work in found[:most]]


def work_before(runs, *, jobs, times):
    before, latest = dict(zip(jobs, times, strict=True)), defaultdict(int)
    for run in runs:
        job, at = run["job_id"], run["scheduled_time"]
        counts = run["trigger"] in ("schedule", "backfill") and run["run_outcome"] != "skipped"
        if counts and at < before.get(job, 0):
            latest[job] = max(latest[job], at)
    return [*latest.items()]


def work_lost(runs, *, outcome, since, until, most, **filters):
    assert outcome == "failed"
    assert not any(filters.values())
    chosen = [
        run
        for run in runs
        if run["completed_at"] >= since
        if run["trigger"] in (*_REPEATS, "manual") or run["run_outcome"] == outcome
    ]
    done = {run["work_key"] for run in chosen if run["decides_work"] and run["status"] == "success"}
    rows = [
        (
            *map(work.get, ("id", "job_id", "job_name", "namespace", "status")),
            work["error"] or work["reason"],
            work["cause_line"] or "",
            *map(work.get, ("status_code", "attempts", "trigger", "key", "fires", "due", "last")),
            work["completed_at"],
            work.get("lost_at") or work["completed_at"],
            *map(work.get, ("raft_index", "raft_pos")),
        )
        for work in _work(chosen)
        if work["run_outcome"] == outcome and work["completed_at"] < until
        if not (_is_stand_in(work) and work["work_key"] in done)
    ]
    return sorted(rows, key=lambda row: (row[-4], *row[-2:]), reverse=True)[:most]


def work_last_done(runs, *, jobs, since):
    chosen = [run for run in runs if run["job_id"] in jobs and run["scheduled_time"] > since]
    latest = defaultdict(int)
    for work in _work(chosen):
        if work["run_outcome"] == "succeeded" and not work["leaves_losses"]:
            latest[work["job_id"]] = max(latest[work["job_id"]], work["due"])
    return [*latest.items()]


def last_started_run(runs, *, job, work, run, since):
    return [
        (row["id"],)
        for row in runs
        if row["job_id"] == job and row["raft_index"] >= since and row["started_at"]
        if row["id"] == run or (row["work_key"] == work and row["trigger"] != "manual")
    ][-1:]


def stand_ins(runs, *, jobs, since):
    order = ["failed", "cancelled", "unknown", "success"]
    times = {run["id"]: int(run["work_key"].partition("@")[2]) for run in runs if _is_stand_in(run)}
    rows = [
        (run["job_id"], fire_us, run["id"], run["status"], run["raft_index"])
        for run in runs
        if run["job_id"] in jobs
        and (run["started_at"] or 0) >= since
        and run["started_at"]
        and not run["deviates"]
        if (fire_us := times.get(run["id"]) or times.get(run["work_key"]))
    ]
    return sorted(rows, key=lambda row: (order.index(row[3]), row[4]))


def replaced_results(runs, *, since, upstream, covering, done, wrong):
    times = defaultdict(list)
    for run in runs:
        is_recent = min(run["completed_at"], run["scheduled_time"]) >= since
        is_by_hand = run["trigger"] == "manual" and run["job_id"] in covering
        is_repeat = is_by_hand or run["trigger"] in ("replay", "backfill")
        is_repeat = is_repeat and run["status"] == "success"
        is_of_interest = run["reason_code"] == wrong or run["job_id"] in upstream
        if is_recent and is_repeat and is_of_interest and run["reason_code"] != done:
            times[run["job_id"]].append(run["scheduled_time"])
    return [(job, min(own), max(own)) for job, own in times.items()]


def run_starts(runs, *, ids, since):
    return [
        (run["id"], run["started_at"])
        for run in runs
        if run["id"] in ids and run["completed_at"] >= since and run["started_at"]
    ]


def _is_stand_in(run: Row) -> bool:
    return run["trigger"] == "manual" and bool(run["work_key"]) and not run["decides_work"]


QUERIES = (
    *(stand_ins, last_started_run, replaced_results, run_starts),
    *(work_of_jobs, work_before, work_lost, work_last_done),
)


def _work(runs: list[Row]) -> list[Row]:
    """Return the deciding run of each piece of work."""
    runs = [run for run in runs if "." not in run["job_id"] and run["fires"] != 0]
    repeats = _repeats(runs)
    works = [*repeats]
    for run in runs:
        own = [work for work in repeats if work["job_id"] == run["job_id"]]
        if run["trigger"] == "schedule":
            works += _unrepeated(run, [work for work in own if work["kind"] == "fire_time"])
        elif run["trigger"] not in _REPEATS and all(work["key"] != run["id"] for work in own):
            works.append(_piece(run, run["id"], "request", *_times(run)[0]))
    return works


def _repeats(runs: list[Row]) -> list[Row]:
    latest, lost_at = {}, defaultdict(int)
    for run in runs:
        if run["trigger"] in _REPEATS and run["decides_work"]:
            key, (due, original) = run["work_key"], _times(run)[0]
            kind = "step" if "/" in key else "fire_time" if "@" in key else "request"
            if kind == "fire_time" and not run["fire_times"]:
                due = original = int(key.partition("@")[2])
            if run["trigger"] != "replay":
                lost_at[key] = max(lost_at[key], run["completed_at"])
            work = _piece(run, key, kind, due, original) | {"lost_at": lost_at[key]}
            latest[run["job_id"], original if kind == "fire_time" else key] = work
    return [*latest.values()]


def _unrepeated(run: Row, repeats: list[Row]) -> list[Row]:
    """Return what remains of a scheduled run or skip, given its job's repeated fire times."""
    job, first, last = run["job_id"], run["scheduled_time"], run["scheduled_until"]
    if (run["fires"] or 1) > 1 and not run["fire_times"]:
        fires = run["fires"] - sum(first <= work["due"] <= last for work in repeats)
        whole = _piece(run, f"{job}@{first}..{last}", "fire_time", first, first)
        return [whole | {"last": last, "fires": fires}] if fires > 0 else []
    return [
        _piece(run, f"{job}@{due}", "fire_time", due, original)
        for due, original in _times(run)
        if not any(work["due"] == due or work["original"] == original for work in repeats)
    ]


def _times(run: Row) -> list[list[int]]:
    return json.loads(run["fire_times"]) if run["fire_times"] else [[run["scheduled_time"]] * 2]


def _piece(run: Row, key: str, kind: str, due: int, original: int) -> Row:
    return run | {
        "key": key,
        "kind": kind,
        "due": due,
        "last": due,
        "original": original,
        "fires": 1,
    }


def _record(work: Row) -> Row:
    return {
        "key": work["key"],
        "job_id": work["job_id"],
        "fire_us": work["due"],
        "last_us": work["last"],
        "fires": work["fires"],
        "original_us": 0 if work["original"] == work["due"] else work["original"],
        "cause": {"fire_time": "schedule", "step": "workflow"}.get(work["kind"], work["trigger"]),
        "outcome": work["run_outcome"],
        "status": work["status"],
        "run": work["id"],
        "reason": work["cause_line"] or work["reason"] or "",
        "reason_code": work["reason_code"] or None,
        "is_repeated": work["trigger"] in ("replay", "backfill"),
        "decided_us": work["completed_at"],
        "decided_index": work["raft_index"],
    }
