-- The number of finished replays of each of these runs.
SELECT replay_of, count(*) FROM executions WHERE replay_of IN (SELECT unnest($ids)) GROUP BY 1
