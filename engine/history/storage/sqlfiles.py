"""Loads this package's SQL queries by name.

Each query has its own file, so it can be tested.
"""

from __future__ import annotations

from functools import cache
from importlib.resources import files

from engine.state.migrations.reasons import OUTCOME_SQL, REASON_SQL


@cache
def sql(name: str) -> str:
    """Return the text of the query in `sql/<name>.sql`, with its placeholders expanded.

    Raises:
        FileNotFoundError: there is no such query, which is a bug in Chronos.
    """
    return expand(files("engine.history").joinpath("sql", f"{name}.sql").read_text("utf-8"))


def expand(text: str) -> str:
    """Replace the placeholders in a query.

    `{runs}` is the view from which figures about runs are computed, and `{all_runs}` also has the
    inline steps of workflows. `{outcome}` is the outcome of a row of `executions`, `{reason}` the
    `Reason` why it was skipped, and `{work}` the rows of `work.sql`. `{analyzed_runs}` are the runs
    that the statistical models examine, and `{regular_runs}` those of them that count as future
    load. `{step_items}` has the index of each run in its fan-out.
    """
    text = text.replace("{runs}", "(FROM {all_runs} WHERE NOT contains(job_id, '.'))")
    names = ("regular_runs", "analyzed_runs", "all_runs", "work", "released_repeats", "step_items")
    for name in names:
        placeholder = "{" + name + "}"
        if placeholder in text:
            text = text.replace(placeholder, f"({sql(name)})")
    text = text.replace("{outcome}", f"coalesce(run_outcome, {OUTCOME_SQL})")
    return text.replace("{reason}", f"coalesce(reason_code, {REASON_SQL})")
