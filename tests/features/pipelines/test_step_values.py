"""What a step returns is what the next one receives."""

from datetime import UTC, date, datetime
from decimal import Decimal
from typing import NamedTuple

import numpy as np
import pandas as pd
import plotly.graph_objects as go
import pyarrow as pa
import pytest
from hypothesis import given
from hypothesis import strategies as st

from app.sdk.chronos_client.step_values import UnstorableError, load, save

ORDERS = pd.DataFrame({"hour": [9, 9, 10], "amount": [1.5, 2.0, None], "shop": ["a", "b", "a"]})
KEYS = st.text(max_size=3) | st.integers() | st.dates()
VALUES = st.recursive(
    KEYS | st.none() | st.booleans() | st.floats(allow_nan=False) | st.binary(max_size=3),
    lambda values: (
        st.lists(values, max_size=3)
        | st.tuples(values, values)
        | st.sets(KEYS, max_size=2)
        | st.dictionaries(KEYS, values, max_size=3)
    ),
    max_leaves=6,
)


def passed_on(value, folder):
    save(value, "step", folder)
    return load(folder)


def visible(folder):
    return sorted(path.name for path in folder.iterdir() if path.name != ".chronos")


@given(value=VALUES)
def test_plain_values_keep_their_types(value, tmp_path_factory):
    assert passed_on(value, tmp_path_factory.mktemp("value")) == value


def test_times_and_decimals_keep_their_types(tmp_path):
    value = [date(2027, 1, 1), datetime(2027, 1, 1, tzinfo=UTC), Decimal("1.10"), pd.Timestamp(1)]
    assert [*map(repr, passed_on(value, tmp_path))] == [*map(repr, value)]


@pytest.mark.parametrize(
    "table",
    [
        ORDERS,
        ORDERS.groupby("hour").agg({"amount": ["sum", "mean"]}),
        ORDERS.groupby("shop")["amount"].sum(),
        ORDERS.groupby("shop").size(),
        ORDERS[:0],
        pa.table({"a": [1]}),
    ],
)
def test_a_table_is_a_parquet_file(table, tmp_path):
    received = passed_on(table, tmp_path)
    assert type(received) is type(table)
    assert received.equals(table)
    assert getattr(received, "name", None) == getattr(table, "name", None)
    assert visible(tmp_path) == ["step.parquet"]


def test_several_results_have_files_and_metrics_of_their_own(tmp_path):
    (folder := tmp_path / "files").mkdir()
    (folder / "step.train.parquet").write_text("the step's own")
    (tmp_path / "model.pkl").write_text("weights")
    value = {"train": ORDERS, "plot": go.Figure(), "model": tmp_path / "model.pkl"}
    value |= {"score": np.float64(0.5), "is_good": True, "weights": np.eye(2)}
    assert save(value, "step", folder) == {"score": 0.5}
    names = ["step.plot.json", "step.train-2.parquet", "step.train.parquet", "step.weights.npy"]
    assert visible(folder) == ["model.pkl", *names]
    received = load(folder)
    assert received["train"].equals(ORDERS)
    assert (received["model"].read_text(), received["weights"].trace()) == ("weights", 2)


def test_a_number_is_a_metric(tmp_path):
    assert save(ORDERS["hour"].sum(), "total", tmp_path) == {"total": 28}
    assert (load(tmp_path), visible(tmp_path)) == (28, [])


class Split(NamedTuple):
    train: int


@pytest.mark.parametrize(
    ("value", "reason"),
    [
        (object(), "type object cannot be stored"),
        ([Split(1)], "type Split cannot be stored"),
        (pd.DataFrame({"mixed": [1, "a"]}), "as Parquet: .*mixed"),
    ],
)
def test_a_value_that_would_change_is_refused(value, reason, tmp_path):
    with pytest.raises(UnstorableError, match=reason):
        save(value, "step", tmp_path)
