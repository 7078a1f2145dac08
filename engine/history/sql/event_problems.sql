-- When each trigger last had each problem with an event, since $since.
SELECT namespace, trigger, problem, epoch_us(max(recorded_at))
FROM events
WHERE problem IS NOT NULL AND recorded_at > make_timestamp($since)
GROUP BY ALL
