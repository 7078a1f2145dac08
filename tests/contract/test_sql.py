"""Behaviour of the SQL dispatcher on PostgreSQL and MariaDB."""

from __future__ import annotations

import asyncio
import json
import socket
import ssl
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from unittest.mock import AsyncMock, patch

import pytest
from msgspec import structs

from engine.dispatch.http.headers import traceparent
from engine.dispatch.protocols.sql import mysql
from engine.dispatch.protocols.sql.mysql import MysqlClient
from engine.model.runs.execution import AttemptOutcome, AttemptResult, Lease
from engine.model.runs.outcome import UNCONFIRMED_SUFFIX
from engine.model.workflows.step_output import unavailable_reason
from tests.contract.targets import SECRET, target_of
from tests.contract.targets.sql import Database
from tests.kit.cluster import wait_for
from tests.kit.engine.dispatchers import DispatchHarness
from tests.kit.jobs import SECOND
from tests.kit.loop import Loop
from tests.kit.relay import Relay
from tests.kit.servers.pgbouncer import pgbouncer

pytestmark = pytest.mark.external

RUNNING = {
    "postgresql": "SELECT count(*) FROM pg_stat_activity "
    "WHERE query LIKE 'CALL wait%' AND wait_event = 'PgSleep'",
    "mysql": "SELECT count(*) FROM information_schema.processlist WHERE info LIKE 'DO SLEEP%'",
}
SECURED = {
    "postgresql": "SELECT ssl::int FROM pg_stat_ssl WHERE pid = pg_backend_pid()",
    "mysql": "SELECT variable_value <> '' FROM information_schema.session_status "
    "WHERE variable_name = 'Ssl_version'",
}


@pytest.fixture(scope="module", params=["sql", "sql_mariadb"])
def database(
    request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory
) -> Iterator[Database]:
    with target_of(request.param, tmp_path_factory.mktemp(request.param)) as server:
        assert isinstance(server, Database)
        yield server


@pytest.fixture
def bench(database: Database) -> Iterator[DispatchHarness]:
    database.seen.clear()
    instance = DispatchHarness(database)
    yield instance
    instance.worker.stop(SECOND)


def test_rows_are_shown_as_a_table(bench: DispatchHarness, database: Database) -> None:
    statement = "SELECT 1 AS id, 'Ann' AS name UNION ALL SELECT 20, NULL ORDER BY id"
    result = bench.one(database.job(statement))
    assert result.response == "2 rows\nid | name\n---+-----\n1  | Ann\n20 | NULL"


def test_a_long_result_shows_only_its_first_rows(
    bench: DispatchHarness, database: Database
) -> None:
    many = (
        "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 900) "
        "SELECT i FROM n ORDER BY i"
    )
    result = bench.one(database.job(many))
    assert result.response.startswith("900 rows\ni\n---\n1\n2\n")
    assert len(result.response) <= 1000


def test_a_step_passes_on_typed_rows(bench: DispatchHarness, database: Database) -> None:
    statement = (
        "SELECT 1 AS id, 'Ann' AS name, 1.50 AS price, DATE '2026-01-31' AS day "
        "UNION ALL SELECT 20, NULL, 2, NULL ORDER BY id"
    )
    first = {"id": 1, "name": "Ann", "price": 1.5, "day": "2026-01-31"}
    second = {"id": 20, "name": None, "price": 2, "day": None}
    assert (
        bench.output(database.job(statement)) == {"rows": [first, second], "row_count": 2} | first
    )
    assert bench.output(database.job("SELECT 1 FROM runs")) == {"rows": [], "row_count": 0}
    assert bench.output(database.good()) == {"rows": [], "row_count": 1}
    if database.SCHEME == "postgresql":
        statement = "SELECT json_agg(7) AS ids, ARRAY[true] AS flags, interval '1 mon' AS age"
        rows = bench.output(database.job(statement))["rows"]
        assert rows == [{"ids": [7], "flags": [True], "age": "1 mon"}]


def test_rows_are_passed_on_whole_or_not_at_all(bench: DispatchHarness, database: Database) -> None:
    numbers = "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 40) "
    assert bench.output(database.job(f"{numbers} SELECT a.i FROM n a, n b"))["row_count"] == 1_600
    wide = bench.output(database.job(f"{numbers} SELECT repeat('x', 30000) FROM n"))
    assert "exceeds the limit of 1 MiB" in unavailable_reason(wide)
    ambiguous = bench.output(database.job("SELECT 1 AS a, 2 AS a"))
    assert "two columns with the same name" in unavailable_reason(ambiguous)


