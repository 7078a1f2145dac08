"""Reads the results of the runs that a canary split between two versions of a job."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from engine.core.ids import JobId
from engine.history.readable import Readable
from engine.history.storage.sqlfiles import sql
from engine.model.jobs.canary import Canary
from engine.state.view import View

if TYPE_CHECKING:
    import pyarrow as pa

RUNS_MAX: Final = 100_000
"""Maximum runs read for both versions. That gives 1,000 runs of a version with a 1% share."""


def canary_version_runs(history: Readable, view: View, job_id: JobId, canary: Canary) -> pa.Table:
    """Return a canary's runs so far: `is_new`, `went_well`, `started_us` and `took_ms`.

    For a trial, these are the runs at the times in which its two schedules differ. If it blames
    another job, `applies` marks the runs that met that job, or would have at the old time.
    """
    parameters = {
        "job_id": job_id,
        "since": canary.begun_us[0],
        "base": canary.base,
        "version": canary.version,
        "is_trial": canary.rule.trial is not None,
        "most": RUNS_MAX,
    }
    with history.cursor() as db:
        runs = db.sql(sql("canary_runs"), params=parameters).to_arrow_table()
    job, trial = view.job(job_id), canary.rule.trial
    if job is None or trial is None or not len(runs):
        return runs
    move = view.move_to(view.requested_version(job), job.spec.schedule, is_later=trial.is_later)
    times = runs["at_us"].to_pylist()
    fires = view.fires(job)
    for row, position in enumerate(runs["position"].to_pylist()):
        if position:
            times[row] = fires.next_after(times[row - 1]) or times[row - 1]
    is_old, is_new = (
        [schedule.next_after(at_us - 1) == at_us for at_us in times]
        for schedule in (move.old, move.new)
    )
    runs = runs.drop_columns("is_new").append_column("is_new", [is_new])
    if (claim := canary.rule.claim) and claim.neighbour:
        starts = zip(runs["started_us"].to_pylist(), is_new, strict=True)
        parameters = {
            "job_id": claim.neighbour,
            "since": canary.begun_us[0],
            "starts": [at_us - has_moved * claim.shift_us for at_us, has_moved in starts],
            "length": claim.length_us,
        }
        with history.cursor() as db:
            found = db.sql(sql("trial_claim_applies"), params=parameters).to_arrow_table()
        runs = runs.append_column("applies", found["applies"])
    return runs.filter([old != new for old, new in zip(is_old, is_new, strict=True)])
