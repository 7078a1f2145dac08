"""Valid requests for this feature's routes and pages. See `tests/kit/routes/cases.py`."""

from tests.kit.routes.requests import Case

CASES = {
    "trigger_job": Case("jobs/$new_job/trigger"),
    "list_job_executions": Case("jobs/$job/executions"),
    "read_execution": Case("executions/$run"),
    "read_job_execution": Case("jobs/$job/executions/$run"),
    "cancel_execution": Case("executions/$new_open_run/cancel"),
    "mark_execution_done": Case("executions/$new_failed_run/mark-done", {"note": "by hand"}),
    "replay_execution": Case("executions/$run/replay", {}),
    "replay_job_execution": Case("jobs/$job/executions/$run/replay", {}),
}

WITHOUT_INPUT = ("list_executions",)

PAGES = [
    ("executions.executions", {}),
    ("executions.execution", {"id": "$run"}),
    ("executions.again", {"id": "$run"}),
]
