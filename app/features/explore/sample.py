"""Reads a sample of the selected and the other runs of a chart, with what is known about each."""

# users' text is quoted
from __future__ import annotations

from dataclasses import dataclass
from typing import Any, Final, NamedTuple

import orjson

from analytics.charts.aggregation import RunSql
from analytics.charts.period import Period
from analytics.charts.view_sql import grouping_sql, points_sql, recorded_since
from engine.core.clock import MINUTE_US
from engine.model.run_view import GROUPINGS, MEASURES, RunView

SAMPLE_RUNS: Final = 1_000
"""About how many runs of each side are compared."""
OTHERS_OF_JOB_MIN: Final = 4
NEIGHBORS_MAX: Final = 200
NUMBERS: Final = ("duration", "lateness", "attempts", "cpu", "memory")
# A uniform sample shows which jobs were selected. It may have few other runs of those jobs, so a
# second one has as many others of each job as that has selected runs.
_SAMPLED: Final = """
WITH points AS NOT MATERIALIZED (
  SELECT *, coalesce({is_selected}, false) AS is_selected FROM ({points})
),
rates AS (
  SELECT job_id, count(*) FILTER (is_selected AND hash(id) % {selected_one_in} = 0) AS own,
    ceil(count(*) FILTER (NOT is_selected) / greatest({others_min}, own * {ratio}))::UBIGINT
      AS one_in
  FROM points GROUP BY 1 HAVING own > 0 AND one_in > 0
),
sampled AS MATERIALIZED (
  SELECT *, hash(id) % if(is_selected, {selected_one_in}, {others_one_in}) = 0 AS is_uniform,
    one_in IS NOT NULL AND if(is_selected, is_uniform, hash(id) % one_in = 0) AS is_paired
  FROM points LEFT JOIN rates USING (job_id) WHERE is_uniform OR is_paired
),
paired AS (FROM sampled WHERE is_paired)
"""
_RUNS: Final = """
SELECT id, job_id, job_version, local_start::VARCHAR, is_selected, is_uniform, is_paired,
  properties, metrics, inputs, outputs, code
FROM sampled
LEFT JOIN (
  SELECT execution_id AS id, json_group_object(name, value)::VARCHAR AS metrics FROM run_metrics
  WHERE {days} AND execution_id IN (SELECT id FROM paired) GROUP BY 1
) USING (id)
LEFT JOIN (
  SELECT execution_id AS id, json_group_object(key, left(atom ->> '$', 200))::VARCHAR AS inputs
  FROM (FROM run_contexts WHERE {days} AND execution_id IN (SELECT id FROM paired)),
    json_each(data, '$.inputs')
  GROUP BY 1  -- a sensitive input is an object, which has no atom
) USING (id)
LEFT JOIN (
  SELECT execution_id AS id, json_group_object(key, left(atom ->> '$', 200))::VARCHAR AS outputs
  FROM (
    FROM attempt_reports
    WHERE {days} AND (execution_id, attempt) IN (SELECT (id, attempts) FROM paired)
  ), json_each(outputs)
  GROUP BY 1
) USING (id)
LEFT JOIN (
  SELECT job_id AS versioned_id, version,
    any_value([namespace, config ->> '$.code.digest', config ->> '$.code.commit']) AS code
  FROM job_versions WHERE job_id IN (SELECT split_part(job_id, '.', 1) FROM paired)
    AND (config ->> '$.code.digest') IS NOT NULL
  GROUP BY 1, 2
) ON versioned_id = split_part(job_id, '.', 1) AND version = job_version
ORDER BY id
"""
# A slow run would meet more jobs merely by being slow, so each counts with its job's usual length.
_NEIGHBORS: Final = """
SELECT other.job, list(DISTINCT own.id)
FROM (
  SELECT job_id, job, {place} AS place, epoch_us(started_at) AS start_us,
    epoch_us(completed_at) AS end_us, {slots}
  FROM runs WHERE {days} AND is_run
) AS other JOIN (
  SELECT *, {slots} FROM (
    SELECT id, job_id, {place} AS place, epoch_us(started_at) AS start_us,
      start_us + (1000 * quantile_cont(duration_ms, 0.25) OVER (PARTITION BY job_id))::BIGINT
        AS end_us
    FROM paired
  )
) AS own USING (place, slot)
WHERE other.job_id <> own.job_id AND other.start_us <= own.end_us AND own.start_us < other.end_us
GROUP BY 1 HAVING count(DISTINCT own.id) < (SELECT count(*) FROM paired)
ORDER BY count(DISTINCT own.id) DESC, 1 LIMIT {limit}
"""
_PLACE: Final = """coalesce(
  nullif(if(method = 'RUN', '', regexp_extract(url, '^[^:/]+://(?:[^/]*@)?([^/?#]+)', 1)), ''),
  'machine ' || node_id
)"""
"""The server that a run calls, or else its machine. An import counts as one machine."""
_SLOT_US: Final = 10 * MINUTE_US
_SLOTS: Final = f"unnest(generate_series(start_us // {_SLOT_US}, end_us // {_SLOT_US})) AS slot"


