title: GDPR
edition: Regulation (EU) 2016/679
controls:
  - {id: Art. 5(1)(e), name: Runs and incidents are deleted after a set period, checks: [history_ends]}
  - {id: Art. 5(1)(f), name: Privileged access is limited, checks: [login, few_administrators, few_run_commands]}
  - {id: Art. 5(2), name: Changes are recorded in a verifiable audit log, checks: [audit_proven]}
  - {id: Art. 25(2), name: Access is restricted and reviewed every six months, checks: [login, {attested: {deed: access_review, days: 184}}]}
  - {id: Art. 32(1)(a), name: Data is encrypted in transit and at rest, checks: [encrypted_api, sealed_log, encrypted_targets, secrets_apart, encrypted_disks]}
  - {id: Art. 32(1)(b), name: The service survives the loss of a machine, checks: [several_nodes, no_alarm]}
  - {id: Art. 32(1)(c), name: Data can be restored from a backup, checks: [{restore_tested: {days: 365}}]}
  - {id: Art. 32(1)(d), name: Security measures are assessed every year, checks: [{attested: {deed: risk_assessment, days: 365}}]}
  - {id: Art. 33(1), name: Failures are reported and incident response is tested, checks: [failures_reported, {attested: {deed: incident_drill, days: 365}}]}
