"""The cluster, and what happens on it."""

from __future__ import annotations

from tests.unit.pages.answers.moments import AT, LATER

INCIDENT = {
    "id": "inc_a",
    "kind": "failed",
    "state": "open",
    "title": "nightly-backup failed",
    "cause": "HTTP 503",
    "jobs": ["default/nightly-backup"],
    "jobs_total": 1,
    "execution_id": "exe_a",
    "opened_at": AT,
    "last_at": AT,
    "acknowledged_at": None,
    "resolved_at": None,
    "by": "",
    "note": "",
    "messages": [
        {
            "id": "msg_a",
            "channel": "default/ops",
            "event": "opened",
            "state": "delivered",
            "made_at": AT,
            "delivered_at": LATER,
            "attempts": 1,
            "error": "",
        }
    ],
}
TARGET = {
    "target": "api.example:443",
    "state": "half-open",
    "reason": "9 of 10 calls failed, the last with no answer",
    "by": "",
    "since": AT,
    "until": None,
    "calls": 40,
    "failed": 9,
    "error_rate": 0.225,
    "p50_ms": 12.0,
    "p99_ms": 900.0,
    "running": 1,
    "waiting": 2,
    "jobs": ["default/nightly-backup"],
    "jobs_total": 1,
}
TRIGGER = {
    "kind": "trigger",
    "name": "paid",
    "namespace": "default",
    "job": "nightly-backup",
    "event_types": ["order.*"],
    "filter": "event.data.total > 100",
    "key": "",
    "debounce": "30s",
    "batch": 0,
    "within": "",
    "throttle": "",
    "sequence": [],
    "without": "",
    "between": "",
    "timezone": "UTC",
    "webhook": "",
    "secret": "",
    "files": "",
    "unwatched": False,
    "updated_at": AT,
    "updated_by": "ann",
    "connection": "",
    "topic": "",
    "silence": "",
    "enabled": True,
    "description": "",
    "version": 1,
    "set_by": {},
    "used_by": [],
}
TRIGGER_EVENT = {
    "at": AT,
    "id": "e1",
    "source": "/shop",
    "type": "order.paid",
    "key": "",
    "execution_id": "exe_a",
    "state": "success",
    "reason": "",
    "event": {"id": "e1", "data": {"total": 120}},
}
SUBSCRIPTION = {
    "kind": "subscription",
    "name": "crm",
    "namespace": "default",
    "event_types": ["order.*", "chronos.job.failed"],
    "filter": "",
    "namespaces": [],
    "key": "event.data.customer",
    "url": "https://crm.example.com/events",
    "secret": "***",
    "connection": "",
    "topic": "",
    "retries": 10,
    "enabled": True,
    "description": "",
    "version": 1,
    "set_by": {},
    "used_by": [],
}
SUBSCRIPTION_STATE = {
    "subscription": "default/crm",
    "state": "failing",
    "waits_since": AT,
    "lag_s": 12.5,
    "fault": "connection refused",
    "again": False,
}
UNDELIVERED = {
    "at": AT,
    "id": "e1",
    "source": "/shop",
    "type": "order.paid",
    "attempts": 11,
    "status_code": 422,
    "error": "HTTP 422",
    "event": {"id": "e1", "data": {"total": 120}},
}
FLEET_CLUSTER = {
    "cluster": "eu",
    "state": "healthy",
    "why": [],
    "since": AT,
    "seen_at": AT,
    "labels": {"region": "eu"},
    "wave": 1,
    "well_since": AT,
    "proof": "1h",
    "console": "https://chronos.eu.example.com",
    "version": "0.1.0",
    "nodes": 3,
    "nodes_up": 3,
    "jobs": 40,
    "running": 2,
    "failed": 7,
    "success_rate": 0.98,
    "failing": ["default/orders"],
}
ORDER = {
    "version": "0.2.0",
    "next": ["eu"],
    "done": False,
    "clusters": [{"cluster": "eu", "wave": 1, "version": "0.1.0", "state": "next", "why": ""}],
}
BASELINE_STATUS = {
    "baseline": "house",
    "is_pushed": False,
    "pushed_version": None,
    "clusters": [
        {"cluster": "eu", "state": "unpushed", "why": "", "drifted": [], "checked_at": None}
    ],
}
BASELINE_PLAN = {
    "baseline": "house",
    "version": 3,
    "plan_id": "planned",
    "clusters": [
        {
            "cluster": "eu",
            "refused": False,
            "changes": [{"thing": "policy//no-nights", "result": "created"}],
            "fault": "",
        }
    ],
}
REPOSITORY_STATE = {
    "repository": "ops",
    "state": "asking",
    "commit": "a" * 40,
    "synced_at": AT,
    "tried": "b" * 40,
    "fault": "",
    "things": 40,
    "removing": ["job/default/old"],
    "drifted": [{"thing": "job/default/a", "by": "ann"}],
}
DEPOT_STATE = {
    "depot": "old",
    "state": "failing",
    "first_day": "2026-01-02",
    "last_day": "2026-03-04",
    "days": 62,
    "attempts": 12_000,
    "size_bytes": 12_000_000,
    "fault": "the bucket is not there",
}
PLUGIN_STATE = {
    "name": "sign",
    "state": "resting",
    "version": 3,
    "hooks": ["request"],
    "module": "0" * 64,
    "size": 3_400_000,
    "ready_on": ["n1", "n2", "n3"],
    "calls": {
        "request": {
            "calls": 12_000,
            "faults": 5,
            "mean_us": 60,
            "p50_us": 50,
            "p99_us": 2_400,
            "most_us": 100_000,
            "instructions": 276_000,
        }
    },
    "counts": {"signed_requests": 11_995.0},
    "gauges": {},
    "memory": 5_000_000,
    "fault": "it was *stopped*",
    "fault_at": "2026-03-04T05:06:07Z",
    "rests_until": "2026-03-04T05:07:07Z",
}
PLUGINS = {
    "plugins": [PLUGIN_STATE],
    "total": 1,
    "lacking": "",
    "installed": [{"name": "pulsar", "adds": "dispatchers", "package": "x", "version": "1.2"}],
}
_PLAYED = {
    "worker_hours": 24.0,
    "wait_mean_s": 60.0,
    "wait_p95_s": 70.0,
    "late": 0.5,
    "changes": 12,
}
CAPACITY_PLAN = {
    "scaler": None,
    "strategy": "predictive",
    "since": AT,
    "step_minutes": 5,
    "jobs": 2,
    "runs": 48,
    "unlearned": 1,
    "most": 3,
    "worker_hours": 9.5,
    "cost": 0.95,
    "points": [{"at": AT, "workers": 3, "mean": 1.5, "low": 0.5, "high": 2.5}],
    "hours": [
        {
            "at": AT,
            "workers": 3,
            "runs": 2,
            "jobs": [
                {
                    "job_id": "job_1",
                    "job_name": "load",
                    "namespace": "etl",
                    "runs": 2,
                    "busy_minutes": 12.5,
                }
            ],
        }
    ],
}
CAPACITY_PAST = {
    "scaler": None,
    "strategy": "predictive",
    "days": [],
    "runs": 300,
    "reactive": _PLAYED,
    "planned": _PLAYED | {"worker_hours": 9.0, "late": 0.0},
    "why": "62% fewer worker-hours than by what runs and waits",
}
SCALER_STATE = {
    "scaler": "etl/workers",
    "state": "failing",
    "strategy": "predictive",
    "workers": 3,
    "planned": 3,
    "needed": 1,
    "told": None,
    "told_at": None,
    "fault": "FORBIDDEN",
}
BACKUP_STATE = {
    "backup": "night",
    "state": "failing",
    "since": AT,
    "through": AT,
    "checked_at": AT,
    "size_bytes": 12_000_000,
    "fault": "the bucket is not there",
}
_MEASURED = {"runs": 60, "failed": 0, "missed": 0, "retried": 18, "late_ms": 12.5}
_MEASURED |= {"skipped": 0, "unrecorded": 0, "open": 2, "excluded": 0}
EXPERIMENT_STATE = {
    "experiment": "default/outage",
    "state": "running",
    "begun_at": AT,
    "ends_at": AT,
    "ended_at": None,
    "before": _MEASURED,
    "during": _MEASURED,
    "notes": [{"at": AT, "text": "targets of load-* answer late, for 1m; 2 jobs are watched"}],
}
EXPERIMENT_TIMELINE = {
    "since": AT,
    "until": AT,
    "step_seconds": 1.0,
    "points": [{"time": AT, "runs": 2, "failed": 1, "missed": 0, "skipped": 0, "late_ms": 12.5}],
    "faults": [{"since": AT, "until": AT, "text": "targets of load-* answer late"}],
}
_EDITED = {"name": "load", "namespace": "default", "schedule": "@daily", "tags": {"a.b": "c"}}
CONFLICT = {
    "conflict": "job/default/load@eu.1766570000000000",
    "thing": "job/default/load",
    "state": "open",
    "region": "eu",
    "edited_at": AT,
    "edit": _EDITED,
    "present": _EDITED | {"schedule": "@hourly", "tags": {}},
    "fields": [
        {"field": "schedule", "present": "@hourly", "edit": "@daily"},
        {"field": "tags.a.b", "present": None, "edit": "c"},
    ],
}
DRIFTED_FIELD = {"field": "schedule", "git": "@daily", "here": "@hourly", "by": "ann"}
REPOSITORY_PLAN = {
    "repository": "ops",
    "commit": "c" * 40,
    "summary": "1 changed",
    "created": 0,
    "updated": 1,
    "removed": 0,
    "fires_before": 24,
    "fires_after": 1,
    "asks": False,
    "faults": [],
    "warnings": ["Night: is at noon"],
    "changes": [
        {
            "thing": "job/default/b",
            "result": "updated",
            "path": "b.yaml",
            "fields": ["schedule"],
            "effect": "1 fire a day instead of 24",
        }
    ],
}
STATUS = {
    "is_leader": True,
    "jobs_total": 1,
    "running": 0,
    "node_id": "chronos-1",
    "leader": "chronos-1",
    "term": 3,
    "version": "0.1.0",
    "applied_index": 40,
    "log_entries": 40,
    "nodes": [
        {
            "node_id": "chronos-1",
            "address": "127.0.0.1:7000",
            "http_address": None,
            "role": "leader",
            "connected": True,
            "match_index": 40,
            "applied_index": 40,
            "lag": 0,
            "clock_offset_us": 0,
            "clock_agrees": True,
        }
    ],
    "history": {"watermark": 40, "lag_entries": 0, "rows": 12, "fault": ""},
}
OVERVIEW = {
    "window": "1h",
    "counts": {"success": 3, "failed": 1, "skipped": 0, "cancelled": 0, "unknown": 0},
    "runs_per_minute": 0.1,
    "success_rate": 0.75,
    "running": 0,
    "pending": 0,
    "lateness_ms": {"p50": 1.0, "p95": 2.0, "p99": 3.0},
    "series": [{"time": AT, "success": 3, "failed": 1, "other": 0, "lateness_p95_ms": 2.0}],
    "attention": [
        {
            "job_id": "job_a",
            "job_name": "nightly-backup",
            "namespace": "default",
            "status": "failing",
            "reason": "HTTP 503",
            "count": 1,
            "last_at": AT,
        }
    ],
    "up_next": [
        {"job_id": "job_a", "job_name": "nightly-backup", "namespace": "default", "next_run": AT}
    ],
    "timeline": [
        {
            "execution_id": "exe_a",
            "job_id": "job_a",
            "job_name": "nightly-backup",
            "namespace": "default",
            "status": "failed",
            "started_at": AT,
            "completed_at": LATER,
        }
    ],
    "jobs_total": 1,
    "jobs_enabled": 1,
}
TIMELINE = {
    "since": "2026-11-25T14:00:00Z",
    "until": "2026-11-25T15:00:00Z",
    "now": "2026-11-25T14:50:00Z",
    "by": "job",
    "lanes_total": 1,
    "open_more": 0,
    "lanes": [
        {
            "key": "job_a",
            "label": "default/nightly-backup",
            "runs": 1,
            "failed": 1,
            "cell_s": 0.0,
            "planned_more": False,
            "marks": [
                {
                    "kind": "run",
                    "runs": 1,
                    "from": AT,
                    "to": LATER,
                    "status": "failed",
                    "execution_id": "exe_a",
                    "job_id": "job_a",
                    "job_name": "nightly-backup",
                    "fire": AT,
                    "lateness_ms": 0.0,
                    "counts": {"failed": 1},
                }
            ],
        }
    ],
}
NUMBERS = {
    "runs": 3,
    "failed": 1,
    "skipped": 0,
    "duration_p95_ms": 1000.0,
    "lateness_p95_ms": 2.0,
}
CALENDAR = {
    "year": 2026,
    "zone": "UTC",
    **NUMBERS,
    "days": [{"date": "2026-11-25", **NUMBERS}],
    "hours": [{"weekday": 2, "hour": 14, **NUMBERS}],
}
EVENT = {
    "id": "7-0",
    "at": AT,
    "kind": "ended",
    "namespace": "default",
    "job_id": "job_a",
    "job_name": "nightly-backup",
    "execution_id": "exe_a",
    "status": "failed",
    "attempt": 1,
    "node_id": "chronos-1",
    "actor": "",
    "text": "after 1.0 s: HTTP 503",
}
REGION = {
    "region": "eu",
    "is_own": True,
    "state": "active",
    "country": "DE",
    "latitude": 50.1,
    "longitude": 8.7,
    "capacity": 100,
    "priority": 0,
    "load": 12,
    "jobs": 3,
    "elsewhere": {},
    "heard_at": None,
    "why": "",
}
REGIONS = {
    "region": "eu",
    "runs_jobs": True,
    "shared_jobs": 3,
    "unplaced_jobs": 0,
    "regions": [
        REGION,
        REGION
        | {
            "region": "us",
            "is_own": False,
            "state": "away",
            "country": "US",
            "latitude": None,
            "longitude": None,
            "jobs": 0,
            "elsewhere": {"eu": 2},
            "heard_at": AT,
            "why": "no *answer*",
        },
    ],
}
PLACED_JOB = {
    "job": "default/nightly-backup",
    "enabled": True,
    "placement": "all",
    "owner": "us",
    "regions": ["eu"],
    "why": "us is away",
}
