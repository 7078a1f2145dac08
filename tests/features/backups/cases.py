"""Valid requests for this feature's routes and pages. See `tests/kit/routes/cases.py`."""

from tests.kit.routes.requests import Case

CASES = {
    "take_over_backup": Case("backups/$resource:backup/-/take-over", status=409),
    "create_recovery_key": Case("backups/$resource:backup/-/recovery-key?replace=true"),
    "backup_status": Case("backups/$resource:backup/-/status"),
    "run_backup": Case("backups/$resource:backup/-/run"),
}

WITHOUT_INPUT = ("list_backup_folders", "list_backup_states")

PAGES = [
    ("backups.backups", {}),
    ("backups.backups", {"new": "backup"}),
]
