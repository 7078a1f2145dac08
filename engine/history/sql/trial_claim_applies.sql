-- For each time in $starts, whether a run of $job_id was running within $length microseconds of it.
WITH spans AS (
    SELECT
        epoch_us(started_at) AS begin_us,
        max(epoch_us(completed_at)) OVER (ORDER BY started_at) AS end_us
    FROM {runs}
    WHERE job_id = $job_id AND completed_at >= make_timestamp($since) AND started_at IS NOT NULL
        AND (is_success OR is_failure)
)
SELECT coalesce(end_us > start_us, false) AS applies
FROM unnest($starts::BIGINT[]) WITH ORDINALITY AS starts (start_us, position)
ASOF LEFT JOIN spans ON start_us + $length > begin_us
ORDER BY position
