"""Valid requests for this feature's routes. See `tests/kit/routes/cases.py`."""

from tests.kit.routes.requests import Case

CASES = {
    "read_execution_work": Case("executions/$new_failed_run/work"),
    "start_repair": Case("repairs", {"jobs": ["$new_enabled_job"], "which": "incomplete"}),
    "read_repair": Case("repairs/$new_repair"),
    "cancel_repair": Case("repairs/$new_repair"),
}

WITHOUT_INPUT = ("list_work", "list_repairs", "read_work_grid")

PAGES = [("work.work", {}), ("work.work", {"work_view": "List"})]
