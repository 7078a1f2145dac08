-- The profiled tables of the latest $most successful runs with tables of each of $jobs, in the order in which those ended.
-- Each entry of a fan-out has its own latest runs.
SELECT
    run.job_id, run.id, epoch_us(scheduled_time), epoch_us(completed_at), name,
    {'rows': row_count, 'columns': "columns"::JSON, 'layout': csv_layout::JSON}::JSON, item
FROM run_files AS file JOIN {all_runs} AS run ON run.id = execution_id AND attempt = attempts
    LEFT JOIN {step_items} ON step_run = if(run.trigger = 'replay', run.work_key, run.id)
WHERE list_contains($jobs, file.job_id) AND row_count IS NOT NULL AND is_success
QUALIFY dense_rank() OVER (PARTITION BY run.job_id, item ORDER BY completed_at DESC, run.id) <= $most
ORDER BY completed_at, run.id, name
