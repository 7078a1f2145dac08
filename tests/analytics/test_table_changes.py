"""Which changes of a stored table's columns are anomalies, and when those end."""

from dataclasses import replace
from datetime import UTC

import pytest

from analytics.feedback import apply_feedback, harm
from analytics.table_changes import RUNS_NEEDED, StoredTable, table_anomalies
from engine.core.clock import DAY_US, HOUR_US
from engine.model.finding import Feedback, FindingState
from engine.model.jobs.job import MetricGoal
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
        ("0id:BIGINT", "the table orders has no rows"),
        ("0" + USUAL, "the table orders has no rows"),
        ("id:BIGINT amount:VARCHAR", "has changed from DOUBLE to VARCHAR"),
        ("id:DOUBLE amount:DOUBLE", "has changed from BIGINT to DOUBLE"),
        ("id:BIGINT amount:INTEGER!", "the column amount of orders-2027-01-02.parquet is empty"),
    ],
)
def test_a_change_is_an_anomaly_at_its_first_run_and_only_there(changed, evidence):
    [first] = anomalies(USUAL, changed)
    assert (first.execution_id, harm(first)) == ("exe_1", "high")
    assert first.evidence.endswith(evidence)
    assert first.is_data_loss is ("has changed" not in evidence)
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


EMPTY = f"0{USUAL}"


@pytest.mark.parametrize(
    ("week", "reported"),
    [
        ([EMPTY], []),
        ([EMPTY, USUAL, EMPTY], []),
        ([USUAL] * 5 + [EMPTY] * 2, ["exe_5"]),
        ([USUAL] * 6 + [EMPTY], ["exe_6"]),
        ([USUAL] * 6 + ["0"], ["exe_6"]),  # as pandas writes an empty list
    ],
)
def test_a_table_that_is_often_empty_is_reported_at_most_once(week, reported):
    runs = week * 4
    found = (each for end in range(len(runs)) for each in anomalies(*runs[: end + 1]))
    assert sorted({each.execution_id for each in found}) == reported


def test_a_column_that_an_empty_table_lost_is_reported_when_the_rows_return():
    [anomaly] = anomalies(USUAL, "0id:BIGINT", "id:BIGINT")
    assert anomaly.evidence == "orders-2027-01-03.parquet has lost the column amount"


@pytest.mark.parametrize("lacking", [EMPTY, "id:BIGINT"])
def test_a_loss_is_reported_again_after_seven_good_runs(lacking):
    [anomaly] = anomalies(*[lacking] * 3, *[USUAL] * 7, lacking)
    assert (anomaly.execution_id, anomaly.is_data_loss) == ("exe_10", True)


def test_a_bound_of_zero_allows_an_empty_table():
    tables = [table(0, USUAL, "csv"), table(1, EMPTY, "csv")]
    goals = [MetricGoal(name="orders.rows", at_least=0)]
    assert [*table_anomalies("job", tables, (), DAY_US, goals)] == []


def test_the_rows_of_a_long_history_are_left_to_the_metric():
    assert anomalies(*[USUAL] * (RUNS_NEEDED - 1), EMPTY) == []


@pytest.mark.parametrize(
    "files",
    [{"rejected.parquet": EMPTY}, {"a.parquet/0.parquet": EMPTY, "a.parquet/1.parquet": USUAL}],
)
def test_no_rejected_rows_and_an_empty_part_are_no_loss(files):
    tables = [
        table(run, columns if run else USUAL, "parquet")._replace(file_name=name)
        for run in range(2)
        for name, columns in files.items()
    ]
    assert [*table_anomalies("job", tables, (), DAY_US)] == []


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


def of_fan_out(*days):
    """Each day lists the columns of its entries."""
    tables = [
        table(day, columns, "parquet")._replace(execution_id=f"exe_{day}_{item}", item=item)
        for day, entries in enumerate(days)
        for item, columns in enumerate(entries)
    ]
    return [finding.execution_id for finding in table_anomalies("job", tables, (), DAY_US)]


@pytest.mark.parametrize("days", [1, RUNS_NEEDED - 1])
@pytest.mark.parametrize("changed", ["0" + USUAL, "id:BIGINT"])
def test_other_entries_do_not_hide_the_loss_of_one(days, changed):
    assert of_fan_out(*[[USUAL] * 3] * days, [USUAL, changed, USUAL]) == [f"exe_{days}_1"]


def test_an_entry_may_be_empty_if_it_usually_is_or_if_all_are():
    assert of_fan_out(*[[USUAL, "0" + USUAL]] * 3) == []
    # The metric has the mean 0 then, and its detector knows whether that is usual at this hour.
    assert of_fan_out(*[[USUAL] * 2] * (RUNS_NEEDED - 1), ["0" + USUAL] * 2) == []
