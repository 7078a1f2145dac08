title: PCI DSS
edition: 4.0.1
controls:
  - {id: 2.2.7, name: Administrative access is encrypted, checks: [encrypted_api]}
  - {id: 4.2.1, name: Data sent to other systems is encrypted, checks: [sealed_log, encrypted_targets]}
  - {id: 6.5.1, name: Job changes follow policies and need approval, checks: [login, policies_hold, four_eyes]}
  - {id: 7.2.2, name: Privileged access is limited, checks: [login, few_administrators, few_run_commands]}
  - {id: 7.2.4, name: Accounts are reviewed every six months, checks: [{attested: {deed: access_review, days: 184}}]}
  - {id: 8.2.1, name: Every caller has a unique identity, checks: [login, named_callers]}
  - {id: 8.2.2, name: Keys are not shared, checks: [login, named_callers]}
  - {id: 8.6.2, name: Job definitions contain no credentials, checks: [secrets_apart]}
  - {id: 8.6.3, name: API keys expire within a year, checks: [login, named_callers, keys_expire]}
  - {id: 10.2.1, name: Changes are recorded in a verifiable audit log, checks: [audit_proven]}
  - {id: 10.3.4, name: The audit log has not been altered, checks: [audit_proven]}
  - {id: 10.5.1, name: Run history is kept for twelve months, checks: [{history_kept: {days: 365}}]}
  - {id: 10.6.1, name: Clocks are synchronized, checks: [clocks_agree]}
  - {id: 12.10.2, name: Incident response is tested every year, checks: [{attested: {deed: incident_drill, days: 365}}]}
