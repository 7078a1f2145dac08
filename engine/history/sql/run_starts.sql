-- When each of the runs in $ids started.
SELECT id, epoch_us(started_at) FROM executions
WHERE completed_at >= make_timestamp($since) AND started_at IS NOT NULL AND id IN (SELECT unnest($ids::VARCHAR[]))
