-- The runs that statistics and anomalies describe: those that a schedule, an event or a workflow started, and that
-- succeeded or failed. Manual runs, reruns and backfills are left out, because they often do different work.
FROM {all_runs}
WHERE trigger IN ('schedule', 'event', 'workflow') AND (is_success OR is_failure)
