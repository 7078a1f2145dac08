-- The namespaces that have history even if they never had a job.
SELECT namespace FROM events
UNION SELECT namespace FROM journal
UNION SELECT namespace FROM undelivered
UNION SELECT namespace FROM incidents
