title: HIPAA Security Rule
edition: 45 CFR Part 164, Subpart C
controls:
  - {id: 164.308(a)(1)(ii)(A), name: Risks are assessed every year, checks: [{attested: {deed: risk_assessment, days: 365}}]}
  - {id: 164.308(a)(4)(ii)(C), name: Privileged access is limited and reviewed, checks: [login, few_administrators, few_run_commands, {attested: {deed: access_review, days: 184}}]}
  - {id: 164.308(a)(6)(ii), name: Failures are reported and incident response is tested, checks: [failures_reported, {attested: {deed: incident_drill, days: 365}}]}
  - {id: 164.308(a)(7)(ii)(D), name: The contingency plan is tested every year, checks: [{restore_tested: {days: 365}}, {attested: {deed: restore, days: 365}}]}
  - {id: 164.312(a)(2)(i), name: Every caller has a unique identity, checks: [login, named_callers]}
  - {id: 164.312(a)(2)(iv), name: Stored credentials and data are encrypted, checks: [secrets_apart, encrypted_disks]}
  - {id: 164.312(b), name: Changes are recorded in a verifiable audit log, checks: [audit_proven]}
  - {id: 164.312(d), name: Callers are authenticated, checks: [login]}
  - {id: 164.312(e)(1), name: Data is encrypted in transit, checks: [encrypted_api, sealed_log, encrypted_targets]}
  - {id: 164.316(b)(2)(i), name: Run history is kept for six years, checks: [{history_kept: {days: 2192}}]}
