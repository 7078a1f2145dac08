-- When a resource of this name was last deleted, even if it has been created again; otherwise 0.
SELECT coalesce(max(epoch_us(recorded_at)), 0)
FROM resource_versions
WHERE kind = $kind AND namespace = $namespace AND name = $name AND change = 'deleted'
