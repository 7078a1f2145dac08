-- Every change of $jobs in log order, with whether the job was enabled afterwards and its document.
SELECT job_id, epoch_us(recorded_at), coalesce((config ->> 'enabled')::BOOLEAN, false),
    json_merge_patch(config, '{"dispatch": null, "webhook": null}')
FROM job_versions WHERE job_id IN (SELECT unnest($jobs::VARCHAR[]))
ORDER BY raft_index, raft_pos
