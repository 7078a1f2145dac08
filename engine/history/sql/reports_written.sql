-- The latest reports that these jobs wrote before a cursor, with the total in every row. The response
-- identifies the report. If there are none, one row has the total and nulls.
WITH written AS (
    SELECT
        id, job_id, namespace || '/' || job_name AS job,
        epoch_us(scheduled_time) AS scheduled_us, epoch_us(completed_at) AS completed_us, response
    FROM {all_runs}
    WHERE list_contains($jobs::VARCHAR[], job_id) AND is_success AND method = 'WRITE' AND attempts > 0
)
SELECT counted.total, page.*
FROM (SELECT count(*) AS total FROM written) counted
LEFT JOIN (
    SELECT * FROM written
    WHERE (completed_us, id) < ($before_us::BIGINT, $before_id::VARCHAR)
    ORDER BY completed_us DESC, id DESC
    LIMIT $most OFFSET $offset
) page ON true
ORDER BY completed_us DESC, id DESC