class RunCode(NamedTuple):
    """The packed code of a job's version."""

    namespace: str
    digest: str
    commit: str | None


@dataclass(frozen=True, slots=True)
class SampledRun:
    """A run of a sample. Only those that are compared within their job have the last four fields.

    Attributes:
        local_start: in the chart's time zone, in ISO format.
        properties: its value for each of `GROUPINGS` and `NUMBERS`.
        outputs: those that are not metrics.
    """

    id: str
    job_id: str
    version: int
    local_start: str
    is_selected: bool
    properties: dict[str, Any]
    metrics: dict[str, float | None]
    inputs: dict[str, str | None]
    outputs: dict[str, str | None]
    code: RunCode | None


class Sample(NamedTuple):
    """Samples of a chart's runs.

    Attributes:
        uniform: runs of all jobs.
        paired: runs of the jobs that have both selected and other runs.
        neighbors: for jobs on the same machine or target, the paired runs beside which they ran.
    """

    uniform: list[SampledRun]
    paired: list[SampledRun]
    neighbors: dict[str, set[str]]


def read_sample(
    run: RunSql, view: RunView, period: Period, is_selected: str, selected: int, others: int
) -> Sample:
    """Read the samples. `is_selected` is a condition on the view's points, true for `selected`."""
    values = [f"'{name}': {grouping_sql(name)}" for name in GROUPINGS]
    values += [f"'{name}': {MEASURES[name].sql}" for name in NUMBERS]
    columns = "job_version, started_at, duration_ms, attempts, node_id, url, method"
    selected_one_in, others_one_in = (-(-count // SAMPLE_RUNS) for count in (selected, others))
    sampled = _SAMPLED.format(
        points=points_sql(view, period, columns, f"{{{', '.join(values)}}} AS properties"),
        is_selected=is_selected,
        selected_one_in=selected_one_in,
        others_one_in=others_one_in,
        others_min=OTHERS_OF_JOB_MIN,
        ratio=SAMPLE_RUNS * selected_one_in / selected,
    )
    days, uniform, paired = recorded_since(period.since_us), [], []
    for row in run(sampled + _RUNS.format(days=days)):
        run_id, job_id, version, start, is_own, is_uniform, is_paired, properties, *texts, code = (
            row
        )
        metrics, inputs, outputs = (orjson.loads(text or "{}") for text in texts)
        sampled_run = SampledRun(
            id=run_id,
            job_id=job_id,
            version=version,
            local_start=start,
            is_selected=is_own,
            properties=properties,
            metrics=metrics,
            inputs=inputs,
            outputs={name: text for name, text in outputs.items() if name not in metrics},
            code=RunCode(*code) if code else None,
        )
        if is_uniform:
            uniform.append(sampled_run)
        if is_paired:
            paired.append(sampled_run)
    # By chance, the sample may have none of a job's other runs.
    with_others = {each.job_id for each in paired if not each.is_selected}
    paired = [each for each in paired if each.job_id in with_others]
    query = _NEIGHBORS.format(days=days, place=_PLACE, slots=_SLOTS, limit=NEIGHBORS_MAX)
    neighbors = {job: set(runs) for job, runs in run(sampled + query)} if paired else {}
    return Sample(uniform, paired, neighbors)
