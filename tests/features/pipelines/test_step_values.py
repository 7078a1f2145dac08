"""What a step returns is what the next one receives."""

import shutil
from collections import Counter
from datetime import UTC, date, datetime, timedelta
from decimal import Decimal
from typing import NamedTuple
from zoneinfo import ZoneInfo

import numpy as np
import pandas as pd
import plotly.graph_objects as go
import pyarrow as pa
import pytest
from hypothesis import given
from hypothesis import strategies as st

from app.sdk.chronos_client.scalar_values import without_numpy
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


def test_scalars_keep_their_types(tmp_path):
    berlin = ZoneInfo("Europe/Berlin")
    value = [
        date(2027, 1, 1),
        datetime(2027, 1, 1, tzinfo=UTC),
        datetime(2027, 3, 28, tzinfo=berlin),
    ]
    value += [Decimal("1.10"), timedelta(1, 2, 3), Counter("aa"), pd.NaT, pd.NA, pd.Timestamp(1)]
    value += [pd.Timestamp("2027-03-28", tz=berlin), pd.Timedelta("90m"), pd.Period("2027-01")]
    assert [*map(repr, passed_on(value, tmp_path))] == [*map(repr, value)]


DAYS = pd.date_range("2027-03-27", periods=3, tz="Europe/Berlin")
BINS = pd.cut(ORDERS["hour"], [0, 9, 24])
TABLES = [
    ORDERS,
    ORDERS[:0],
    ORDERS[ORDERS["shop"] == "a"],
    ORDERS.iloc[0],
    ORDERS.describe(include="all"),
    ORDERS.groupby("hour").agg({"amount": ["sum", "mean"]}),
    ORDERS.groupby(["shop", "hour"])["amount"].sum(),
    ORDERS.groupby(BINS).size(),
    ORDERS.assign(bin=BINS, shop=ORDERS["shop"].astype("category"), day=DAYS.date),
    ORDERS.assign(day=DAYS.date).pivot_table("amount", "shop", "day"),
    ORDERS.set_index(DAYS),
    ORDERS.set_index(DAYS.tz_localize(None).to_period("D")),
    ORDERS[["hour", "hour"]].astype("category"),
    pd.crosstab(ORDERS["shop"], ORDERS["hour"] > 9),
    pd.DataFrame(
        {"tags": [["x"], []], "json": [{"a": 1}, {"b": 2}], "none": [{}, {}], 7: [1, "a"]}
    ),
    pd.Series([2**53 + 1, None], dtype=object),
]


def cells(table):
    """Return the values as text, which tells lists from arrays, and integers from floats."""
    return [repr(without_numpy(value)) for value in table.to_numpy().flat]


@pytest.mark.parametrize("table", TABLES, ids=range(len(TABLES)))
def test_a_pandas_table_is_a_parquet_file_and_arrives_unchanged(table, tmp_path):
    received = passed_on(table, tmp_path)
    assert_equal = (
        pd.testing.assert_frame_equal if table.ndim == 2 else pd.testing.assert_series_equal
    )
    assert_equal(received, table, check_exact=True)
    assert cells(received) == cells(table)
    assert visible(tmp_path) == ["step.parquet"]
    assert len(pd.read_parquet(tmp_path / "step.parquet")) == len(table)


def test_an_arrow_table_stays_one(tmp_path):
    assert passed_on(pa.table({"a": [1]}), tmp_path).equals(pa.table({"a": [1]}))


def test_an_empty_folder_is_passed_on(tmp_path):
    (tmp_path / "out/inner").mkdir(parents=True)
    save(tmp_path / "out", "step", tmp_path)
    shutil.rmtree(tmp_path / "out")  # a run keeps only files
    assert [path.name for path in load(tmp_path).iterdir()] == ["inner"]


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


def test_a_key_becomes_a_valid_name_of_a_metric(tmp_path):
    value = {"F1 score": 0.5, "rmse (test)": 2}
    assert save(value, "step", tmp_path) == {"F1_score": 0.5, "rmse_test": 2}
    assert load(tmp_path) == value


def test_the_labels_of_a_table_become_a_list(tmp_path):
    shops = pd.DataFrame({"shop": ["a", "b", "a"]})
    save([shops.columns, shops["shop"].unique(), shops["shop"].to_numpy()], "step", tmp_path)
    assert load(tmp_path) == [["shop"], ["a", "b"], ["a", "b", "a"]]


class Split(NamedTuple):
    train: int


@pytest.mark.parametrize(
    ("value", "reason"),
    [
        (object(), "type object cannot be stored"),
        ([Split(1)], "type Split cannot be stored"),
        (pd.DataFrame({"number": [1j]}), "as Parquet: .*number"),
    ],
)
def test_a_value_that_would_change_is_refused(value, reason, tmp_path):
    with pytest.raises(UnstorableError, match=reason):
        save(value, "step", tmp_path)


RANDOM = "ya29.x9Kq2LmP7vRt4Wz1"


@pytest.mark.parametrize(
    ("step", "value"),
    [
        ("session", {"token": RANDOM, "expires_in": 3600}),
        ("session", {"headers": {"Authorization": f"Bearer {RANDOM}"}}),
        ("session", {"Credentials": {"SessionToken": RANDOM}}),
        ("session", {"X-Vault-Token": RANDOM}),
        ("accounts", [{"shop": "a", "access_token": RANDOM}]),
        ("login", (RANDOM, 3600)),
        ("authenticate", f"{RANDOM}\n"),
        ("session", {"Authorization": f"Token {RANDOM}"}),
        ("session", {"client_secret": RANDOM}),
        ("salesforce_token", RANDOM),
        ("get_access_token", RANDOM),
    ],
)
def test_the_token_of_a_login_is_not_stored(step, value, tmp_path):
    with pytest.raises(UnstorableError, match="looks like a credential"):
        save(value, step, tmp_path)
    assert not [*tmp_path.iterdir()]


@pytest.mark.parametrize(
    "value",
    [
        {"next_page_token": RANDOM, "pagination_token": RANDOM},
        {"login": "dependabot-preview2"},
        [{"id": 1, "token": RANDOM, "cart_token": RANDOM}],
        {"token": "internationalization"},
        {"token": "0xa0b86991c6218b36c1d19d4a2e9eb0ce3606eb48"},
        {"password": 31, "id": RANDOM},
    ],
)
def test_data_that_resembles_a_token_is_stored(value, tmp_path):
    save(value, "step", tmp_path)
    assert load(tmp_path) == value
