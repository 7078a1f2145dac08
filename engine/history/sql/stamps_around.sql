-- Among the entries before $index: the timestamp and index of the first one after $at, and the timestamp of
-- its predecessor in the log. Each is null if there is no such entry.
WITH stamps AS (
    SELECT raft_index, recorded_at FROM executions WHERE raft_index < $index UNION ALL
    SELECT raft_index, recorded_at FROM audit WHERE raft_index < $index UNION ALL
    SELECT raft_index, recorded_at FROM job_versions WHERE raft_index < $index
),
beyond AS (
    SELECT min(raft_index) AS raft_index, arg_min(recorded_at, raft_index) AS recorded_at
    FROM stamps WHERE recorded_at > make_timestamp($at)
)
SELECT
    epoch_us(arg_max(stamps.recorded_at, stamps.raft_index)),
    epoch_us(any_value(beyond.recorded_at)),
    any_value(beyond.raft_index)
FROM beyond LEFT JOIN stamps ON stamps.raft_index < coalesce(beyond.raft_index, $index)
