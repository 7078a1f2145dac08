"""Which changes of a stored table's columns are anomalies, and when those end."""

from dataclasses import replace
from datetime import UTC

import pytest

from analytics.feedback import apply_feedback, harm
from analytics.table_changes import StoredTable, table_anomalies
from engine.core.clock import DAY_US, HOUR_US
from engine.model.finding import Feedback, FindingState
from engine.model.runs.tables import CsvLayout, TableColumn, TableProfile

LAYOUT = CsvLayout(
    encoding="utf-8", delim=",", skip=0, header=True, quote='"', escape='"', decimal_separator="."
)
USUAL = "id:BIGINT amount:DOUBLE"


def table(number, columns, suffix):
    """Columns are `name:TYPE`, with `!` after one that is empty. A leading `0` means no rows."""
    rows = 0 if columns.startswith("0") else 10
    parsed = []
    for column in columns.removeprefix("0").split():
        name, kind = column.rstrip("!").split(":")
        parsed.append(TableColumn(name=name, type=kind, missing=rows * column.endswith("!")))
    layout = LAYOUT if suffix == "csv" else None
    profile = TableProfile(rows=rows, columns=tuple(parsed), layout=layout)
    name = f"orders-2027-01-{number + 1:02}.{suffix}"
    return StoredTable(f"exe_{number}", number * HOUR_US, number * HOUR_US, name, profile)


def anomalies(*runs, suffix="parquet", known=(), now_us=DAY_US):
    tables = [table(number, columns, suffix) for number, columns in enumerate(runs)]
    return [*table_anomalies("job", tables, known, now_us)]


@pytest.mark.parametrize(
    ("changed", "evidence"),
    [
        ("id:BIGINT", "orders-2027-01-02.parquet has lost the column amount"),
        ("0id:BIGINT", "orders-2027-01-02.parquet has lost the column amount"),
        ("id:BIGINT amount:VARCHAR", "has changed from DOUBLE to VARCHAR"),
        ("id:DOUBLE amount:DOUBLE", "has changed from BIGINT to DOUBLE"),
        ("id:BIGINT amount:INTEGER!", "the column amount of orders-2027-01-02.parquet is empty"),
    ],
)
def test_a_change_is_an_anomaly_at_its_first_run_and_only_there(changed, evidence):
    [first] = anomalies(USUAL, changed)
    assert (first.execution_id, harm(first)) == ("exe_1", "high")
    assert first.evidence.endswith(evidence)
    assert anomalies(USUAL, changed, changed, changed) == [first]


@pytest.mark.parametrize(
    "runs",
    [
        [USUAL, "amount:DOUBLE id:BIGINT note:VARCHAR"],
        [USUAL, "id:INTEGER amount:DECIMAL(9,2)"],
        [USUAL, "0id:VARCHAR amount:VARCHAR", USUAL],
        ["id:BIGINT note:VARCHAR!", "id:BIGINT note:DATE"],
        ["a:BIGINT", "a:BIGINT b:BIGINT", "a:BIGINT c:BIGINT", "a:BIGINT d:BIGINT"],
        ["id:BIGINT note:VARCHAR!", "id:BIGINT note:VARCHAR", "id:BIGINT note:VARCHAR!"],
    ],
)
def test_harmless_and_usual_differences_are_none(runs):
    assert anomalies(*runs) == []


def test_whole_numbers_in_a_csv_file_are_no_other_type():
    assert anomalies(USUAL, "id:BIGINT amount:BIGINT", suffix="csv") == []


def test_an_anomaly_ends_when_the_column_is_back_or_has_long_been_gone():
    history = [USUAL] * 9 + ["id:BIGINT"]
    known = anomalies(*history)
    for ended in (
        anomalies(*history, USUAL, known=known),
        anomalies(*history, "id:BIGINT", known=known, now_us=7 * DAY_US),
    ):
        assert [(each.id, each.state) for each in ended] == [(known[0].id, FindingState.RESOLVED)]
    [again] = anomalies(*history, USUAL, "id:BIGINT")
    assert again.execution_id == "exe_11"


def test_feedback_on_one_column_does_not_hide_another():
    [first] = anomalies(USUAL, "id:BIGINT")
    judged = replace(first, feedback=Feedback.FALSE_POSITIVE, state=FindingState.RESOLVED)
    [other] = anomalies(USUAL, USUAL, "amount:DOUBLE")
    assert apply_feedback(other, [judged], UTC) == other
    assert apply_feedback(replace(other, evidence=first.evidence), [judged], UTC) is None
