-- The latest image or chart that a run has left. A Plotly figure is only known by its name here.
SELECT execution_id, job_id, name FROM run_files
WHERE digest IS NOT NULL AND size_bytes <= $size_max AND NOT starts_with(name, '.chronos/')
    AND regexp_matches(name, '\.(png|jpe?g|gif|webp)$|(chart|plot|fig)[^/]*\.json$', 'i')
ORDER BY recorded_at DESC, raft_index DESC, raft_pos DESC LIMIT 1
