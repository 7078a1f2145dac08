-- Those of the finished runs $ids that are runs of workflows, each with the run that it repeats.
SELECT id, replay_of FROM executions WHERE id IN (SELECT unnest($ids::VARCHAR[])) AND starts_with(url, 'workflow:')