def test_null_and_booleans_are_bound_as_such(bench: DispatchHarness, database: Database) -> None:
    statement = "SELECT COALESCE(:note, 'none') AS note, CASE WHEN :flag THEN 1 ELSE 0 END AS flag"
    output = bench.output(database.job(statement, parameters={"note": None, "flag": True}))
    assert output["rows"] == [{"note": "none", "flag": 1}]


def test_a_write_reports_its_row_count(bench: DispatchHarness, database: Database) -> None:
    result = bench.one(database.good())
    assert (result.response, result.report.metrics) == ("1 row", {"rows": 1})


def test_a_query_reports_its_row_count(bench: DispatchHarness, database: Database) -> None:
    assert bench.one(database.job("SELECT 1 UNION SELECT 2")).report.metrics == {"rows": 2}


def test_run_variables_and_parameters_are_bound_as_values(
    bench: DispatchHarness, database: Database
) -> None:
    odd = "1'); DROP TABLE runs; -- \\"
    statement = (
        "SELECT :execution_id AS id, :attempt AS n, :scheduled_time AS due, :odd AS odd, "
        ":traceparent AS trace"
    )
    result = bench.one(database.job(statement, parameters={"odd": odd}))
    cells = [cell.strip() for cell in result.response.splitlines()[-1].split(" | ")]
    assert cells[:2] == ["exe_1", "1"]
    assert cells[2].startswith("1970-01-01 00:00:00.000001")
    assert cells[3] == odd
    assert cells[4] == traceparent("exe_1", 1)


@pytest.mark.parametrize(
    ("statement", "state", "is_final"),
    [
        ("SELEKT 1", "42", True),
        ("INSERT INTO runs VALUES (NULL)", "23", True),
        ("SELECT 1; SELECT 2", "42", True),
    ],
)
@pytest.mark.delivery
def test_an_error_has_its_sqlstate(
    bench: DispatchHarness, database: Database, statement: str, state: str, is_final: bool
) -> None:
    result = bench.one(database.job(statement))
    assert result.error.startswith(state)
    assert (result.retry_after_us is None) is is_final
    assert not result.is_in_doubt


def test_read_only_rejects_writes(bench: DispatchHarness, database: Database) -> None:
    result = bench.one(database.job("DELETE FROM runs", read_only=True))
    assert result.error.startswith("25006")


@pytest.mark.parametrize("how", ["timeout", "cancel"])
@pytest.mark.delivery
def test_a_statement_is_aborted_on_timeout_or_cancellation(
    bench: DispatchHarness, database: Database, how: str
) -> None:
    job = database.silent() | ({"timeout": "1s"} if how == "timeout" else {})
    bench.send("exe_1", job)
    wait_for(lambda: database.seen)
    if how == "cancel":
        bench.worker.cancel("exe_1")
    else:
        wait_for(lambda: bench.results)
        assert bench.results[0].outcome is AttemptOutcome.TIMEOUT
        assert bench.results[0].is_in_doubt
        if bench.results[0].error.endswith("the statement was cancelled"):
            assert database.ask(RUNNING[database.SCHEME]) == [0]
    wait_for(lambda: database.ask(RUNNING[database.SCHEME]) == [0])


@pytest.mark.delivery
def test_a_failed_login_is_not_in_doubt(bench: DispatchHarness, database: Database) -> None:
    wrong = database.url().replace("ann:", "bob:")
    result = bench.one(database.job("SELECT 1", url=wrong))
    assert result.outcome is AttemptOutcome.FAILED
    assert not result.is_in_doubt


@pytest.mark.parametrize(("mode", "is_secured"), [("disable", 0), ("prefer", 1), ("require", 1)])
def test_sslmode_controls_tls(
    bench: DispatchHarness, database: Database, mode: str, is_secured: int
) -> None:
    url = database.url(f"?sslmode={mode}")
    result = bench.one(database.job(SECURED[database.SCHEME], url=url))
    assert result.response.splitlines()[-1] == str(is_secured)


def traced_statement(result: AttemptResult) -> str:
    """Return the request body recorded in the trace."""
    return next(detail["body"] for kind, _, detail in json.loads(result.trace) if kind == "request")


def test_the_statement_appears_in_the_trace(bench: DispatchHarness, database: Database) -> None:
    assert traced_statement(bench.one(database.good())) == "INSERT INTO runs VALUES (:execution_id)"


on_postgresql = pytest.mark.parametrize("database", ["sql"], indirect=True)
on_mariadb = pytest.mark.parametrize("database", ["sql_mariadb"], indirect=True)
COMMITTING = "/* in batches */ DO $$ BEGIN COMMIT; DELETE FROM t; END $$"
SETTINGS = "SELECT name FROM pg_settings WHERE source = 'session' AND name <> 'application_name'"


@pytest.fixture
def run(bench, database):
    def run_statement(statement, **options):
        bench.results.clear()
        return bench.one(database.job(statement, **options))

    return run_statement


