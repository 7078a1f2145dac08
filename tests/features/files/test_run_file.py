"""Stored tables in a real SQL sandbox: their profiles, and `run_file` across days."""

import gzip
import io
from contextlib import closing
from pathlib import Path
from types import SimpleNamespace

import pandas as pd
import pytest
from msgspec import structs

from app.features.files import tables
from engine.core import limits
from engine.core.errors import InvalidDocument, NotReady
from engine.history.sandbox.interface import QueryContext
from engine.history.sandbox.pool import SqlSandbox
from engine.history.sandbox.protocol import FileSeries, TableFile

CLEAN = "region,day,amount\nNA,2027-01-13,1.5\nMünchen,2027-01-14,\n"
ROWS = [["NA", "2027-01-13", 1.5], ["München", "2027-01-14", None]]


@pytest.fixture(scope="module")
def sandbox(tmp_path_factory):
    sandbox = SqlSandbox(tmp_path_factory.mktemp("export"), seconds_max=30)
    yield sandbox
    sandbox.stop()


@pytest.fixture
def store(sandbox, tmp_path):
    def store(content, name="t.csv", day=None, *, is_profiled=True):
        path = tmp_path / str(len([*tmp_path.iterdir()]))
        path.write_bytes(content.encode() if isinstance(content, str) else content)
        file = TableFile(path=str(path), name=name, labels={"run_date": day} if day else {})
        return structs.replace(file, table=sandbox.profile(file)) if is_profiled else file

    return store


def parquet(**columns):
    buffer = io.BytesIO()
    pd.DataFrame(columns).to_parquet(buffer)
    return buffer.getvalue()


def query(sandbox, files, sql="FROM run_file('sales', 't')", **options):
    def find_files(job, name):
        problem = "" if job == "sales" else f"there is no job {job}"
        return FileSeries(job=job, name=name, files=files, problem=problem)

    return sandbox.query(sql, 100, context=QueryContext(find_files=find_files), **options)


def refusal(*arguments):
    with pytest.raises(InvalidDocument) as raised:
        query(*arguments)
    return raised.value.problems[0].reason


@pytest.mark.parametrize(
    "content",
    [
        CLEAN,
        "\ufeff" + CLEAN.replace("\n", "\r\n"),
        CLEAN.replace(",", "\t").encode("utf-16"),
        CLEAN.replace(",", ";").replace("1.5", "1,5"),
        CLEAN.replace("2027-01-13", "13.01.2027").replace("2027-01-14", "14.01.2027"),
        "Sales of January\n\n" + CLEAN,
        "Sales of January,,\n,,\n" + CLEAN + ",,\n",
        CLEAN.replace("\nM", "\n\nM"),
        '"region","day","amount"\n"NA",2027-01-13,1.5\n"München",2027-01-14,NA\n',
    ],
)
def test_a_csv_file_as_people_save_it_is_the_same_table(sandbox, store, content):
    file = store(content)
    columns = [(column.name, column.type, column.missing) for column in file.table.columns]
    assert columns == [("region", "VARCHAR", 0), ("day", "DATE", 0), ("amount", "DOUBLE", 1)]
    assert file.table.rows == 2
    assert query(sandbox, [file]).rows == ROWS


def test_other_forms_of_tables(sandbox, store):
    assert query(sandbox, [store(gzip.compress(CLEAN.encode()), "T.CSV.GZ")]).rows == ROWS
    assert query(sandbox, [store(CLEAN, is_profiled=False)]).rows == ROWS
    assert query(sandbox, [store(",a\n0,x\n1,y\n")]).rows == [[0, "x"], [1, "y"]]
    assert query(sandbox, [store("1,x\n2,y\n")]).rows == [[1, "x"], [2, "y"]]
    assert query(sandbox, [store('"it\'s ""a""",b\n1,2\n')]).columns[0]["name"] == 'it\'s "a"'
    assert store("a,b\n").table.rows == 0
    late = store("a,b\n" + "1,2\n" * 30_000 + '"x,y",2\n').table
    assert (late.rows, late.columns[0].type) == (30_001, "VARCHAR")
    assert store(parquet(a=[1.0, float("nan"), None]), "t.parquet").table.columns[0].missing == 2


