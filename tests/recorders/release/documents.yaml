# One document of every resource kind, and jobs of several shapes.
# The recorder replaces TARGET with the URL of its own server and MODULE with a plugin's digest.
- {kind: namespace, name: billing, title: Billing, quotas: {max_jobs: 50}, weight: 2}
- {kind: retention, name: default, rules: [{namespace: billing, keep: 7300d}]}
- {kind: role, name: author, permissions: ["job:*", "execution:read"], denied: ["job:delete"]}
- {kind: user, name: operator, title: Operator, email: operator@example.org, roles: [admin]}
- {kind: team, name: payments, namespaces: [billing], members: {operator: developer}}
- {kind: secret, name: token, value: recorded-secret, hosts: [127.0.0.1]}
- {kind: connection, name: api, url: TARGET, auth: password, username: chronos, password: recorded}
- {kind: vault, name: company, provider: vault, url: TARGET, auth: token, password: recorded}
- {kind: semaphore, name: warehouse, permits: 2}
- {kind: channel, name: chat, address: TARGET/notify}
- {kind: rota, name: on-call, channels: [chat], since: "2026-01-05 09:00"}
- {kind: rule, name: failures, jobs: [default/failing], channels: [chat]}
- {kind: chat, name: slack, service: slack, secret: recorded-signing-secret}
- {kind: attestation, name: restore-drill, deed: restore, done_on: "2026-12-01", evidence: Restored.}
- {kind: hold, name: dispute, reason: A billing dispute., namespaces: [billing]}
- {kind: query, name: failures, sql: "SELECT count(*) FROM executions WHERE status = 'failed'"}
- {kind: rate, name: standard, jobs: ["billing/*"], call: 0.01}
- {kind: budget, name: monthly, amount: 500, namespaces: [billing]}
- {kind: bin, name: inbox}
- {kind: target, name: partner, address: "*.partner.example", rate: 600/m, concurrency: 20}
- {kind: schema, name: order, event_types: [com.example.order.*], definition: {type: object}}
- {kind: subscription, name: orders, event_types: [com.example.order.*], url: TARGET/events}
- {kind: region, name: home, country: DE}
- {kind: placement, name: payments, namespaces: ["pay-*"], data_residency: [DE]}
- {kind: cluster, name: staging, connection: default/api, labels: {stage: test}}
- kind: baseline
  name: shared
  clusters: {stage: production}
  documents: [{kind: semaphore, name: warehouse, permits: 2}]
- {kind: report, name: quality, queries: [{query: failures}]}
- {kind: repository, name: jobs, connection: default/api, url: /jobs.git, enabled: false}
- {kind: depot, name: archive, connection: default/api, place: history/chronos, enabled: false}
- {kind: scaler, name: workers, max_workers: 5, url: TARGET/scale, enabled: false}
- {kind: plugin, name: accept-all, module: MODULE, namespaces: [billing]}
- {kind: experiment, name: outage, fault: fails, jobs: [report], percent: 30}
- kind: policy
  id: descriptions
  name: Jobs have a description
  type: job
  action: warn
  namespaces: [billing]
  rules: [{name: described, condition: {field: description, operator: exists}, message: Add one.}]
- kind: exception
  name: invoices
  namespace: billing
  policy: descriptions
  about: [invoice]
  reason: It predates the policy.
  owner: operator
  until: NEXT_MONTH
- kind: job
  name: report
  schedule: "0 6 1 1 *"
  timezone: Europe/Berlin
  enabled: true
  tags: {team: data}
  webhook: {url: "TARGET/report?token=${secret:token}", method: POST, body: "{}"}
- kind: job
  name: invoice
  namespace: billing
  schedule: "@yearly"
  enabled: true
  webhook: {url: TARGET/invoice, method: POST}
- {kind: job, name: frequent, schedule: "@every 1s", enabled: true, webhook: {url: TARGET/frequent}}
- kind: job
  name: failing
  schedule: "@yearly"
  enabled: true
  retry_policy: {max_attempts: 1}
  webhook: {url: TARGET/failing, success_codes: [204]}
- {kind: trigger, name: orders, job: report, event_types: [com.example.order.*]}
- kind: workflow
  name: publish
  schedule: "@yearly"
  enabled: true
  nodes:
    build: {type: http, config: {url: TARGET/build, method: POST}}
    review: {type: approval, config: {message: "Publish it?"}}
  edges: ["build -> review"]
