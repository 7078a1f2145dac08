"""Valid requests for this feature's routes and pages. See `tests/kit/routes/cases.py`."""

from tests.kit.routes.requests import JOB, Case

CASES = {
    "create_job": Case("jobs", JOB),
    "create_batch": Case("jobs/batch", {"jobs": [JOB]}),
    "apply_jobs": Case("jobs/apply", {"jobs": [JOB]}, "job:create"),
    "read_job": Case("jobs/$job"),
    "update_job": Case("jobs/$new_job", JOB),
    "patch_job": Case("jobs/$new_job", {"description": "patched"}),
    "delete_job": Case("jobs/$new_job"),
    "enable_job": Case("jobs/$new_job/enable"),
    "approve_job": Case("jobs/$new_job/approve"),
    "disable_job": Case("jobs/$new_enabled_job/disable"),
    "job_next_fires": Case("jobs/$job/next"),
    "explain_job": Case("jobs/$job/why"),
    "list_versions": Case("jobs/$job/versions"),
    "read_version": Case("jobs/$job/versions/1"),
    "roll_back": Case("jobs/$new_edited_job/rollback/1"),
    "restore_job": Case("jobs/$new_deleted_job/restore"),
    "act_on_many": Case("bulk", {"do": "enable", "jobs": ["$new_job"]}),
    "preview_schedule": Case("schedules/preview?schedule=@daily"),
    "job_stats": Case("jobs/$job/stats"),
    "read_copies": Case("jobs/$job/copies"),
    "list_job_metrics": Case("jobs/$job/metrics"),
    "read_statistics": Case("jobs/$job/statistics"),
}

WITHOUT_INPUT = ("list_batches", "list_deleted_jobs", "list_groups", "list_jobs")

PAGES = [
    ("jobs.jobs", {}),
    ("jobs.jobs", {"jobs_state": "deleted"}),
    ("jobs.jobs", {"jobs_type": "workflows"}),
    ("jobs.job", {"id": "$job"}),
    ("jobs.job", {"id": "$job", "job_tab": "Runs", "runs_view": "Statistics"}),
    ("jobs.job", {"id": "$job", "job_tab": "Runs", "runs_view": "Troubleshoot"}),
    ("jobs.job", {"id": "$job", "job_tab": "Runs"}),
    ("jobs.editor", {}),
    ("jobs.editor", {"id": "$job"}),
    ("jobs.editor", {"writes": "weekly"}),
]