@pytest.mark.parametrize(
    ("content", "names", "rows"),
    [
        ("region,2025,2026\nEU,1,2\nUS,3,4\n", "region 2025 2026", [["EU", 1, 2], ["US", 3, 4]]),
        ('"a"\t"b"\n"1"\t1.5\tx\n"2"\t2\ty\n', "column0 a b", [[1, 1.5, "x"], [2, 2, "y"]]),
        (
            "d,sex\n01/02/2027,F\n01/03/2027,F\n",
            "d sex",
            [["01/02/2027", "F"], ["01/03/2027", "F"]],
        ),
        (",a,a\n,sum,mean\nshop,,\nEU,3,1.5\n", "shop a_sum a_mean", [["EU", 3, 1.5]]),
        (",a,a\nyear,2025,2026\nshop,,\nEU,3,4\n", "shop a_2025 a_2026", [["EU", 3, 4]]),
        ("shop,a,a\n,sum,mean\nEU,3,1.5\n", "shop a_sum a_mean", [["EU", 3, 1.5]]),
        ("id,a,a\n1,x,y\n2,,\n", "id a a_1", [[1, "x", "y"], [2, None, None]]),
        (",a,b\n0,x,y\n1,,\n", "column0 a b", [[0, "x", "y"], [1, None, None]]),
        ("a,b\nTrue,#N/A\nFalse,2\n", "a b", [[True, None], [False, 2]]),
        ("a\tb\nx\t1,200\ny\t950\n", "a b", [["x", "1,200"], ["y", "950"]]),
        ("a;b\n1.200;1,5\n950;NA\n", "a b", [["1.200", 1.5], ["950", None]]),
        ("country,at\nNA,2027-01-01 09:30:00\n", "country at", [["NA", "2027-01-01T09:30:00"]]),
    ],
)
def test_no_guess_changes_a_value(sandbox, store, content, names, rows):
    result = query(sandbox, [store(content)])
    assert ([column["name"] for column in result.columns], result.rows) == (names.split(), rows)


def test_one_day_s_text_does_not_change_the_type_of_the_others(sandbox, store):
    days = ("a,zip\nunknown,A1\n", "a,zip\n1989,B2\n986,C3\n", "a,zip\n5,12\n", "\n")
    files = [store(text, day=f"2027-01-0{day}") for day, text in enumerate(days, 1)]
    files.append(store(parquet(), "t.parquet", "2027-01-05"))
    sql = "SELECT max(a), min(zip) FROM run_file('sales', 't')"
    assert query(sandbox, files, sql + " WHERE run_date > '2027-01-01'").rows == [[1989, "12"]]
    assert refusal(sandbox, files, sql) == "a is usually BIGINT, but is unknown on 2027-01-01"
    assert query(sandbox, files[3:]).rows == []


@pytest.mark.parametrize("code", ["007", "12E3"])
def test_one_day_s_code_makes_its_column_text_on_all_days(sandbox, store, code):
    days = ("sku,n\n1,1\n", "sku,n\n2,1\n", f"sku,n\n{code},1\nA7,1\n")
    files = [store(text, day=f"2027-01-0{day}") for day, text in enumerate(days, 1)]
    rows = query(sandbox, files, "SELECT sku FROM run_file('sales', 't')").rows
    assert {sku for (sku,) in rows} == {"1", "2", code, "A7"}


def test_the_folders_of_a_partitioned_table_are_columns(sandbox, store):
    file = store(parquet(a=[1]), "t.parquet")
    labels = {"run_date": "2027-01-01", "region": "New York/NY"}
    rows = query(sandbox, [structs.replace(file, labels=labels)]).rows
    assert rows == [["2027-01-01", "New York/NY", 1]]


@pytest.mark.parametrize(
    ("content", "name", "cause"),
    [
        (CLEAN.encode("cp1252"), "t.csv", "neither UTF-8 nor UTF-16"),
        ("a,b\n1,2\n3,4,5\n6,7\n", "t.csv", "different numbers of columns"),
        ("a,b\n1,2\n3,4,5\n", "t.csv", "different numbers of columns"),
        (CLEAN, "t.csv.gz", "not a complete gzip file"),
        (parquet(a=[1])[:-9], "t.parquet", "not a Parquet file"),
    ],
)
def test_an_unreadable_table_names_its_cause(sandbox, store, content, name, cause):
    with pytest.raises(InvalidDocument, match=cause):
        store(content, name)


