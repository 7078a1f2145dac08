"""SQL takes a run's verdict from `{runs}`, `{all_runs}` or `{outcome}`, never from its status."""

import re
from pathlib import Path

import pytest

ROOT = Path(__file__).parents[2]
SQL = ROOT / "engine/history/sql"
STATUS_TEST = re.compile(
    r"\bstatus\)?\s*(?:=|<>|!=|IS (?:NOT )?DISTINCT FROM|(?:NOT )?(?:IN|LIKE))\s*[(\[]?\s*['$]"
    r"|\bCASE\s+(?:\w+\.)?status\b|'\s*(?:=|<>|!=)\s*(?:\w+\.)?status\b|contains\([^()]*\bstatus\b",
    re.IGNORECASE,
)
ALLOWED = {
    "all_runs.sql": "defines the verdicts",
    "attention.sql": "tells a failure whose result is unknown from the others",
    "effective_steps.sql": "asks whether a step may have taken effect",
    "fire_time.sql": "only a skip covers a range of fire times",
    "happened.sql": "the public types of events follow the status",
    "lane_marks.sql": "the timeline counts and colours runs by status",
    "lane_runs.sql": "the timeline has a filter for statuses",
    "related_runs.sql": "reads the outputs that a resume can reuse",
    "released_repeats.sql": "reads the rows of earlier releases",
    "repaired_steps.sql": "a mark on a step has only a status",
    "run_totals.sql": "returns the number of runs with each status",
    "superseded_work.sql": "a mark on a step has only a status",
    "take_back_skips.sql": "rewrites the rows of skips",
    "usual_steps.sql": "a row of `workflow_steps` has only a status",
    "work_lost.sql": "the released list of missed fire times has only skips",
    "app/features/assistant/questions_api.py": "collects the words that a question can quote",
    "engine/history/queries/runs.py": "sorts and filters the stored rows",
    "engine/history/migrations/causes.py": "adds causes to the rows of earlier releases",
}


def test_only_the_listed_queries_test_a_status():
    files = {path.name: path for path in SQL.glob("*.sql")}
    for package in ("analytics", "app", "pages", "engine/history"):
        files |= {str(path.relative_to(ROOT)): path for path in (ROOT / package).rglob("*.py")}
    testing = {name for name, path in files.items() if STATUS_TEST.search(path.read_text())}
    assert not testing - ALLOWED.keys(), "use `outcome`, `is_success`, `is_failure` or `is_run`"
    assert not ALLOWED.keys() - testing, "remove these from the list"


@pytest.mark.parametrize(
    "condition",
    ["e.status<>'success'", "status not in ('a')", "CASE status", "list_contains($a, status)"],
)
def test_each_form_of_a_test_is_recognized(condition):
    assert STATUS_TEST.search(condition)
