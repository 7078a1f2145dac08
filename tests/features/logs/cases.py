"""Valid requests for this feature's routes. See `tests/kit/routes/cases.py`."""

from tests.kit.routes.requests import Case

CASES = {
    "read_log_lines": Case("executions/$run/logs"),
    "read_log_bytes": Case("executions/$run/logs/bytes"),
    "download_log": Case("executions/$run/logs/download"),
    "read_new_lines": Case("executions/$run/logs/new-lines"),
    "read_output": Case("executions/$run/output"),
    "search_all_logs": Case("logs?pattern=a"),
    "search_job_logs": Case("jobs/$job/logs?pattern=a"),
}
