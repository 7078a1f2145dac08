"""The numbers in the metric columns of a history file."""

import io

import pytest

from app.client.history_import import plan_import
from app.client.past_runs import Reading, to_document
from app.client.sheets import Sheet


@pytest.fixture
def imported(tmp_path):
    def read(separator, values, column="rows", **options):
        rows = [f'load{separator}2026-11-13 02:00{separator}ok{separator}"{v}"' for v in values]
        path = tmp_path / "history.csv"
        path.write_text("\n".join([separator.join(["job", "end", "status", column]), *rows]))
        sheet = Sheet(io.BytesIO(path.read_bytes()), "csv")
        plan, reading = plan_import(sheet, {}, Reading(**options))
        runs = [to_document(line.values, plan, reading) for line in sheet.lines()]
        return [value for run in runs for value in run.get("metrics", {}).values()], plan.notes

    return read


@pytest.mark.parametrize(
    ("separator", "value", "decimal"), [(";", "1.200", ","), (",", "1,200", ".")]
)
def test_an_ambiguous_number_asks_for_the_decimal_separator(imported, separator, value, decimal):
    values, notes = imported(separator, [value, "987"])
    assert values == [value, 987]
    assert any(f"in 1 row, such as '{value}'" in note and "--decimal" in note for note in notes)
    assert imported(separator, [value, "987"], decimal=decimal)[0] == [1200, 987]


def test_another_value_of_the_file_can_prove_the_separator(imported):
    assert imported(";", ["6.125", "6.1"])[0] == [6.125, 6.1]
    assert imported(",", ["1,200", "1,200,000"])[0] == [1200, 1_200_000]


def test_values_that_are_no_numbers_are_counted(imported):
    _, notes = imported(",", ["1", "2", "3", "12 rows", "7 rows"])
    assert any("'rows' has no number in 2 rows, such as '12 rows'" in note for note in notes)


def test_a_metric_column_is_read_although_its_first_rows_are_empty(imported):
    assert imported(",", [""] * 300 + ["6.5"], "metric_mape")[0] == [6.5]
