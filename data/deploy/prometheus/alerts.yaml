# Alerts on runs that failed, came late or never came, and on the health of the cluster.
#
#   rule_files: [alerts.yaml]
#   scrape_configs: [{job_name: chronos, static_configs: [{targets: ["10.0.0.1:8080", ...]}]}]
#
# Each cluster is a scrape job whose name begins with "chronos"; an alert bears it as its label `job`.
# What each metric means: docs/reference/metrics.md.

groups:
  - name: chronos-runs
    rules:
      - alert: ChronosRunFailed
        expr: max by (job, job_id, job_name) (chronos_job_consecutive_failures) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job_name }} failed"
          description: "{{ $value }} runs in a row, retries included. It resolves with the next success."

      - alert: ChronosRunFailedBeyondLabels
        expr: >-
          max by (job) (chronos_jobs_failing)
          - (count by (job) (max by (job, job_id) (chronos_job_consecutive_failures) > 0)
             or 0 * max by (job) (chronos_jobs_failing)) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} jobs without labels of their own failed"
          description: "There are more jobs than metrics.prometheus.jobs_max; the console shows which."

      - alert: ChronosRunLate
        expr: max by (job, job_id, job_name) (chronos_job_lateness_seconds) > 60
        labels: {severity: warning}
        annotations:
          summary: '{{ or $labels.job_name "A job" }} began {{ $value | humanizeDuration }} late'
          description: "The cluster had no leader then, or no room: see chronos_dispatch_queued."

      - alert: ChronosRunMissed
        expr: time() - max by (job, job_id, job_name) (chronos_job_last_missed_timestamp_seconds) < 900
        labels: {severity: warning}
        annotations:
          summary: '{{ or $labels.job_name "A job" }} missed fire times'
          description: "Nobody could decide them in time, and its missed_run_policy gives them up."

      - alert: ChronosRunOverdue
        expr: chronos_jobs_overdue > 0 and chronos_raft_is_leader == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} jobs are due and do not run"
          description: "The leader does not decide their fire times; see its log and the cluster's status."

  - name: chronos-cluster
    rules:
      - alert: ChronosNoLeader
        expr: >-
          sum by (job) (chronos_raft_is_leader) < 1
          or count by (job) (up{job=~"chronos.*"}) unless sum by (job) (chronos_raft_is_leader)
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "No node leads: no job runs"
          description: "A majority of the nodes must be up and reach each other."

      - alert: ChronosNodeDown
        expr: up{job=~"chronos.*"} == 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} does not answer"
          description: "The cluster goes on while a majority is up."

      - alert: ChronosNodeNotReady
        expr: chronos_ready == 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot serve"
          description: "GET /ready of that node says why."

      - alert: ChronosAlarm
        expr: chronos_alarms > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has {{ $value }} alarms"
          description: "chronosctl cluster status, or the page Cluster, says what to look at."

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
          description: "It may not lead until its clock is set right."

      - alert: ChronosAttemptsWait
        expr: chronos_dispatch_queued > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} attempts wait for a place"
          description: "Targets are slow, or dispatcher.concurrency is too small for the jobs."

      - alert: ChronosHistoryBehind
        expr: chronos_history_lag_entries > 10000
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The history of {{ $labels.instance }} is {{ $value }} entries behind"
          description: "Its disk is slow or full; runs are not affected."

      - alert: ChronosFileDescriptors
        expr: process_open_fds{job=~"chronos.*"} / process_max_fds{job=~"chronos.*"} > 0.8
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} uses {{ $value | humanizePercentage }} of its descriptors"
          description: "Raise LimitNOFILE, or look for callers that never close."
