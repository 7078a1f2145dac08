-- The usage and cost of runs that ended in [$since, $until): by job and version, by local day, and by shared
-- machines. Amounts are integers in 10^-15 dollars, so that parts add up exactly. Usage is rounded up per
-- meter. There are few meters, so runs are summed before they are priced. The last attempt of a retried run
-- counts as work, and earlier ones as retries. An attempt in cold storage is assumed to have taken as long as
-- a run that succeeded on its first attempt.
WITH charges AS (
    SELECT unnest(range(len($per_ms::BIGINT[])))::INTEGER AS charge,
        unnest($per_ms::BIGINT[]) AS per_ms, unnest($per_call::BIGINT[]) AS per_call,
        unnest($per_out::BIGINT[]) AS per_out, unnest($per_late_ms::BIGINT[]) AS per_late_ms,
        unnest($step_ms::BIGINT[]) AS step_ms, unnest($least_ms::BIGINT[]) AS least_ms,
        unnest($pool::INTEGER[]) AS pool
),
charged AS (
    SELECT unnest($jobs::VARCHAR[]) AS job_id, unnest($versions::INTEGER[]) AS job_version,
        unnest($charges::INTEGER[]) AS charge
),
meters AS (SELECT DISTINCT step_ms, least_ms FROM charges),
pools AS (
    SELECT unnest($pools::INTEGER[]) AS pool, unnest($days::INTEGER[]) AS day,
        unnest($paid::BIGINT[]) AS paid, unnest($room_ms::BIGINT[]) AS room_ms
),
once AS (
    SELECT job_id, job_version, (epoch_us(completed_at) + $shift) // 86400000000 AS day,
        step_ms, least_ms, count(*) AS runs,
        sum(greatest(ceil(duration_ms / step_ms) * step_ms, least_ms))::BIGINT AS busy_ms,
        sum(greatest(delay_ms, 0)::BIGINT)::BIGINT AS late_ms
    FROM {all_runs} CROSS JOIN meters
    WHERE completed_at >= make_timestamp($since) AND completed_at < make_timestamp($until)
        AND attempts = 1 AND is_run {only_some}
    GROUP BY ALL
),
retried AS (
    SELECT id, job_id, job_version, (epoch_us(completed_at) + $shift) // 86400000000 AS day,
        attempts, greatest(duration_ms, 0) AS lasted_ms, greatest(delay_ms, 0)::BIGINT AS late_ms
    FROM {all_runs}
    WHERE completed_at >= make_timestamp($since) AND completed_at < make_timestamp($until)
        AND attempts > 1 AND is_run {only_some}
),
tries AS (
    SELECT execution_id AS id, step_ms, least_ms, sum(greatest(duration_ms, 0)) AS took_ms,
        sum(greatest(ceil(duration_ms / step_ms) * step_ms, least_ms))::BIGINT AS all_ms,
        arg_max(greatest(ceil(duration_ms / step_ms) * step_ms, least_ms), attempt)::BIGINT
            AS last_ms
    FROM attempts CROSS JOIN meters
    WHERE completed_at >= make_timestamp($since_attempts)
        AND completed_at < make_timestamp($until_attempts)
        AND execution_id IN (SELECT id FROM retried)
    GROUP BY ALL
),
again AS (
    SELECT job_id, job_version, day, step_ms, least_ms, count(*) AS runs,
        sum(attempts)::BIGINT AS attempts, coalesce(sum(last_ms), 0)::BIGINT AS busy_ms,
        coalesce(sum(all_ms - last_ms), 0)::BIGINT AS again_ms,
        sum(late_ms + greatest(lasted_ms - coalesce(took_ms, lasted_ms), 0)::BIGINT)::BIGINT
            AS late_ms,
        count(*) FILTER (last_ms IS NULL) AS gone,
        coalesce(sum(attempts) FILTER (last_ms IS NULL), 0)::BIGINT AS gone_attempts,
        coalesce(sum(attempts * greatest(ceil(lasted_ms / attempts / step_ms) * step_ms, least_ms))
            FILTER (last_ms IS NULL), 0)::BIGINT AS gone_ms
    FROM retried CROSS JOIN meters LEFT JOIN tries USING (id, step_ms, least_ms)
    GROUP BY ALL
),
usual AS (
    SELECT job_id, job_version, step_ms, least_ms, sum(busy_ms)::BIGINT // sum(runs)::BIGINT AS usual_ms
    FROM once SEMI JOIN (FROM again WHERE gone > 0) AS lacking USING (job_id, job_version)
    GROUP BY ALL
),
retries AS (
    SELECT again.*, CASE WHEN gone = 0 THEN 0
        ELSE least(gone_ms // gone_attempts, coalesce(usual_ms, gone_ms // gone_attempts))
        END AS each_ms
    FROM again LEFT JOIN usual USING (job_id, job_version, step_ms, least_ms)
),
used AS (
    SELECT *, runs AS attempts, 0 AS again_ms FROM once
    UNION ALL BY NAME
    SELECT job_id, job_version, day, step_ms, least_ms, runs, attempts, late_ms,
        busy_ms + gone * each_ms AS busy_ms,
        again_ms + (gone_attempts - gone) * each_ms AS again_ms
    FROM retries
),
priced AS (
    SELECT job_id, job_version, day, charges.*, runs, attempts, late_ms, busy_ms, again_ms
    FROM used JOIN charged USING (job_id, job_version) JOIN charges USING (charge, step_ms, least_ms)
),
filled AS (
    SELECT pool, day, sum(busy_ms + again_ms)::BIGINT AS filled_ms
    FROM priced WHERE pool >= 0 GROUP BY ALL
),
shares AS (
    SELECT pool, day, paid, greatest(room_ms, filled_ms, 1) AS whole_ms
    FROM pools JOIN filled USING (pool, day)
),
shared AS (SELECT * FROM priced LEFT JOIN shares USING (pool, day)),
costs AS (
    SELECT job_id, job_version, day, pool, runs, attempts, busy_ms, again_ms, late_ms,
        coalesce(paid::HUGEINT * busy_ms // whole_ms, 0) AS machines,
        coalesce(paid::HUGEINT * again_ms // whole_ms, 0) AS machines_again,
        per_ms::HUGEINT * busy_ms AS work,
        per_call::HUGEINT * runs AS calls,
        per_out::HUGEINT * runs AS egress,
        per_ms::HUGEINT * again_ms + (per_call::HUGEINT + per_out) * (attempts - runs) AS again,
        per_late_ms::HUGEINT * late_ms AS waiting
    FROM shared
)
SELECT job_id, job_version, day, pool, sum(runs)::BIGINT, sum(attempts)::BIGINT,
    sum(busy_ms)::BIGINT, sum(again_ms)::BIGINT, sum(late_ms)::BIGINT,
    sum(work + machines) AS compute, sum(calls) AS invocations, sum(egress) AS egress,
    sum(again + machines_again) AS retries, sum(waiting) AS waiting,
    sum(machines + machines_again) AS machines
FROM costs
GROUP BY GROUPING SETS ((job_id, job_version), (day), (pool){job_days})
