# For `promtool test rules`: each alert fires when it should, and not before.
rule_files: [../../data/deploy/prometheus/alerts.yaml]
evaluation_interval: 30s
tests:
  - name: a failed run, until the next success; a late one; a missed one for a quarter of an hour
    interval: 30s
    input_series:
      - series: chronos_job_consecutive_failures{job="chronos",instance="a",job_id="1",job_name="backup"}
        values: 0 0 1 2 0 0 0
      - series: chronos_job_lateness_seconds{job="chronos",instance="a",job_id="1",job_name="backup"}
        values: 0 59 61 0 0 0 0
      - series: chronos_job_last_missed_timestamp_seconds{job="chronos",instance="a",job_id="",job_name=""}
        values: _ _ 60 _ _ _ _
      - series: chronos_jobs_failing{job="chronos",instance="a"}
        values: 0 0 1 1 0 0 0
      - series: chronos_raft_is_leader{job="chronos",instance="a"}
        values: 1x6
    alert_rule_test:
      - {eval_time: 30s, alertname: ChronosRunFailed, exp_alerts: []}
      - eval_time: 90s
        alertname: ChronosRunFailed
        exp_alerts:
          - exp_labels: {severity: warning, job: chronos, job_id: "1", job_name: backup}
            exp_annotations:
              summary: backup failed
              description: "Consecutive runs that failed or were missed: 2. The alert resolves when a run succeeds."
      - {eval_time: 2m, alertname: ChronosRunFailed, exp_alerts: []}
      - {eval_time: 2m, alertname: ChronosRunFailedBeyondLabels, exp_alerts: []}
      - {eval_time: 30s, alertname: ChronosRunLate, exp_alerts: []}
      - eval_time: 1m
        alertname: ChronosRunLate
        exp_alerts:
          - exp_labels: {severity: warning, job: chronos, job_id: "1", job_name: backup}
            exp_annotations:
              summary: backup started 1m 1s late
              description: "The cluster had no leader, or the attempt was queued. Check chronos_dispatch_queued."
      - eval_time: 1m
        alertname: ChronosRunMissed
        exp_alerts:
          - exp_labels: {severity: warning, job: chronos}
            exp_annotations:
              summary: A job missed fire times
              description: A run could not start, or a ping did not arrive. The job's runs show the reason.

  - name: failures of jobs without labels are told by their number
    interval: 30s
    input_series:
      - series: chronos_job_consecutive_failures{job="chronos",instance="a",job_id="1",job_name="backup"}
        values: 1x10
      - series: chronos_jobs_failing{job="chronos",instance="a"}
        values: 3x10
      - series: chronos_jobs_overdue{job="chronos",instance="a"}
        values: 2x10
      - series: chronos_jobs_overdue{job="chronos",instance="b"}
        values: 9x10
      - series: chronos_raft_is_leader{job="chronos",instance="a"}
        values: 1x10
      - series: chronos_raft_is_leader{job="chronos",instance="b"}
        values: 0x10
    alert_rule_test:
      - eval_time: 2m
        alertname: ChronosRunFailedBeyondLabels
        exp_alerts:
          - exp_labels: {severity: warning, job: chronos}
            exp_annotations:
              summary: 2 jobs without per-job metrics failed
              description: There are more jobs than metrics.prometheus.jobs_max. The console lists the failing ones.
      - eval_time: 2m
        alertname: ChronosRunOverdue
        exp_alerts:
          - exp_labels: {severity: critical, job: chronos, instance: a}
            exp_annotations:
              summary: 2 jobs are overdue
              description: The leader is not scheduling their runs. Check its log and chronosctl cluster status.

  - name: a cluster that lost its leader, and then a node
    interval: 30s
    input_series:
      - series: chronos_raft_is_leader{job="chronos",instance="a"}
        values: 1 1 0 0 0 0 0 0
      - series: chronos_raft_is_leader{job="chronos",instance="b"}
        values: 0x7
      - series: chronos_ready{job="chronos",instance="b"}
        values: 1 1 0 0 0 0 0 0
      - series: up{job="chronos",instance="c"}
        values: 1 1 0 0 0 0 0 0
      - series: chronos_clock_offset_seconds{job="chronos",instance="b"}
        values: -2x7
      - series: chronos_certificate_expiring{job="chronos",instance="b"}
        values: 1x20
    alert_rule_test:
      - eval_time: 6m
        alertname: ChronosCertificateExpiring
        exp_alerts:
          - exp_labels: {severity: warning, job: chronos, instance: b}
            exp_annotations:
              summary: The TLS certificate of b expires soon or has expired
              description: Renew server.http.tls.cert_file. The node loads it without a restart.
      - {eval_time: 1m, alertname: ChronosNoLeader, exp_alerts: []}
      - eval_time: 2m
        alertname: ChronosNoLeader
        exp_alerts:
          - exp_labels: {severity: critical, job: chronos}
            exp_annotations:
              summary: "The cluster has no leader, so no jobs run"
              description: A majority of the nodes must be up and reach each other.
      - eval_time: 3m
        alertname: ChronosNodeDown
        exp_alerts:
          - exp_labels: {severity: warning, job: chronos, instance: c}
            exp_annotations:
              summary: c is not responding
              description: The cluster keeps working while a majority of its nodes is up.
      - eval_time: 3m
        alertname: ChronosNodeNotReady
        exp_alerts:
          - exp_labels: {severity: warning, job: chronos, instance: b}
            exp_annotations:
              summary: b cannot serve requests
              description: GET /ready on that node returns the reason.
      - eval_time: 2m
        alertname: ChronosClockOff
        exp_alerts:
          - exp_labels: {severity: warning, job: chronos, instance: b}
            exp_annotations:
              summary: The clock of b is -2 s off
              description: The node cannot be the leader until its clock is corrected.

  - name: two clusters, of which one fails, loses its leader and then all its nodes
    interval: 30s
    input_series:
      - series: chronos_raft_is_leader{job="chronos-live",instance="a"}
        values: 1x20
      - series: up{job="chronos-live",instance="a"}
        values: 1x20
      - series: chronos_jobs_failing{job="chronos-live",instance="a"}
        values: 9x20
      - series: chronos_job_consecutive_failures{job="chronos-live",instance="a",job_id="1",job_name="x"}
        values: 1x20
      - series: chronos_raft_is_leader{job="chronos-trial",instance="b"}
        values: 0x4 stale
      - series: up{job="chronos-trial",instance="b"}
        values: 1x4 0x16
      - series: chronos_jobs_failing{job="chronos-trial",instance="b"}
        values: 2x4 stale
    alert_rule_test:
      - eval_time: 90s
        alertname: ChronosRunFailedBeyondLabels
        exp_alerts:
          - exp_labels: {severity: warning, job: chronos-live}
            exp_annotations:
              summary: 8 jobs without per-job metrics failed
              description: There are more jobs than metrics.prometheus.jobs_max. The console lists the failing ones.
          - exp_labels: {severity: warning, job: chronos-trial}
            exp_annotations:
              summary: 2 jobs without per-job metrics failed
              description: There are more jobs than metrics.prometheus.jobs_max. The console lists the failing ones.
      - eval_time: 90s
        alertname: ChronosNoLeader
        exp_alerts: &leaderless
          - exp_labels: {severity: critical, job: chronos-trial}
            exp_annotations:
              summary: "The cluster has no leader, so no jobs run"
              description: A majority of the nodes must be up and reach each other.
      - {eval_time: 8m, alertname: ChronosNoLeader, exp_alerts: *leaderless}

  - name: a backup stands still while the leader changes
    interval: 1m
    input_series:
      - series: chronos_backup_through_timestamp_seconds{job="chronos",instance="a",backup="night"}
        values: 0x7 stale
      - series: chronos_backup_through_timestamp_seconds{job="chronos",instance="b",backup="night"}
        values: _x9 0x5
      - series: chronos_backup_through_timestamp_seconds{job="chronos",instance="b",backup="good"}
        values: 0+60x14
    alert_rule_test:
      - eval_time: 12m
        alertname: ChronosBackupDelayed
        exp_alerts:
          - exp_labels: {severity: warning, job: chronos, backup: night}
            exp_annotations:
              summary: The backup night lacks recent changes
              description: Run chronosctl cluster backup status for the error.
