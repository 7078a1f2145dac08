-- One event that a trigger has accepted since $since, if there is any.
SELECT event_id
FROM events
WHERE namespace = $namespace AND trigger = $trigger AND mark <> 0 AND recorded_at >= make_timestamp($since)
LIMIT 1
