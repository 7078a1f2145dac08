"""Decides which worker watches an adopted machine, and raises the alarms about what it reports."""

from __future__ import annotations

from collections.abc import Iterator
from itertools import groupby, islice
from typing import Final

from app.features.imports.adoption.holds import hold_of
from engine.core.alarms import Alarm, AlarmCode
from engine.core.english import counted
from engine.core.ids import Instant
from engine.model.adoption import Adoption
from engine.state.view import View
from engine.state.worker_registry import Worker

FILE_ALARMS_MAX: Final = 20
FILES_NAMED: Final = 5


def watching_worker(view: View, adoption: Adoption) -> Worker | None:
    """Return a machine's worker, unless it is gone or is not the one that was given this task."""
    worker = view.worker(adoption.worker)
    if worker is None or not worker.machine:
        return None
    is_same = worker.by == adoption.worker_key and f"host={adoption.host}" in worker.labels
    return worker if is_same and adoption.namespace in worker.scope else None


def adoption_alarms(view: View, adoption: Adoption, now: Instant) -> Iterator[Alarm]:
    """Yield a machine's alarms. While it has no worker, what that has reported is left out."""
    host, status = adoption.host, adoption.status
    command = "chronosctl cron adopt" + (" --follow" if adoption.follows else "")
    if adoption.namespace != "default":
        command += f" -n {adoption.namespace}"

    def alarm(code: AlarmCode, message: str, subject: str = host) -> Alarm:
        return Alarm(code, message, subject, adoption.namespace)

    for job in filter(None, map(view.job, status.jobs)):
        if job.enabled and (hold := hold_of(view, adoption, job, now)):
            name = f"{job.namespace}/{job.name}"
            yield alarm(
                AlarmCode.CRONTAB_LINE_HELD,
                f"{name} in {status.jobs[job.id]} on {host} is held: {hold.note}; to run it, use "
                f"chronosctl job resume {name}, or to keep it off, chronosctl job disable {name}",
                f"{host}:{job.id}",
            )
    if watching_worker(view, adoption) is None:
        # The machine has a worker, but not the one that was trusted with its crontabs.
        if any(f"host={host}" in worker.labels and not worker.is_lost for worker in view.workers()):
            yield alarm(
                AlarmCode.CRONTABS_NOT_WATCHED,
                f"the crontabs of {host} are not watched: its worker has another name, key or "
                f"release than at the adoption; run {command} there",
            )
        return
    if status.is_cron_running and status.jobs:
        yield alarm(
            AlarmCode.CRON_RUNNING,
            f"cron is running on {host}: Chronos leaves the lines to it, and records no results; "
            f"to stop cron, run {command} there, or to keep it, chronosctl cron restore",
        )
    if files := status.changed_files:
        more = f" and {len(files) - FILES_NAMED} more" if len(files) > FILES_NAMED else ""
        yield alarm(
            AlarmCode.CRONTAB_CHANGED,
            f"crontabs on {host} have changed since they were copied: "
            f"{', '.join(files[:FILES_NAMED])}{more}; to apply that, run {command} there, with "
            "--follow to apply all later changes too",
        )
    # A file with several bad lines raises one alarm.
    by_file = groupby(status.problems if adoption.follows else (), lambda problem: problem.file)
    for file, (first, *others) in islice(by_file, FILE_ALARMS_MAX):
        subject = f"line {first.line} of {file}" if first.line else file
        more = f" (and {counted(len(others), 'other line')})" if others else ""
        message = f"{subject} on {host} cannot run{more}: {first.reason}"
        yield alarm(AlarmCode.CRONTAB_PROBLEM, message, f"{host}:{file}")
