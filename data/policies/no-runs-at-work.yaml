kind: policy
id: no-runs-at-work
name: Heavy jobs run at night
description: Skips runs of heavy jobs between 08:00 and 18:00 on weekdays. Set your time zone.
type: execution
action: deny
tags: ["load:heavy"]
hours: 08:00-18:00
days: [mon, tue, wed, thu, fri]
timezone: UTC
rules:
  - name: at-night
    message: Heavy jobs do not run in working hours
tests:
  - {document: {tags: {load: heavy}}, at: "2026-12-21T10:00:00Z", denied: true}
  - {document: {tags: {load: heavy}}, at: "2026-12-21T20:00:00Z", denied: false}
  - {document: {tags: {load: heavy}}, at: "2026-12-20T10:00:00Z", denied: false}
  - {document: {tags: {load: light}}, at: "2026-12-21T10:00:00Z", denied: false}
