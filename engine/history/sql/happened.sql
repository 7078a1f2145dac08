-- The next $most events after ($entry, $position) and up to the entry $upto, in log order, excluding imported
-- and restored runs. A field NAME_us in `data` becomes the timestamp NAME. `chain` describes the events that led to the
-- one that started a run.
WITH ended AS (
    SELECT * FROM executions
    WHERE raft_index >= $entry AND raft_index <= $upto
        AND (raft_index > $entry OR raft_pos > $position) AND NOT starts_with(node_id, 'import:')
        AND node_id <> 'restore:backup' AND reason_code IS DISTINCT FROM 'marked_wrong'
),
chains AS (
    SELECT execution_id, max((event -> 'data' ->> 'chain')::INTEGER) AS chain
    FROM events
    WHERE starts_with(type, 'chronos.job.')
        AND execution_id IN (SELECT id FROM ended WHERE trigger = 'event')
    GROUP BY execution_id
),
labels AS (
    SELECT execution_id, json_object('experiment', experiment, 'effect', effect) AS injected
    FROM injections
    WHERE attempt IS NULL AND raft_index >= $entry AND raft_index <= $upto
),
found AS (
    SELECT
        raft_index, raft_pos, epoch_us(completed_at) AS at_us, namespace,
        CASE status
            WHEN 'success' THEN 'chronos.job.succeeded'
            WHEN 'cancelled' THEN 'chronos.job.cancelled'
            WHEN 'skipped' THEN 'chronos.run.skipped'
            ELSE 'chronos.job.failed'
        END AS type,
        '' AS job_id, '/jobs/' || namespace || '/' || job_name AS source, id AS event_id,
        job_name AS subject,
        json_object(
            'execution_id', id, 'job_id', ended.job_id, 'job', job_name, 'namespace', namespace,
            'status', status, 'trigger', trigger, 'scheduled_time_us', epoch_us(scheduled_time),
            'started_at_us', epoch_us(started_at), 'duration_ms', duration_ms,
            'attempts', attempts, 'status_code', status_code, 'reason', reason, 'error', error,
            'injected', injected, 'tags', tags, 'chain', coalesce(chain, 0) + 1
        ) AS data,
        NULL AS event
    FROM ended LEFT JOIN chains ON chains.execution_id = ended.id
        LEFT JOIN labels ON labels.execution_id = ended.id
    UNION ALL
    SELECT
        raft_index, raft_pos, epoch_us(recorded_at), namespace, 'chronos.definition.' || change, '',
        '/jobs/' || namespace || '/' || job_name, '', job_name,
        json_object(
            'job_id', job_id, 'job', job_name, 'namespace', namespace, 'version', version,
            'changed_by', changed_by, 'comment', comment
        ),
        NULL
    FROM job_versions
    UNION ALL
    SELECT
        raft_index, raft_pos, epoch_us(recorded_at), namespace, 'chronos.finding.' || state, '',
        '/jobs/' || namespace || '/' || job_name, '', job_name,
        json_object(
            'id', id, 'job_id', job_id, 'job', job_name, 'namespace', namespace, 'state', state,
            'signal', signal, 'evidence', evidence, 'score', score, 'value', value, 'unit', unit,
            'execution_id', execution_id, 'changed_by', changed_by, 'note', note, 'metric', coalesce(metric, '')
        ),
        NULL
    FROM findings
    WHERE (changed_by, note) <> ('analyst', 'found in imported history') -- already over when detected
    UNION ALL
    SELECT
        raft_index, raft_pos, epoch_us(happened_at), namespace, 'chronos.incident.' || change, '',
        '/incidents/' || id, '', title,
        json_object(
            'id', id, 'kind', kind, 'title', title, 'cause', cause, 'namespace', namespace,
            'jobs', jobs, 'jobs_total', jobs_total, 'execution_id', execution_id,
            'channel', channel, 'changed_by', changed_by, 'note', note
        ),
        NULL
    FROM incidents
    UNION ALL
    SELECT
        raft_index, raft_pos, epoch_us(recorded_at), namespace, type, job_id, '', '', '', NULL,
        event
    FROM journal
)
SELECT * FROM found
WHERE raft_index >= $entry AND raft_index <= $upto AND (raft_index > $entry OR raft_pos > $position)
ORDER BY raft_index, raft_pos
LIMIT $most
