-- The versions of one resource since it was last created, newest first.
-- A rollback that restores a deleted resource continues its versions.
SELECT change, version, config, fields, epoch_us(recorded_at), changed_by, comment, former_job_name
FROM resource_versions
WHERE kind = $kind AND namespace = $namespace AND name = $name
    AND raft_index >= (
        SELECT coalesce(max(raft_index), 0) FROM resource_versions
        WHERE kind = $kind AND namespace = $namespace AND name = $name AND change = 'created'
            AND NOT (version > 1 AND coalesce(comment, '') LIKE 'rollback to version %')
    )
ORDER BY raft_index DESC, raft_pos DESC
