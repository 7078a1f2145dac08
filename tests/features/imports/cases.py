"""Valid requests for this feature's routes and pages. See `tests/kit/routes/cases.py`."""

from tests.kit.routes.requests import Case

PAST_RUN = {
    "job_name": "imported",
    "scheduled_time": "2026-01-31T09:00:00Z",
    "started_at": "2026-01-31T09:00:01Z",
    "completed_at": "2026-01-31T09:00:03Z",
    "status": "success",
}

CASES = {
    "import_jobs": Case(
        "imports/crontab?direct=true&dry_run=true", b"0 3 * * * curl http://backup.test/\n"
    ),
    "adopt_machine": Case("adoptions/absent?dry_run=true", {"crontabs": {}}, status=409),
    "release_machine": Case("adoptions/absent", status=404),
    "report_crontabs": Case("adoptions/absent/report", {"crontabs": {}}, status=404),
    "export_jobs": Case("exports/crontab"),
    "import_history": Case("history/import", {"label": "$new_name", "executions": [PAST_RUN]}),
}

WITHOUT_INPUT = ("list_import_systems", "list_adoptions")

PAGES = [
    ("imports.import_wizard", {}),
    ("imports.import_wizard", {"source": "kubernetes"}),
    ("imports.import_wizard", {"source": "history"}),
]
