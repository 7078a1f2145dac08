-- The logs and outputs of one run's attempts. $since and $until only limit how much is read.
SELECT attempt, log_bytes, log_missing_bytes, cause_line_number, outputs
FROM attempt_reports
WHERE execution_id = $execution_id AND recorded_at >= make_timestamp($since)
    AND recorded_at <= make_timestamp($until)
