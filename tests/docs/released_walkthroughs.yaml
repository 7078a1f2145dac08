# What the README and the tutorial of each release leave to their reader. `walkthroughs.yaml` describes the fields.
0.1.0-chronos:
  README.md:
    setup: printf 'job,started_at,duration_s,status\nload,2026-01-05T02:00:00Z,60,success\n' > runs.csv
    files: {"name: beat": beat.yaml}
    replace: {<id>: $(last 'exe_\w+')}
    prints: [success, '"name":"nightly"']
  docs/tutorial/first-job.md: &first-job
    files: {"name: first": first.yaml}
    replace: {<id>: $(last 'exe_\w+')}
    before:
      execution list: eventually exe_ curl -s "$CHRONOS_URL/api/v1/executions?status=success"
      job diff: sed -i 's|delay=50ms|status=503|' first.yaml
      job history: eventually exe_ curl -s "$CHRONOS_URL/api/v1/executions?status=failed"
    exits_with_1: [job diff]
    prints: [Every 15 minutes, 3 attempts failed]

0.1.0-chronos-cron:
  README.md:
    setup: &beat |
      echo "{name: beat, schedule: '@every 10s', enabled: true, webhook: {url: '$CHRONOS_URL/echo'}}" > beat.yaml
    settings: {dispatcher: {commands: {modes: [host]}}}
    replace:
      crontab -l: echo '0 3 * * * echo hello'
      default/NAME: default/$(last 'echo-[a-z0-9-]*')
    prints: [success]
  docs/tutorial/first-job.md: *first-job

0.1.2:
  README.md:
    setup: *beat
  docs/getting-started/tutorial.md:
    replace: {RUN_ID: $(last '^exe_\w+')}
    before:
      job diff: sed -i 's|/echo|/echo?status=503|' first.yaml
      run list --job default/first --status failed: eventually exe_ curl -s "$CHRONOS_URL/api/v1/executions?status=failed"
      alert incident list: eventually POST curl -s "$CHRONOS_URL/api/v1/bins/inbox/-/captures"
      workflow status: eventually waiting chronosctl workflow status release
      demo load: eventually 'publish +.*success' chronosctl workflow status release
    exits_with_1: [job diff]
    prints: [Every 15 minutes, 3 attempts failed, first failed, "0 0-13,15-23 * * *"]

0.1.3:
  README.md:
    setup: *beat
  docs/getting-started/tutorial.md:
    replace: {RUN_ID: $(last '^exe_\w+')}
    before:
      run list --job default/first: eventually success chronosctl run list --job default/first
      job diff: sed -i 's|/echo|/echo?status=503|' first.yaml
      run list --job default/first --status failed: eventually exe_ chronosctl run list --status failed
      event studio capture: eventually 'first failed' chronosctl event studio capture inbox
      apply -f release.yaml: eventually resolved chronosctl alert incident list
      workflow status: eventually waiting chronosctl workflow status release
      demo load: eventually 'publish +.*success' chronosctl workflow status release
    exits_with_1: [job diff]
    prints: [Every 15 minutes, 3 attempts failed, "0 0-13,15-23 * * *"]

0.1.4:
  README.md:
    settings: {dispatcher: {commands: {modes: [host]}}}
  docs/getting-started/tutorial.md:
    settings: {dispatcher: {commands: {modes: [host]}}}
    replace: {--downstream: --downstream --yes}
    before:
      event studio capture: eventually 'extract failed' chronosctl event studio capture inbox
      alert incident list: eventually resolved chronosctl alert incident list
    exits_with_1: [repair extract --since 1d]
    prints:
      - "sort: cannot read: orders.csv: No such file or directory"
      - 1 failed, 1 blocked
      - 2 succeeded
      - Report for 20
      - "0 0-13,15-23 * * *; 30 14 * * *: run at 14:30 instead of 14:00"
