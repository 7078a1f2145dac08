-- The versions of one resource since it was last created, newest first.
SELECT change, version, config, fields, epoch_us(recorded_at), changed_by, comment
FROM resource_versions
WHERE kind = $kind AND namespace = $namespace AND name = $name
    AND raft_index >= (
        SELECT coalesce(max(raft_index), 0) FROM resource_versions
        WHERE kind = $kind AND namespace = $namespace AND name = $name AND change = 'created'
    )
ORDER BY raft_index DESC, raft_pos DESC
