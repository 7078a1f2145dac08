"""Tests for whole query results: the SDK's tables, REST downloads and `chronosctl sql --file`."""

from __future__ import annotations

import io
import socket
import sys
from collections.abc import Iterator
from datetime import date, datetime
from pathlib import Path
from typing import Any

import httpx
import numpy as np
import pandas as pd
import pyarrow as pa
import pyarrow.csv
import pyarrow.parquet as pq
import pytest

from app.console.widgets import downloads
from app.features.sql.calls import MEDIA
from app.sdk.chronos_client import frames
from chronos_client import AsyncClient, Client, IncompleteResult, Invalid
from engine.history.export.snapshots import SNAPSHOTS
from tests.kit.cluster import wait_for
from tests.kit.fixtures.cli import Run, server
from tests.kit.served import ServedNode
from tests.kit.sizes import sampled

ROWS = 120_000
LARGE = f"SELECT range AS n, repeat('x', 100) AS text FROM range({ROWS})"
ENDLESS = "SELECT range AS n, repeat('x', 1000) AS text FROM range(100000000000)"
FAILING = (
    "SELECT range AS n, CASE WHEN range < 300000 THEN repeat('x', 100) ELSE error('midway') END "
    "AS text FROM range(400000)"
)
SILENT = "SELECT count(*) FROM range(10000000) a, range(10000000) b WHERE a.range % 7 = b.range % 5"
READERS = {
    "csv": pyarrow.csv.read_csv,
    "arrow": lambda file: pa.ipc.open_stream(file).read_all(),
    "parquet": pq.read_table,
}


@pytest.fixture(scope="module")
def served(tmp_path_factory: pytest.TempPathFactory) -> Iterator[ServedNode]:
    with server(tmp_path_factory.mktemp("streams")) as served:
        yield served


@pytest.fixture
def chronos(served: ServedNode) -> Iterator[Client]:
    with Client(served.url) as client:
        yield client


def download(served: ServedNode, form: str, query: dict[str, Any]) -> Any:
    headers = {"Accept": MEDIA[form]}
    return httpx.stream(
        "POST", f"{served.url}/api/v1/sql", json=query, headers=headers, timeout=120
    )


def wait_until_idle(served: ServedNode) -> None:
    wait_for(lambda: not served.api_node.sandbox.running(), 30, what="the query has ended")
    assert not [*(served.api_node.history.export_dir / SNAPSHOTS).iterdir()]


@pytest.mark.parametrize("form", sampled(MEDIA, quick=2))
@pytest.mark.parametrize("rows", [0, ROWS])
def test_a_file_without_a_limit_has_all_rows(served: ServedNode, form: str, rows: int) -> None:
    with download(served, form, {"sql": f"{LARGE} WHERE range < {rows}"}) as response:
        table = READERS[form](io.BytesIO(response.read()))
    assert response.headers["X-Chronos-Truncated"] == "false"
    assert table.column("n").to_pylist() == [*range(rows)]


def test_json_keeps_its_default_limit(chronos: Client) -> None:
    result = chronos.sql.run({"sql": LARGE})
    assert (result["row_count"], result["truncated"]) == (1000, True)


def test_a_limited_file_is_never_cut_below_its_limit(served: ServedNode) -> None:
    with download(served, "arrow", {"sql": ENDLESS, "limit": 100_000}) as response:
        assert b"omit the limit" in response.read()


@pytest.mark.parametrize("form", sampled(MEDIA, quick=1))
def test_a_download_that_fails_midway_breaks_and_cannot_be_read(
    served: ServedNode, form: str
) -> None:
    file = io.BytesIO()
    with download(served, form, {"sql": FAILING}) as response:
        assert response.status_code == 200
        with pytest.raises(httpx.RemoteProtocolError):
            file.writelines(response.iter_bytes())
    assert b"midway" in file.getvalue()[-300:]
    file.seek(0)
    with pytest.raises((pa.ArrowInvalid, OSError)):
        READERS[form](file)


@pytest.mark.slow
def test_the_sdk_returns_whole_tables_and_batches(chronos: Client) -> None:
    assert chronos.query_dataframe(LARGE)["n"].tolist() == [*range(ROWS)]
    sizes = [batch.num_rows for batch in chronos.query_batches(LARGE)]
    assert sum(sizes) == ROWS > max(sizes)
    assert chronos.query_arrow(f"{LARGE} LIMIT 0").column_names == ["n", "text"]


def test_numpy_and_pandas_values_are_parameters(chronos: Client) -> None:
    moment = datetime.fromisoformat("2026-01-31T09:30:00.123456")
    for value, expected in (
        (np.int64(7), 7),
        (np.float32(0.5), 0.5),
        (np.bool_(True), True),
        (np.datetime64("2026-01-31"), date(2026, 1, 31)),
        (np.datetime64("2026-01-31T09:30:00.123456789"), moment),
        (pd.Timestamp("2026-01-31T10:30:00.123456789+01:00"), moment),
        (pd.NaT, None),
        (pd.NA, None),
    ):
        assert chronos.query_arrow("SELECT $x AS x", {"x": value})["x"].to_pylist() == [expected]
    with pytest.raises(TypeError, match=r"\$x has the type ndarray"):
        chronos.query_arrow("SELECT $x", {"x": np.arange(3)})


