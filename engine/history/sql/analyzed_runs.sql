-- The runs that statistics and anomalies describe: those that a schedule, an event or a workflow started, and that
-- succeeded or failed. Manual runs, reruns and backfills are left out, because they often do different work. So are the
-- inline steps of a backfill, which have its fire time.
FROM {all_runs} AS run
ANTI JOIN (SELECT job_id, scheduled_time, started_at FROM executions WHERE trigger = 'backfill') AS backfill
    ON backfill.job_id = split_part(run.job_id, '.', 1) AND backfill.scheduled_time = run.scheduled_time
        AND backfill.started_at <= run.completed_at
WHERE trigger IN ('schedule', 'event', 'workflow') AND (is_success OR is_failure)
