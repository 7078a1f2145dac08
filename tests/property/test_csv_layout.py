"""However a table is saved as CSV, `run_file` returns its values."""

import csv
import io
import tempfile
from datetime import date
from pathlib import Path

import duckdb
import pytest
from hypothesis import given, settings
from hypothesis import strategies as st
from msgspec import structs

from engine.history.sandbox.protocol import FileSeries, TableFile
from engine.history.sandbox.query_files import QueryFiles
from engine.history.sandbox.table_files import create_run_file, profile

TEXTS = ["EU", "München", "New York", "Smith, J.", 'a "b"', "it's", "x;y", "two\nlines", "#1"]
ROWS = st.lists(
    st.tuples(
        st.sampled_from(TEXTS),
        st.integers(-(10**6), 10**6),
        st.integers(0, 10**5).map(lambda number: number + 0.25) | st.none(),
        st.dates(date(2020, 1, 1), date(2030, 1, 1)),
    ),
    min_size=1,
    max_size=6,
)
HEADER = ["shop", "orders", "amount", "day"]


@pytest.fixture(scope="module")
def read():
    files = QueryFiles()

    def read(content):
        with tempfile.TemporaryDirectory() as folder, db.cursor() as cursor:
            (path := Path(folder, "t.csv")).write_bytes(content)
            file = TableFile(path=str(path), name=path.name)
            file = structs.replace(file, table=profile(cursor, files, file))
            cursor.begin()  # closing the cursor removes the function again
            create_run_file(cursor, files, [FileSeries(job="job", name="t", files=[file])])
            result = cursor.sql("FROM run_file('job', 't')")
            return result.columns, result.fetchall()

    with duckdb.connect(config={"threads": 1}) as db:
        db.register_filesystem(files)
        yield read


@settings(max_examples=60)
@given(
    rows=ROWS,
    delimiter=st.sampled_from(",;\t|"),
    newline=st.sampled_from(["\n", "\r\n"]),
    encoding=st.sampled_from(["utf-8", "utf-8-sig", "utf-16"]),
    quoting=st.sampled_from([csv.QUOTE_MINIMAL, csv.QUOTE_NONNUMERIC, csv.QUOTE_ALL]),
    title=st.sampled_from([[], [["Sales"]], [["Sales", "", "", ""], [""] * 4]]),
)
def test_a_saved_table_has_its_values(read, rows, delimiter, newline, encoding, quoting, title):
    text = io.StringIO()
    writer = csv.writer(text, delimiter=delimiter, lineterminator=newline, quoting=quoting)
    writer.writerows([*title, HEADER, *rows])
    assert read(text.getvalue().encode(encoding)) == (HEADER, rows)
