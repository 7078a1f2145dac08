"""Built-in queries also run on the views that a restricted caller has instead of the tables."""

import re
from importlib.resources import files

import duckdb
import pytest

from engine.core.clock import SystemClock
from engine.guard.namespace_set import NamespaceSet
from engine.guard.visibility import Visibility
from engine.history.readable import VisibleHistory
from engine.history.storage.profile import week_profile
from engine.history.storage.sqlfiles import expand, sql
from engine.history.store import History
from tests.engine.history.events import story

OPS = NamespaceSet(frozenset({"ops"}))
QUERIES = {
    file.name.removesuffix(".sql")
    for file in files("engine.history").joinpath("sql").iterdir()
    if file.name.endswith(".sql")
}
NOT_QUERIES = {
    *(
        "take_back_skips",
        "no_executions",
        "no_injections",
        "no_run_metrics",
        "no_workflow_steps",
        "steps",
        "anomalies",
    ),
    *("measure_changes", "run_results"),
    *("work", "released_repeats"),
}
"""An update by the history's writer, eight views of the exported files, and two fragments."""
TEMPORARY_TABLES = ("profile_clocks",)
PREFIXES = {
    "calendar_counts": "WITH parts AS (FROM load_quarters)",
    "calendar_quantiles": "WITH parts AS (FROM load_hours)",
    "profile_merge": "WITH parts AS (FROM week_profiles)",
    "lane_marks": sql("lane_runs"),
    "lane_totals": sql("lane_runs"),
}
TEXTS = {
    *("by", "execution_id", "host", "id", "job", "job_id", "kind", "name", "namespace", "prefix"),
    *("q", "run", "subscription", "trigger", "before_id", "text", "pattern"),
}
VALUES = (
    dict.fromkeys(TEXTS, "text")
    | {name: ["text"] for name in ("ids", "job_ids", "jobs", "keys", "triggers")}
    | {"marks": [1], "tags": "{}", "pointer": "/team", "excluded": "^paused"}
)
"""Parameters that are neither numbers nor cast to a list."""


@pytest.fixture(scope="module")
def histories(tmp_path_factory):
    history = History(
        tmp_path_factory.mktemp("node"), node="n", clock=SystemClock(), export_every_s=0
    )
    history.start()
    for entry in story():
        history.project(entry)
    assert history.wait_for(12, 120)
    yield history, VisibleHistory(history, Visibility(OPS, OPS, OPS, (("secret", OPS), ("", OPS))))
    history.stop()


def run(cursor, name):
    text = PREFIXES.get(name, "") + "\n" + re.sub("{only_some}|{job_days}", "", sql(name))
    text = re.sub(r"--.*", "", expand(text.replace("{source}", "{runs}")))
    values = {key: VALUES.get(key, 1) for key in re.findall(r"\$([a-z_]+)", text)}
    values |= {key: [] for key in re.findall(r"\$([a-z_]+)::[A-Z]+\[\]", text)}
    cursor.execute(text, values).fetchall()


def test_every_sql_file_runs_for_a_restricted_caller(histories):
    queries = QUERIES - NOT_QUERIES - {*TEMPORARY_TABLES, "lane_runs"}
    errors = {}
    with histories[1].cursor() as cursor:
        for name in (*TEMPORARY_TABLES, *sorted(queries)):
            try:
                run(cursor, name)
            except duckdb.Error as error:
                errors[name] = str(error)
    assert errors == {}


def test_a_restricted_caller_gets_the_weekly_profile_of_its_own_jobs_only(histories):
    unrestricted, visible = histories
    assert week_profile(visible, "job_1") == week_profile(unrestricted, "job_1") != []
    assert week_profile(unrestricted, "job_2") != []
    assert week_profile(visible, "job_2") == []
