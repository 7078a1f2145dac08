"""Streams the state to and from snapshot lines, without a second full copy in memory.

Format 2 has one line with everything except the jobs, followed by lines of jobs, each job with its
next fire time and its last run. Format 3 is format 2 with resources, which a node that only knows
format 2 would silently lose.

In format 1, one line holds everything and each job id appears four times. It is only read.

Equal states produce equal lines: jobs are in log order, and derived data is not written.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from dataclasses import replace
from itertools import islice
from typing import Final

import msgspec

from engine.core.errors import Incompatible
from engine.core.ids import Instant, JobId
from engine.model.jobs.health import LastRun
from engine.model.jobs.interning import intern_jobs
from engine.model.jobs.job import Job
from engine.state.held_values import recount_values
from engine.state.migrations.conversion import add_typed_reasons
from engine.state.pause_index import index_pauses
from engine.state.referrers import index_steps
from engine.state.state import State

FORMAT: Final = 2
WITH_RESOURCES: Final = 3
JOBS_PER_LINE: Final = 1_000


class _JobRow(msgspec.Struct, array_like=True, gc=False):
    """One job in a snapshot, with its next fire time and its last run."""

    job: Job
    next_us: Instant | None
    last: LastRun | None


_encoder = msgspec.json.Encoder()
_heads = msgspec.json.Decoder(State)
_rows = msgspec.json.Decoder(list[_JobRow])


def encode_state(state: State) -> Iterator[bytes]:
    """Yield the canonical snapshot lines of a state."""
    batches = replace(state.batches, runs_by_trigger={}, size_by_trigger={})
    state = replace(
        state, by_name={}, run_by={}, pauses_by_job={}, batches=batches, held={}, held_by_run={}
    )
    form = WITH_RESOURCES if state.resources else FORMAT
    head = replace(state, format=form, jobs={}, next_us={}, last_runs={})
    yield _encoder.encode_lines([head])  # appending the newline would copy all values of open runs
    next_us, last_runs = state.next_us.get, state.last_runs.get
    rows = (_JobRow(job, next_us(key), last_runs(key)) for key, job in state.jobs.items())
    while part := list(islice(rows, JOBS_PER_LINE)):
        yield _encoder.encode(part) + b"\n"


def decode_state(lines: Iterable[bytes]) -> State:
    """Restore a state from its snapshot lines.

    Raises:
        Incompatible: the snapshot has an unknown format; upgrade this node.
    """
    remaining_lines = iter(lines)
    state = _heads.decode(next(remaining_lines))
    batches: Iterable[list[_JobRow]]
    if state.format in (FORMAT, WITH_RESOURCES):
        batches = map(_rows.decode, remaining_lines)
    elif state.format == 1:
        batches = [list(_jobs_of(state))]
        state.jobs, state.next_us, state.last_runs = {}, {}, {}
    else:
        raise Incompatible(f"snapshot format {state.format} is unknown to this node")
    state.format = FORMAT
    ids = {job_id: job_id for job_id in _remembered_ids(state)}
    moments: dict[Instant, Instant] = {}
    for rows in batches:
        intern_jobs([row.job for row in rows], ids)
        _add_jobs(state, rows, moments)
    if not state.records_work:
        add_typed_reasons(state)
    index_pauses(state)
    state.batches.recount()
    recount_values(state)
    return state


def _add_jobs(state: State, rows: list[_JobRow], moments: dict[Instant, Instant]) -> None:
    """Store jobs and index them. `moments` interns their next fire times."""
    for row in rows:
        job, fire_us = row.job, row.next_us
        key, spec = job.id, job.spec
        state.jobs[key] = job
        state.by_name.setdefault(spec.namespace, {})[spec.name] = key
        if spec.target is not None:
            index_steps(state, job)
        if fire_us is not None:
            state.next_us[key] = moments.setdefault(fire_us, fire_us)
        if row.last is not None:
            state.last_runs[key] = row.last


def _remembered_ids(state: State) -> Iterator[JobId]:
    """Yield the job ids in the stored results of requests that created many jobs."""
    for remembered in state.requests.values():
        if remembered.accepted and isinstance(remembered.accepted.value, list):
            yield from (value for value in remembered.accepted.value if isinstance(value, str))


def _jobs_of(state: State) -> Iterator[_JobRow]:
    for key, job in state.jobs.items():
        yield _JobRow(job, state.next_us.get(key), state.last_runs.get(key))