@pytest.mark.parametrize("name", ["t.csv", "t.parquet"])
def test_columns_may_change_from_day_to_day(sandbox, store, name):
    def of_day(day, **columns):
        text = pd.DataFrame(columns).to_csv(index=False)
        return store(text if name == "t.csv" else parquet(**columns), name, f"2027-01-0{day}")

    files = [
        of_day(4, id=[4], amount=[None], run_date=["mine"]),
        of_day(3, Amount=[2.5], id=[3], note=["new"]),
        of_day(2, id=[], amount=[]),
        of_day(1, id=[1], amount=[2]),
    ]
    sql = "SELECT run_date, id, amount + 1, note FROM run_file('sales', 't') ORDER BY 1"
    assert query(sandbox, files, sql).rows == [
        ["2027-01-01", 1, 3, None],
        ["2027-01-03", 3, 3.5, "new"],
        ["2027-01-04", 4, None, None],
    ]


@pytest.mark.parametrize("name", ["t.csv", "t.parquet"])
def test_a_query_opens_only_the_days_that_it_needs(sandbox, store, name):
    content = "a\n1\n" if name == "t.csv" else parquet(a=[1])
    files = [store(content, name, f"2027-01-0{day}") for day in (4, 3, 2, 1)]
    files[2] = structs.replace(files[2], problem="the second day is gone")
    sql = "SELECT sum(a) FROM run_file($job, 't') WHERE run_date >= $since::DATE"
    found = query(sandbox, files, sql, parameters={"job": "sales", "since": "2027-01-03"})
    assert found.rows == [[2]]
    assert refusal(sandbox, files) == "the second day is gone"


def test_calls_work_in_any_statement_and_fail_only_if_they_are_made(sandbox, store):
    files = [store(CLEAN, day="2027-01-01")]
    sql = "-- run_file('old', 't')\nPIVOT RUN_FILE('sales', 't') ON region USING count(*)"
    assert query(sandbox, files, sql).row_count == 2
    assert query(sandbox, files, "DESCRIBE FROM run_file('sales', 't')").row_count == 4
    assert query(sandbox, files, explain="plan").plan["text"]
    assert "there is no job old" in refusal(sandbox, files, "FROM run_file('old', 't')")
    assert "single quotes" in refusal(sandbox, files, "FROM run_file('sal' || 'es', 't')")
    assert "not allowed" in refusal(sandbox, files, f"FROM read_csv('{files[0].path}')")


def test_a_query_that_would_miss_runs_or_exceed_the_limits_is_refused(sandbox, monkeypatch):
    calls = (f"run_file('sales', '{number}')" for number in range(21))
    assert "20 different calls" in refusal(sandbox, [], "FROM " + ", ".join(calls))

    runs = [None] * (limits.SQL_FILE_RUNS.maximum + 1)
    monkeypatch.setattr(tables, "current_results", lambda *_: runs)
    job = SimpleNamespace(id="job_1", namespace="default")
    monkeypatch.setattr(tables, "find_job", lambda *_: job)
    history = SimpleNamespace(wait_for=lambda *_: True)
    view = SimpleNamespace(applied_index=0)
    services = SimpleNamespace(
        team={"default"}, history=history, view=view, context=SimpleNamespace(history=None)
    )
    assert "100,000 runs" in tables.find_series(services, "sales", "t.csv").problem

    history.wait_for = lambda *_: False
    with pytest.raises(NotReady, match="would miss the latest runs"):
        tables.find_series(services, "sales", "t.csv")


def test_a_query_and_a_download_fetch_only_the_absent_files_that_they_open(sandbox, store):
    files = [store("a\n1\n", day=f"2027-01-0{day}") for day in (3, 2, 1)]
    fetched = []

    def fetch_file(_series, file):
        fetched.append(file.labels["run_date"])
        Path(file.path).write_text("a\n1\n")
        return ""

    def remove_files():
        for file in files:
            Path(file.path).unlink(missing_ok=True)

    series = FileSeries(job="sales", name="t", files=files)
    context = QueryContext(find_files=lambda *_: series, fetch_file=fetch_file)
    sql = "SELECT sum(a)::INT AS total FROM run_file('sales', 't') WHERE run_date < '2027-01-03'"
    remove_files()
    assert sandbox.query(sql, 1, context=context).rows == [[2]]
    remove_files()
    with closing(sandbox.stream(sql, "csv", context=context)) as stream:
        assert b"".join(iter(stream.read, None)).split()[-1] == b"2"
    assert sorted(fetched) == ["2027-01-01", "2027-01-01", "2027-01-02", "2027-01-02"]
