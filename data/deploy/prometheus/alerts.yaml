# Alerting rules for failed, late and missed runs, and for the health of the cluster.
#
#   rule_files: [alerts.yaml]
#   scrape_configs: [{job_name: chronos, static_configs: [{targets: ["10.0.0.1:8080", ...]}]}]
#
# Give each cluster a scrape job whose name begins with "chronos". Alerts have that name in the label `job`.
# The metrics are described in docs/reference/metrics.md.

groups:
  - name: chronos-runs
    rules:
      - alert: ChronosRunFailed
        expr: max by (job, job_id, job_name) (chronos_job_consecutive_failures) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job_name }} failed"
          description: "Consecutive runs that failed or were missed: {{ $value }}. The alert resolves when a run succeeds."

      - alert: ChronosRunFailedBeyondLabels
        expr: >-
          max by (job) (chronos_jobs_failing)
          - (count by (job) (max by (job, job_id) (chronos_job_consecutive_failures) > 0)
             or 0 * max by (job) (chronos_jobs_failing)) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} jobs without per-job metrics failed"
          description: "There are more jobs than metrics.prometheus.jobs_max. The console lists the failing ones."

      - alert: ChronosRunLate
        expr: max by (job, job_id, job_name) (chronos_job_lateness_seconds) > 60
        labels: {severity: warning}
        annotations:
          summary: '{{ or $labels.job_name "A job" }} started {{ $value | humanizeDuration }} late'
          description: "The cluster had no leader, or the attempt was queued. Check chronos_dispatch_queued."

      - alert: ChronosRunMissed
        expr: time() - max by (job, job_id, job_name) (chronos_job_last_missed_timestamp_seconds) < 900
        labels: {severity: warning}
        annotations:
          summary: '{{ or $labels.job_name "A job" }} missed fire times'
          description: "A run could not start, or a ping did not arrive. The job's runs show the reason."

      - alert: ChronosRunOverdue
        expr: chronos_jobs_overdue > 0 and chronos_raft_is_leader == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} jobs are overdue"
          description: "The leader is not scheduling their runs. Check its log and chronosctl cluster status."

  - name: chronos-cluster
    rules:
      - alert: ChronosNoLeader
        expr: >-
          sum by (job) (chronos_raft_is_leader) < 1
          or count by (job) (up{job=~"chronos.*"}) unless sum by (job) (chronos_raft_is_leader)
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "The cluster has no leader, so no jobs run"
          description: "A majority of the nodes must be up and reach each other."

      - alert: ChronosNodeDown
        expr: up{job=~"chronos.*"} == 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is not responding"
          description: "The cluster keeps working while a majority of its nodes is up."

      - alert: ChronosNodeNotReady
        expr: chronos_ready == 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot serve requests"
          description: "GET /ready on that node returns the reason."

      - alert: ChronosAlarm
        expr: chronos_alarms > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has {{ $value }} alarms"
          description: "To see them, run chronosctl cluster status or open the Cluster page of the console."

      - alert: ChronosCertificateExpiring
        expr: chronos_certificate_expiring == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The TLS certificate of {{ $labels.instance }} expires soon or has expired"
          description: "Renew server.http.tls.cert_file. The node loads it without a restart."

      - alert: ChronosTaskRestarting
        expr: increase(chronos_service_restarts_total[15m]) > 2
        labels: {severity: warning}
        annotations:
          summary: "The background task {{ $labels.task }} keeps failing on {{ $labels.instance }}"
          description: "The log of that node has the traceback."

      - alert: ChronosClockOff
        expr: chronos_clock_offset_seconds > 0.5 or chronos_clock_offset_seconds < -0.5
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "The clock of {{ $labels.instance }} is {{ $value }} s off"
          description: "The node cannot be the leader until its clock is corrected."

      - alert: ChronosAttemptsWait
        expr: chronos_dispatch_queued > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} attempts are queued"
          description: "Targets are slow, or dispatcher.concurrency is too small for the jobs."

      - alert: ChronosHistoryBehind
        expr: chronos_history_lag_entries > 10000
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The history of {{ $labels.instance }} is {{ $value }} entries behind"
          description: "Its disk is slow or full; runs are not affected."

      - alert: ChronosBackupDelayed
        # The range bridges changes of leader, because only the leader exports the metric.
        expr: time() - max by (job, backup) (max_over_time(chronos_backup_through_timestamp_seconds[3m])) > 300
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The backup {{ $labels.backup }} lacks recent changes"
          description: "Run chronosctl cluster backup status for the error."

      - alert: ChronosFileDescriptors
        expr: process_open_fds{job=~"chronos.*"} / process_max_fds{job=~"chronos.*"} > 0.8
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} uses {{ $value | humanizePercentage }} of its file descriptors"
          description: "Raise LimitNOFILE, or look for clients that do not close their connections."
