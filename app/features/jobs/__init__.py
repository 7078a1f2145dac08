"""Jobs: creating, editing, listing and versioning them, one at a time or in bulk."""

from app.feature import Command, Feature, Heading, Routes, Service

FEATURE = Feature(
    requires=("executions", "pauses"),
    routes=(
        Routes("apply_api:router", under=("/api/v1/jobs/apply",)),
        Routes("groups_api:router", under=("/api/v1/groups",)),
        Routes("versions_api:router", under=("/api/v1/jobs/*/versions", "/api/v1/jobs/*/rollback")),
        Routes(
            "statistics_api:router", under=("/api/v1/jobs/*/statistics", "/api/v1/jobs/*/metrics")
        ),
        Routes("copies_api:router", under=("/api/v1/jobs/*/copies",)),
        Routes("deleted_api:router", under=("/api/v1/deleted-jobs", "/api/v1/jobs/*/restore")),
        Routes("api:router"),
        Routes("edit_api:router"),
        Routes("schedules_api:router", under=("/api/v1/schedules",)),
        Routes("bulk_api:router", under=("/api/v1/bulk",)),
        Routes("internal_api:router", under=("/internal/slot-wait",)),
    ),
    public_paths=("/internal/slot-wait",),
    commands=(
        Command("job", "cli:app", Heading.OPERATE),
        Command("job run", "run_cli:trigger"),
        Command("job next", "schedules_cli:next_runs"),
        Command("job explain", "schedules_cli:explain"),
        Command("job statistics", "statistics_cli:statistics"),
        Command("job anomalies", "statistics_cli:anomalies"),
        Command("status", "status_cli:status", Heading.OPERATE),
        Command("job bulk", "bulk_cli:app"),
    ),
    pages=("editor", "job", "jobs"),
    services=(Service("finished-jobs", "wiring:finished_job_cleaner"),),
)
