-- The latest record of each anomaly. Times are in microseconds.
SELECT
    id, job_id, detector, signal, epoch_us(first_at) AS first_us, epoch_us(last_at) AS last_us,
    runs, score, value, low, high, unit, execution_id, evidence, coalesce(metric, ''), state, changed_by, note
FROM findings
QUALIFY row_number() OVER (PARTITION BY id ORDER BY raft_index DESC, raft_pos DESC) = 1
ORDER BY id
