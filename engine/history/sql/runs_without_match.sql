-- Those of some runs whose only output is their stored responses, in which no line matches $pattern.
-- A response with colours or carriage returns is left to the log reader. $since only limits how much is read.
SELECT execution_id, count(*)
FROM attempts
WHERE execution_id IN (SELECT unnest($ids::VARCHAR[])) AND recorded_at >= make_timestamp($since)
    AND execution_id NOT IN (
        SELECT execution_id FROM attempt_reports
        WHERE log_bytes > 0 AND recorded_at >= make_timestamp($since)
    )
GROUP BY execution_id
HAVING bool_and(
    outcome IN ('success', 'failed')
    AND NOT regexp_matches(response, '[\x1b\r]')
    AND len(list_filter(string_split(response, chr(10)), lambda line: regexp_matches(line, $pattern))) = 0
)
