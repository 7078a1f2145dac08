-- The runs in log entries ($after, $upto], by the quarter hour (UTC) in which they started.
SELECT
    epoch_us(coalesce(started_at, scheduled_time)) // 900000000 AS quarter,
    count(*) FILTER (is_run) AS runs,
    count(*) FILTER (is_failure) AS failed,
    coalesce(sum(skipped), 0)::BIGINT AS skipped
FROM {runs}
WHERE raft_index > $after AND raft_index <= $upto
GROUP BY quarter
