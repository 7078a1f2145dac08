# The ids are those of the criteria. The names describe the part of each that concerns a scheduler.
title: SOC 2 Type II
edition: Trust Services Criteria 2017, points of focus of 2022
controls:
  - {id: CC3.2, name: Risks are assessed every year, checks: [{attested: {deed: risk_assessment, days: 365}}]}
  - {id: CC6.1, name: Callers are authenticated and jobs contain no credentials, checks: [login, secrets_apart]}
  - {id: CC6.2, name: Credentials are personal and keys expire, checks: [login, named_callers, keys_expire]}
  - {id: CC6.3, name: Access is limited and reviewed every quarter, checks: [login, few_administrators, few_run_commands, four_eyes, {attested: {deed: access_review, days: 92}}]}
  - {id: CC6.7, name: Data is encrypted in transit, checks: [encrypted_api, sealed_log, encrypted_targets]}
  - {id: CC7.2, name: Failures are reported and no alarm is active, checks: [failures_reported, no_alarm]}
  - {id: CC7.3, name: The audit log and a year of run history are available, checks: [audit_proven, {history_kept: {days: 365}}]}
  - {id: CC7.4, name: Incident response is tested every year, checks: [{attested: {deed: incident_drill, days: 365}}]}
  - {id: CC8.1, name: Job changes follow policies and need approval, checks: [login, four_eyes, policies_hold]}
  - {id: A1.2, name: The service survives the loss of a machine, checks: [several_nodes, no_alarm]}
  - {id: A1.3, name: Data can be restored from a backup, checks: [{restore_tested: {days: 365}}]}
  - {id: C1.2, name: Runs and incidents are deleted after a set period, checks: [history_ends]}