def test_a_pivot_is_streamed(chronos: Client) -> None:
    table = chronos.query_arrow("PIVOT (SELECT range % 2 AS n FROM range(3)) ON n")
    assert table.to_pylist() == [{"0": 2, "1": 1}]


@pytest.mark.slow
async def test_the_async_client_does_the_same(served: ServedNode) -> None:
    async with AsyncClient(served.url) as chronos:
        assert len(await chronos.query_dataframe(LARGE)) == ROWS
        for sql, reason in (("SELECT nope", "nope"), (FAILING, "incomplete.*midway")):
            with pytest.raises(Invalid, match=reason):
                await chronos.query_arrow(sql)
        batches = chronos.query_batches(ENDLESS)
        await anext(batches)
        await batches.aclose()
        wait_until_idle(served)


@pytest.mark.parametrize(
    ("sql", "reason"), [("DELETE FROM jobs", "not a SELECT"), (FAILING, "incomplete.*midway")]
)
def test_a_failing_query_raises_its_reason(chronos: Client, sql: str, reason: str) -> None:
    with pytest.raises(Invalid, match=reason):
        chronos.query_dataframe(sql)


@pytest.mark.slow
def test_a_response_that_ends_anywhere_before_its_last_byte_raises(served: ServedNode) -> None:
    headers = {"Accept": f"{frames.MEDIA_TYPE}, {MEDIA['arrow']}"}
    whole = httpx.post(
        f"{served.url}/api/v1/sql", json={"sql": "SELECT 1"}, headers=headers, timeout=120
    )
    size = 0

    def cut(_: httpx.Request) -> httpx.Response:  # as a proxy without chunked encoding would
        return httpx.Response(200, headers=whole.headers, content=whole.content[:size])

    with Client(served.url, http=httpx.Client(transport=httpx.MockTransport(cut))) as chronos:
        while size < len(whole.content):
            with pytest.raises(IncompleteResult):
                chronos.query_arrow("SELECT 1")
            size += 1
        assert chronos.query_arrow("SELECT 1").num_rows == 1


@pytest.mark.slow
def test_a_cancelled_stream_raises_and_does_not_block_other_queries(chronos: Client) -> None:
    streams = [chronos.query_batches(ENDLESS) for _ in range(2)]
    for batches in streams:
        next(batches)
    assert chronos.sql.run({"sql": "SELECT 1"})["rows"] == [[1]]
    for query in chronos.sql.list_running()["queries"]:
        chronos.sql.cancel(query["id"])
    for batches in streams:
        with pytest.raises(Invalid, match="was cancelled"):
            list(batches)


def test_a_disconnect_ends_the_query(served: ServedNode, chronos: Client) -> None:
    batches = chronos.query_batches(ENDLESS)
    next(batches)
    batches.close()
    wait_until_idle(served)

    body = f'{{"sql": "{SILENT}"}}'
    with socket.create_connection(served.socket.getsockname()) as connection:
        head = "POST /api/v1/sql HTTP/1.1\r\nHost: localhost\r\nAccept: text/csv\r\n"
        connection.sendall(f"{head}Content-Length: {len(body)}\r\n\r\n{body}".encode())
        wait_for(served.api_node.sandbox.running, what="the query runs, without a first row")
    wait_until_idle(served)


@pytest.mark.parametrize("library", ["pandas", "pyarrow"])
def test_a_missing_library_is_named(
    chronos: Client, monkeypatch: pytest.MonkeyPatch, library: str
) -> None:
    with monkeypatch.context() as patch:
        patch.setitem(sys.modules, library, None)
        with pytest.raises(ImportError, match=f"pip install {library}"):
            chronos.query_dataframe("SELECT 1")


@pytest.mark.slow
def test_the_command_writes_all_rows_or_keeps_the_old_file(run: Run, tmp_path: Path) -> None:
    file = tmp_path / "rows.parquet"
    assert run("sql", LARGE, "--file", str(file)).exit_code == 0
    failed = run("sql", FAILING, "--file", str(file))
    assert failed.exit_code != 0
    assert "midway" in failed.stderr
    assert pq.read_metadata(file).num_rows == ROWS
    assert [*tmp_path.iterdir()] == [file]


def test_a_report_without_a_limit_is_refused_if_rows_would_be_missing(
    run: Run, tmp_path: Path
) -> None:
    result = run("sql", LARGE, "--file", str(tmp_path / "rows.pdf"))
    assert result.exit_code != 0
    assert "more than the 1,000 rows" in " ".join(result.stderr.split())
    assert not [*tmp_path.iterdir()]


def test_a_console_download_is_whole_or_fails(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(downloads, "DOWNLOAD_MB_MAX", 1)
    assert len(downloads.collect_download([bytes(500_000)] * 2)) == 1_000_000
    with pytest.raises(ValueError, match="larger than 1 MB"):
        downloads.collect_download([bytes(500_000)] * 3)
