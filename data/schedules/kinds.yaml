# Suggested schedules for each kind of job. The first kind with a word in the user's description is used.
# A kind without words always matches.
# {minute} and {hour} become the time with the fewest starts, within `hours` or a period of `step` minutes.
# `say` is the same schedule as a phrase that the assistant understands.
- kind: backup
  words: [backup, back up, dump, snapshot, archive, vacuum]
  slots:
    - {schedule: "{minute} {hour} * * *", hours: [1, 5], say: "every day at {time}", use_case: "Every night, when the data changes least."}
    - {schedule: "{minute} {hour} * * SUN", hours: [1, 5], say: "every Sunday at {time}", use_case: "A weekly full backup, in addition to incremental ones."}
    - {schedule: "{minute} * * * *", step: 60, say: "every hour at minute {minute}", use_case: "Every hour, if you cannot afford to lose a day of data."}
- kind: check
  words: [health, check, ping, uptime, monitor, heartbeat, probe]
  slots:
    - {schedule: "{minute}-59/5 * * * *", step: 5, say: "every 5 minutes", use_case: "Often enough to detect an outage within minutes."}
    - {schedule: "* * * * *", say: "every minute", use_case: "Every minute, for services that many users depend on."}
- kind: report
  words: [report, digest, summary, newsletter, statistics, invoice, billing]
  slots:
    - {schedule: "{minute} {hour} * * MON", hours: [5, 7], say: "every Monday at {time}", use_case: "On Monday morning, before working hours."}
    - {schedule: "{minute} {hour} * * MON-FRI", hours: [5, 7], say: "every weekday at {time}", use_case: "Every weekday, before working hours."}
    - {schedule: "{minute} {hour} 1 * *", hours: [5, 7], say: "on the 1st of the month at {time}", use_case: "On the first of the month, covering the previous month."}
- kind: cleanup
  words: [clean, purge, delete, expire, prune, rotate, retention]
  slots:
    - {schedule: "{minute} {hour} * * *", hours: [2, 5], say: "every day at {time}", use_case: "Every night, when it does not affect users."}
    - {schedule: "{minute} {hour} * * SUN", hours: [2, 5], say: "every Sunday at {time}", use_case: "Every week, if little data accumulates."}
- kind: sync
  words: [sync, import, export, copy, replicate, fetch, refresh, load, etl, ingest]
  slots:
    - {schedule: "{minute}-59/15 * * * *", step: 15, say: "every 15 minutes", use_case: "Every 15 minutes, for data that must be fresh."}
    - {schedule: "{minute} * * * *", step: 60, say: "every hour at minute {minute}", use_case: "Every hour."}
    - {schedule: "{minute} {hour} * * *", hours: [0, 5], say: "every day at {time}", use_case: "Every night, as one full batch."}
- kind: certificate
  words: [certificate, renew, tls, ssl, letsencrypt, token]
  slots:
    - {schedule: "{minute} {hour} * * *", hours: [0, 23], say: "every day at {time}", use_case: "Every day, which leaves weeks to retry a renewal before the expiry date."}
- kind: training
  words: [train, model, index, rebuild, compact, reindex]
  slots:
    - {schedule: "{minute} {hour} * * *", hours: [22, 23], say: "every day at {time}", use_case: "Late in the evening, with the whole night ahead."}
    - {schedule: "{minute} {hour} * * SAT", hours: [0, 5], say: "every Saturday at {time}", use_case: "On the weekend, for jobs that take many hours."}
- kind: other
  words: []
  slots:
    - {schedule: "{minute} {hour} * * *", hours: [0, 5], say: "every day at {time}", use_case: "Every night."}
    - {schedule: "{minute} * * * *", step: 60, say: "every hour at minute {minute}", use_case: "Every hour."}