@pytest.fixture(params=["transaction", "session"])
def pooler(request, database):
    """The port of a pooler. The database has a table `t` with one row in each of two schemas."""
    database.ask("CREATE SCHEMA arch; SELECT 1 n INTO arch.t; SELECT 1 n INTO public.t")
    with pgbouncer(database.server.port, SECRET, request.param) as server:
        yield server.port
    database.ask("DROP SCHEMA arch CASCADE; DROP TABLE t")


@on_postgresql
def test_no_setting_outlives_a_run_behind_a_pooler(run, database, pooler):
    url = database.url(port=pooler)
    for statement, error in [
        ("SELECT n FROM t", ""),
        ("DO $$ BEGIN END $$", ""),
        ("DELETE FROM t", "read-only transaction"),
        (f"DO $$ BEGIN COMMIT; /* {'x' * 60_000} */ END $$", ""),
        ("VACUUM missing", "does not exist"),
        (COMMITTING, "read-only transaction"),
    ]:
        result = run(statement, url=url, search_path="arch", read_only=True)
        assert result.error.endswith(error) if error else not result.error
        assert database.ask(SETTINGS, port=pooler) == []
    backend = database.ask("SELECT pg_backend_pid()", port=pooler)
    assert run("DELETE FROM t", url=url).error == ""
    assert (database.ask("TABLE arch.t"), database.ask("TABLE public.t")) == ([1], [])
    assert database.ask("SELECT pg_backend_pid()", port=pooler) == backend


@on_postgresql
@pytest.mark.parametrize("is_pooled", [False, True])
def test_statements_that_cannot_run_in_a_transaction_work(run, database, pooler, is_pooled):
    url = database.url(port=pooler if is_pooled else 0)
    database.ask("CREATE PROCEDURE arch.p() LANGUAGE plpgsql AS $$ BEGIN COMMIT; END $$")
    for statement in ("VACUUM t", "CREATE INDEX CONCURRENTLY ON t (n)", "CALL p()", COMMITTING):
        assert run(statement, url=url, search_path="arch").error == ""
    assert database.ask("SELECT schemaname FROM pg_indexes WHERE tablename = 't'") == ["arch"]
    assert database.ask("TABLE arch.t") == database.ask(SETTINGS, port=pooler) == []


@on_postgresql
@pytest.mark.parametrize("how", ["cancel", "timeout", "disconnect"])
def test_a_waiting_client_inherits_nothing_from_an_interrupted_run(bench, database, pooler, how):
    with closing(Loop()) as loop, ThreadPoolExecutor() as threads:
        relay = Relay(loop, pooler)
        url = database.url(port=relay.port)
        job = database.job("CALL wait(:execution_id)", url=url, search_path="arch, public")
        bench.send("exe_1", job | {"timeout": "60s" if how == "cancel" else "2s"})
        wait_for(lambda: database.seen or bench.results)
        inherited = threads.submit(database.ask, SETTINGS, port=pooler)
        if how == "cancel":
            bench.worker.cancel("exe_1")
        elif how == "disconnect":
            relay.reset()
        assert inherited.result() == []
        wait_for(lambda: database.ask(RUNNING["postgresql"]) == [0])
        relay.cut()


@on_postgresql
@pytest.mark.parametrize("pooler", ["statement"], indirect=True)
def test_a_pooler_that_refuses_transactions_works(run, database, pooler):
    assert run("DELETE FROM t", url=database.url(port=pooler), search_path="arch").error == ""
    assert database.ask("TABLE arch.t") == database.ask(SETTINGS, port=pooler) == []


@on_postgresql
def test_a_timeout_in_the_queue_of_a_pooler_needs_no_confirmation(bench, database, pooler):
    url = database.url(port=pooler)
    bench.send("exe_2", database.job("CALL wait(:execution_id)", url=url))
    wait_for(lambda: database.seen)
    result = bench.one(database.job("SELECT 1", url=url) | {"timeout": "300ms"})
    assert (result.outcome, UNCONFIRMED_SUFFIX in result.error) == ("timeout", False)
    bench.worker.cancel("exe_2")
    wait_for(lambda: database.ask(RUNNING["postgresql"]) == [0])


@pytest.mark.parametrize("database", ["sql_mariadb"], indirect=True)
def test_the_servers_own_timeout_is_a_confirmed_end_and_no_success(bench, database, monkeypatch):
    monkeypatch.setattr(MysqlClient, "cancel", AsyncMock(side_effect=OSError("no connection")))
    result = bench.one(database.job("DO SLEEP(10)") | {"timeout": "1s"})
    assert (result.outcome, UNCONFIRMED_SUFFIX in result.error) == ("timeout", False)


