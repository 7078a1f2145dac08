# What each page of the manual leaves to its reader. A page that is not listed needs nothing.
# A step is named by its start, without "chronosctl " and on one line; "" names all steps.
#
#   setup         shell commands that create what the page assumes; see walkthrough.sh
#   before        shell commands to run before the first such step
#   replace       placeholders and addresses, and what a reader would put there
#   files         documents that a later command reads, and their file names
#   exits_with_1  commands that report a result, such as a difference, with exit code 1
#   stdin         what to type at a command's prompts, if not a password
#   prints        text that the output must contain
#   settings      the node's settings
#   clusters      further clusters to start, for chronos.NAME.example.com
#   skip          steps that are not run, with the reason

explanation/jobs-and-runs:
  before: {diff: cp document.yaml definitions.yaml}
explanation/time:
  skip: {"": needs a cluster whose clock was wrong}

getting-started/demo:
  skip: {"": the tutorial runs the same commands}
getting-started/high-availability:
  skip: {"": tests/features/setup runs these commands}
getting-started/install:
  skip: {"": needs Kubernetes; tests/cluster runs the chart's procedures}
getting-started/migrate-from-crontab:
  setup: |
    echo '0 3 * * * /srv/backup.sh' > user
    mkdir -p root/etc && echo '0 3 * * * root /srv/backup.sh' > root/etc/crontab
  replace:
    crontab -l: cat user
    /etc/crontab: root/etc/crontab
  skip:
    login: &journey tests/features/imports/test_adoption_cluster.py runs these commands
    cron adopt: *journey
    cron restore: *journey
getting-started/pipeline-tutorial:
  # tests/features/demo checks that the page shows these files. Without a package index, they use the packages of the tests.
  setup: |
    mkdir sales && cp "$TEST_DATA"/../../data/demo/sales/{sales,revenue,feed}.py sales
    sed -i -e "1i import site; site.addsitedir('$(python -c 'import site; print(site.getsitepackages()[0])')')" -e '/^# /d' sales/sales.py
    python -c 'import sysconfig; print(sysconfig.get_python_version())' > sales/.python-version
  settings: {dispatcher: {commands: {modes: [host]}}}
  replace:
    "chronosctl repair sales --date 2026-12-31": chronosctl repair sales --date 2026-12-31 --yes
  before:
    repair: |
      sed -i 's/feed.download(day)/&.rename(columns={"total": "amount"})/' sales/sales.py
      chronosctl apply -f sales/sales.py
  exits_with_1: [job run sales --date 2026-12-31]
  prints: ["KeyError: 'Column not found: amount'", 1 succeeded]
getting-started/tutorial:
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

insights/anomalies:
  setup: |
    (echo job,started_at,duration_s,status
     for hours in $(seq 60 -1 1); do
       echo "load,$(date -ud "$hours hours ago" +%FT%TZ),$((hours <= 3 ? 900 : 60 + hours % 3)),success"
     done) > runs.csv
    chronosctl import history runs.csv
    eventually load chronosctl insight anomaly list
  settings: {analytics: {enabled: true}}
  replace: {" ID": " $(last 'fin_\\w+')"}
insights/costs:
  setup: job etl/load && run etl/load
  replace: {EXECUTION: $(last 'exe_\w+')}
  skip: {insight cost calibrate: needs a cloud bill}
insights/forecasts:
  setup: job etl/load
  replace: {JOB: etl/load}
insights/recommendations:
  skip:
    insight recommend job: the tutorial runs the same commands
    insight recommend try: needs the demo company
    job canary get: needs a trial
    insight recommend plan: needs jobs with a history

integrations/collaboration:
  setup: job etl/nightly
integrations/event-subscriptions:
  files: {"kind: subscription": subscription.yaml}
integrations/eventbridge:
  setup: chronosctl config connection set ops/sqs --url https://sqs.example.com --auth aws --username key --scope eu-west-1/sqs --password <<< "$PASSWORD"
integrations/gitops:
  skip: {"": needs a Git hosting service}
integrations/history-import:
  setup: printf 'dag_id,start_date,ended,state\nload,2026-01-05T01:00:00Z,2026-01-05T01:10:00Z,success\n' > airflow-runs.csv
integrations/importers:
  setup: cp "$TEST_DATA/imports/kubernetes.yaml" cronjobs.yaml
  replace: {/etc/cron.d/chronos-jobs: chronos-jobs}
  exits_with_1: [import kubernetes]
  prints: [1 refused]
integrations/mcp:
  skip: {"": needs a node with logins}

monitoring/alerts:
  setup: for name in boss ann bob eve; do chronosctl alert channel set $name "$CHRONOS_URL/echo"; done
  replace: {"'smtp://user:password@mail.example.com:587?to=ops@example.com'": $CHRONOS_URL/echo}
  skip: {"name: plots": needs a mail server}
monitoring/heartbeats:
  setup: export CHRONOS_API_KEY=$(chronosctl access key create cron --role admin)
monitoring/changes:
  setup: STATUS=503 job default/report && run default/report
  replace: {exe_...: $(last 'exe_\w+')}
monitoring/replay:
  setup: STATUS=503 job default/report && run default/report && echo '{}' > body.json
  replace: {exe_...: $(last 'exe_\w+'), exe_1f3a: $(last 'exe_\w+')}
  stdin: {run replay step: c}
monitoring/reports:
  files: {"kind: query": report.yaml}
  before: {report written: run default/weekly-payments}
  replace: {EXECUTION: $(last 'exe_\w+')}
monitoring/run-history:
  setup: job default/nightly-backup
monitoring/run-logs:
  setup: job default/backup && run default/backup
monitoring/search:
  settings: {search: {model: ""}}
monitoring/sql:
  setup: job default/nightly && run default/nightly
  files: {"kind: query": slow-nights.yaml}

operations/backup-and-restore:
  setup: curl -fsS -X PUT "$S3/company-backups"
  files: {"kind: connection": backup.yaml}
  replace: {recovery-key night: recovery-key night --replace}
  before:
    cluster cold-storage take-over: |
      echo '{kind: depot, name: old, connection: s3, place: company-backups/history}' >depot.yaml
      chronosctl apply -f depot.yaml
operations/chaos-experiments:
  setup: job billing/load-orders
  replace: {"duration: 5m": "duration: 1s"}
  files: {"kind: experiment": experiment.yaml}
  exits_with_1: [cluster experiment run]
  prints: [no run was due during the fault]
operations/fleet:
  clusters: [eu]
  files: {"kind: baseline": house-rules.yaml}
  stdin: {config connection set: "$(last 'chr_\\S+')", cluster baseline push: y}
  before: {cluster fleet status: eventually healthy chronosctl cluster fleet status}
  exits_with_1: [cluster fleet next]
  prints: [must stay healthy for another]
operations/region-placement:
  setup: chronosctl cluster region set frankfurt --country DE
operations/region-sync:
  skip: {cluster region resolve: needs a conflict between two regions}
operations/regions:
  clusters: [ap, us]
  setup: job default/orders
  stdin: {config connection set: "$(last 'chr_\\S+')"}
operations/retention:
  setup: |
    curl -fsS -X PUT "$S3/company-history"
    chronosctl config connection set s3 --url "$S3" --auth aws --username key --scope eu-central-1/s3 --password <<< "$PASSWORD"
  files: {"kind: depot": depot.yaml, "kind: retention": retention.yaml}
operations/troubleshooting:
  setup: job default/nightly-backup

scheduling/bulk-operations:
  setup: "job batch/load 'tags: {team: data}' && chronosctl job bulk change --tag team:data --set timeout=1m"
  replace: {bulk_3f0c9a7be112: $(last 'bulk_\w+')}
scheduling/calendars:
  setup: printf '%s\r\n' BEGIN:VCALENDAR VERSION:2.0 BEGIN:VEVENT UID:1 'DTSTART;VALUE=DATE:20991224' END:VEVENT END:VCALENDAR > freeze.ics
scheduling/canaries:
  setup: job default/report
  replace: {--version 2: --version 5}
  before:
    job canary rollback: chronosctl job canary start default/report timeout=1m
    job run: chronosctl job canary start default/report timeout=2m
scheduling/dead-letters:
  setup: STATUS=503 job default/report && run default/report
  replace: {"api.example.com:443": "127.0.0.1:8080"}
scheduling/dependencies:
  setup: job default/extract && job billing/close
scheduling/pauses:
  setup: job default/nightly-backup
  replace: {"2027-03-27": $(date -d tomorrow +%F)}
scheduling/periods:
  setup: job default/hourly-load
  settings: {dispatcher: {commands: {modes: [host]}}}
  replace: {"2026-12-30": $(date -ud '3 days ago' +%F)}
scheduling/repairing-runs:
  setup: job default/extract && STATUS=503 job default/report && run default/report
  before: {repair extract --date: chronosctl job run extract --date yesterday --wait 1m}
  replace:
    exe_1f3a: $(chronosctl run list --job report | grep -om1 'exe_\w*')
    --mark-wrong: --mark-wrong --yes
    --mark-done: --mark-done --yes
scheduling/templates:
  setup: echo https://hooks.example.com/services/a/b/c > slack-url.txt
  files: {"kind: template": shop.yaml}
  skip: {template add-catalogue: needs a Git server}
scheduling/triggers:
  setup: for name in invoice build clean-up import remind; do job default/$name; done
  settings: {scheduler: {watched_folders: [$PWD]}}
  skip: {"kind: trigger name: orders": needs Kafka}
scheduling/versions-and-rollback:
  setup: export EDITOR='sed -i s/permits:.*/permits:\ 4/'
  exits_with_1: [diff]
  before:
    history: chronosctl apply -f warehouse.yaml && for permits in 5 6 7; do chronosctl config semaphore set warehouse --permits $permits; done
scheduling/workflows:
  setup: job default/load-file
  replace:
    RUN: $(last '^exe_\w+')
    https://etl.example.com/extract: http://127.0.0.1:8080/echo
    https://www.example.com/publish: http://127.0.0.1:8080/echo?status=400
    steps.extract.output.rows: "1"
    steps.extract.output.files: "\"['a.csv']\""
    ", approvers: [ann]": ""
  before:
    workflow approve: eventually 'sign +waiting' chronosctl workflow status nightly-load
    workflow resume nightly-load RUN --from: eventually '^exe_\w+ failed' chronosctl workflow status nightly-load
    workflow mark-done: |
      eventually 'sign +waiting' chronosctl workflow status nightly-load
      chronosctl workflow approve nightly-load $(last '^exe_\w+') sign
      eventually '^exe_\w+ failed' chronosctl workflow status nightly-load
    workflow resume: eventually '^exe_\w+ failed' chronosctl workflow status nightly-load

security/audit-log:
  setup: job shop/export
  skip: {access audit resolve: needs a damaged audit log}
security/data-erasure:
  settings: {auth: {type: api_key}}
  setup: |
    eventually ^n1 ls n1/admin-password
    until chronosctl login --user admin < n1/admin-password; do sleep 2; done
    printf 'kind: user\nname: %s\nroles: [admin]\n---\n' ann bob | apply
  before: {access audit erase: chronosctl delete user ann}
  stdin: {access audit erase: y}
security/redaction:
  setup: job shop/export
  stdin: {access audit redact: leaked-password}
security/legal-holds:
  settings: {auth: {type: api_key}}
  setup: |
    eventually ^n1 ls n1/admin-password
    until chronosctl login --user admin < n1/admin-password; do sleep 2; done
    printf 'kind: user\nname: %s\nroles: [admin]\n---\n' ann bob | apply
    job billing/close
security/policies:
  files: {"kind: policy": policy.yaml}
security/quotas:
  setup: "printf 'kind: team\\nname: data\\n' | apply"
  before: {job set: job etl/import}
security/resource-owners:
  settings: {auth: {type: api_key}}
  setup: |
    eventually ^n1 ls n1/admin-password
    until chronosctl login --user admin < n1/admin-password; do sleep 2; done
    printf 'kind: user\nname: %s\nroles: [admin]\n---\n' ann bob | apply
    chronosctl access password ann <<< "$PASSWORD"
    chronosctl login --user ann <<< "$PASSWORD"
    chronosctl alert channel set ops "$CHRONOS_URL/echo"
  skip: {access owner transfer job/: needs resources that use another namespace}
security/tls:
  skip: {"": needs a node with TLS}
security/users-and-roles:
  settings: {auth: {type: api_key}}
  setup: |
    eventually ^n1 ls n1/admin-password
    until chronosctl login --user admin < n1/admin-password; do sleep 2; done
    chronosctl logout
  replace: {/var/lib/chronos: n1}
  stdin: {access password: "$(cat n1/admin-password)\n$PASSWORD"}

targets/circuit-breakers:
  setup: job default/report && run default/report
  replace: {"api.example.com:443": "127.0.0.1:8080"}
scheduling/pipelines:
  skip: {"": tests/features/pipelines runs these commands with real packages}
targets/code-and-files:
  setup: |
    mkdir sales && echo 'print("amount")' > sales/extract.py
  files: {"name: extract": sales/jobs.yaml}
  settings: {dispatcher: {commands: {modes: [host]}}}
targets/commands:
  setup: chronosctl config secret set pg <<< "$PASSWORD"
targets/connections:
  skip: {config connection test: needs NATS}
targets/containers:
  setup: |
    cp "$CERTIFICATE" ca.pem
    openssl req -x509 -newkey ed25519 -nodes -subj /CN=ci -keyout key.pem -out cert.pem
    chronosctl config secret set warehouse <<< "$PASSWORD"
    chronosctl config connection set docker-1 --url docker://docker-1.example.com:2376
  skip: {config connection test: needs a container engine}
targets/grpc:
  skip: {config connection test: needs a gRPC server, config connection set billing --descriptors: needs protoc}
targets/http:
  skip: {curl: is a request of the target}
targets/images:
  setup: chronosctl config connection set cluster --url https://api.example.com:6443
targets/kubernetes:
  setup: cp "$CERTIFICATE" ca.crt && chronosctl config secret set pg <<< "$PASSWORD"
targets/plugins:
  skip: {"": needs a Rust compiler}
targets/secret-stores:
  skip: {"": needs Vault}
targets/secrets:
  setup: chronosctl config secret set shop-password <<< "$PASSWORD"
targets/ssh:
  setup: mkdir .ssh && openssl genpkey -algorithm ed25519 -out .ssh/chronos
  replace: {"SHA256:...": "SHA256:47DEQpj8HBSa+/TImW+5JCeuQeRkm5NMpJWZG3hSuFU"}
  skip: {config connection test: needs an SSH server}
targets/webhook-studio:
  before: {event studio captures: "curl -fsS -d '{}' $(last 'http://\\S+')"}
  skip: {event studio listen: runs until it is interrupted, event studio diagnose: needs a signed request}
