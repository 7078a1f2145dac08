title: "Incident notifications"
description: "Recent incidents, with the channels that were notified and the users who responded."
sql: |
  SELECT min(happened_at) AS since, any_value(title) AS what, any_value(namespace) AS namespace,
    string_agg(DISTINCT channel, ', ') FILTER (change = 'delivered') AS told,
    string_agg(DISTINCT channel, ', ') FILTER (change = 'undelivered') AS not_reached,
    string_agg(DISTINCT nullif(changed_by, ''), ', ') AS answered_by,
    min(happened_at) FILTER (changed_by <> '') AS answered_at,
    arg_max(change, (raft_index, raft_pos)) FILTER (NOT change LIKE '%delivered') AS state
  FROM incidents
  WHERE d >= (now()::TIMESTAMP - to_hours($hours))::DATE
    AND happened_at > now()::TIMESTAMP - to_hours($hours)
  GROUP BY id ORDER BY since DESC
parameters:
  - name: hours
    type: integer
    default: 24
    description: "Number of hours to look back"