@pytest.mark.parametrize("database", ["sql_mariadb"], indirect=True)
def test_a_commit_whose_response_is_late_is_a_success(bench, database, monkeypatch):
    send = mysql.send_statement

    async def send_late(*arguments):
        await send(*arguments)
        await asyncio.sleep(3)

    monkeypatch.setattr(mysql, "send_statement", send_late)
    monkeypatch.setattr("engine.dispatch.protocols.sql.session.CANCEL_RESPONSE_S", 30)
    assert bench.one(database.job("CREATE TABLE late (n int)") | {"timeout": "3s"}).error == ""


@on_postgresql
def test_a_stop_request_never_sends_a_statement(bench, database):
    request = bench.request("exe_1", database.good())
    stopping = structs.replace(request.execution, lease=Lease(heard_us=1, stop_reason="replaced"))
    stop = structs.replace(request, execution=stopping)
    bench.worker.submit([request, stop])
    assert wait_for(lambda: bench.results)[0].outcome is AttemptOutcome.CANCELLED
    bench.worker.submit([stop])
    bench.send("exe_2", database.good())
    assert wait_for(lambda: bench.results[1:])[0].execution_id == "exe_2"
    assert list(database.seen) == ["exe_2"]


@on_postgresql
def test_a_failed_commit_fails_the_run(run, database):
    database.ask("CREATE TABLE late (n int UNIQUE DEFERRABLE INITIALLY DEFERRED)")
    assert run("INSERT INTO late VALUES (1), (1)").error.startswith("23505")
    assert run("DO $$ BEGIN INSERT INTO late VALUES (1), (1); END $$").error.startswith("23505")


@on_postgresql
def test_url_options_choose_the_server(run, database):
    url = database.url("?channel_binding=require&target_session_attrs=")
    assert run("SELECT 1", url=url + "primary").error == ""
    assert "not in hot standby" in run("SELECT 1", url=url + "standby").error


def test_a_host_that_hangs_is_passed_over(run, database):
    with socket.create_server(("127.0.0.1", 0)) as hanging:
        first = f"@127.0.0.1:{hanging.getsockname()[1]},"
        url = database.url("?connect_timeout=3").replace("@", first)
        assert run("SELECT 1", url=url).error == ""


@on_postgresql
def test_the_last_notices_are_shown_even_after_an_error(run):
    block = "DO $$ BEGIN FOR i IN 1..{} LOOP RAISE WARNING 'batch %', i; END LOOP; {} END $$"
    assert run(block.format(1, "")).response == "DO\nWARNING: batch 1"
    assert run(block.format(500, "RAISE 'no';")).response.endswith("\nWARNING: batch 500")


@on_mariadb
@pytest.mark.parametrize("value", ["seq", ":execution_id"], ids=["text", "prepared"])
def test_all_rows_are_processed(run, database, value):
    database.ask(
        "CREATE OR REPLACE FUNCTION process(id TEXT) RETURNS INT "
        "BEGIN INSERT INTO runs VALUES (id); RETURN 1; END"
    )
    assert run(f"SELECT process({value}) FROM seq_1_to_5000").response.startswith("5,000 rows")
    assert len(database.seen) == 5000


@on_mariadb
@pytest.mark.parametrize("value", ["1", ":attempt"], ids=["text", "prepared"])
def test_an_error_after_the_first_result_fails_the_run(run, database, value):
    database.ask(
        "CREATE OR REPLACE PROCEDURE fail(n INT) "
        "BEGIN SELECT n; SELECT 2; SIGNAL SQLSTATE '45000'; END"
    )
    assert run(f"CALL fail({value})").error.startswith("45000")


@on_mariadb
def test_a_statement_that_cannot_be_prepared_runs_and_shows_its_warnings(run):
    assert run("EXECUTE IMMEDIATE 'SELECT 1 / 0'").response.endswith("\nWARNING: Division by 0")


@on_mariadb
def test_a_rejected_login_is_not_repeated_without_tls(run, database):
    denials = (
        "SELECT variable_value + 0 FROM information_schema.global_status "
        "WHERE variable_name = 'Access_denied_errors'"
    )
    (before,) = database.ask(denials)
    assert "Access denied" in run("SELECT 1", url=database.url().replace("/jobs", "/mysql")).error
    wait_for(lambda: database.ask(denials) == [before + 1])


@on_mariadb
def test_attempts_share_the_authorities_but_not_the_tls_mode(run, database):
    assert run("SELECT 1").error == ""
    for mode in ("verify-ca", "verify-full"):
        assert "certificate" in run("SELECT 1", url=database.url(f"?sslmode={mode}")).error
    with patch.object(ssl.SSLContext, "load_verify_locations") as load:
        assert run("SELECT 1").error == ""
    load.assert_not_called()
