"""SQL client for PostgreSQL, based on psycopg."""

from __future__ import annotations

from collections.abc import Sequence
from contextlib import ExitStack
from typing import Any, Final

from psycopg import AsyncConnection, Error, generators
from psycopg.abc import PQGen
from psycopg.adapt import Transformer
from psycopg.pq import DiagnosticField, ExecStatus, Format, TransactionStatus
from psycopg.pq.abc import PGconn, PGresult
from psycopg.waiting import wait_async

from engine.core.clock import rfc3339
from engine.core.system.files import PrivateFile
from engine.dispatch.carrier import CLOSE_TIMEOUT_S
from engine.dispatch.credentials.tls import trusted_ca_pem
from engine.dispatch.dispatcher import Request, WorkerLimits
from engine.dispatch.protocols.sql.outcome import ResultTable, row_count_reply, sql_refusal
from engine.dispatch.protocols.sql.rows import RowCollector, count_output, json_value
from engine.dispatch.replies import NotSent, Refusal, Reply
from engine.model.connection import Connection
from engine.model.expressions.placeholders import for_postgresql
from engine.model.targets.server import hosts_of
from engine.model.targets.sql import Sql as Options

TEXT, INTEGER, INSTANT, ANY = 25, 23, 1184, 0
"""PostgreSQL type OIDs for parameters. With `ANY`, the server infers the type."""
POLL_INTERVAL_S: Final = 60.0
"""Interval in seconds at which psycopg wakes up during a statement. The value does not matter."""
NO_FILE: Final = "/dev/null/none"

_ROWS: Final = (ExecStatus.SINGLE_TUPLE, ExecStatus.TUPLES_OK)
_COPIES: Final = (ExecStatus.COPY_IN, ExecStatus.COPY_OUT, ExecStatus.COPY_BOTH)


async def connect(server: Connection, mode: str, limits: WorkerLimits) -> PostgresqlClient:
    """Open a PostgreSQL session on the first reachable host of the connection."""
    hosts = hosts_of(server)
    arguments: dict[str, Any] = {
        "host": ",".join(host for host, _ in hosts),
        "port": ",".join(str(port) for _, port in hosts),
        "dbname": server.path,
        "user": server.username,
        # Always passed, even if empty. Otherwise libpq would use the node's own credentials.
        "password": server.password,
        "passfile": NO_FILE,
        "sslmode": mode,
        "client_encoding": "utf8",
        "application_name": "chronos",
    }
    with ExitStack() as files:
        if mode.startswith("verify"):
            trusted = files.enter_context(PrivateFile(trusted_ca_pem(server, limits.ca_file)))
            arguments["sslrootcert"] = trusted.path
        if server.certificate:
            arguments["sslcert"] = files.enter_context(PrivateFile(server.certificate)).path
            arguments["sslkey"] = files.enter_context(PrivateFile(server.private_key)).path
        connection = await AsyncConnection.connect(
            **{name: value for name, value in arguments.items() if value or name == "password"},
            autocommit=True,
            connect_timeout=max(2, limits.connect_us_max // 1_000_000),
        )
    return PostgresqlClient(connection, limits.response_bytes_max)


class PostgresqlClient:
    """PostgreSQL session that runs a single statement."""

    is_open = True

    def __init__(self, connection: AsyncConnection[Any], output_max: int):
        self._connection = connection
        self._output_max = output_max

    async def send(self, options: Options, headers: dict[str, str], request: Request) -> Reply:
        """Run the job's statement. The server aborts it at the job's timeout."""
        await self._configure_session(options, request)
        run = request.execution
        builtin_parameters = {
            "execution_id": (run.id, TEXT),
            "job_id": (run.job_id, TEXT),
            "attempt": (str(run.attempt), INTEGER),
            "traceparent": (headers["traceparent"], TEXT),
            "scheduled_time": (str(rfc3339(run.scheduled_us)), INSTANT),
        }
        available = {
            name: (_parameter(value), ANY) for name, value in options.parameters.items()
        } | builtin_parameters
        placed = for_postgresql(options.statement, available)
        parameters = [available[name] for name in placed.names]
        session = self._connection.pgconn
        typed = _TypedRows(self._connection) if run.captures_output else None
        try:
            # Avoid `Connection.wait`, which waits for a cancelled statement to finish.
            return await wait_async(
                _run_statement(
                    session, placed.text, parameters, ResultTable(self._output_max), typed
                ),
                session.socket,
                POLL_INTERVAL_S,
            )
        except Error as error:
            raise sql_refusal(error.sqlstate, str(error)) from None

    async def _configure_session(self, options: Options, request: Request) -> None:
        settings = {
            "application_name": f"chronos {request.execution.id}",
            "statement_timeout": str(max(1, request.job.spec.timeout_us // 1000)),
        }
        if options.search_path:
            settings["search_path"] = options.search_path
        if options.read_only:
            settings["default_transaction_read_only"] = "on"
        calls = ", ".join(["set_config(%s, %s, false)"] * len(settings))
        texts = [text for setting in settings.items() for text in setting]
        try:
            await self._connection.execute(f"SELECT {calls}", texts)
        except Error as error:
            raise NotSent(f"cannot configure the database session: {error}") from None

    async def close(self) -> None:
        """Cancel the statement if it is still running, and close the PostgreSQL session."""
        try:
            if self._connection.pgconn.transaction_status == TransactionStatus.ACTIVE:
                await self._connection.cancel_safe(timeout=CLOSE_TIMEOUT_S)
        finally:
            await self._connection.close()


class _TypedRows(RowCollector):
    """Collects PostgreSQL rows, converting each text value according to its column type."""

    def __init__(self, connection: AsyncConnection[Any]):
        super().__init__()
        self._transformer = Transformer(connection)

    def read(self, result: PGresult) -> None:
        """Add the row in a single-row query result, if there is one."""
        if result.ntuples and self.is_collecting:
            self.add(
                _columns(result), [self._cell(result, column) for column in range(result.nfields)]
            )

    def _cell(self, result: PGresult, column: int) -> Any:
        data = result.get_value(0, column)
        if data is None:
            return None
        try:
            loader = self._transformer.get_loader(result.ftype(column), Format.TEXT)
            return json_value(loader.load(data))
        except (Error, TypeError, ValueError, NotImplementedError, RecursionError):
            return data.decode()  # such as an interval, a range or the date `infinity`


def _parameter(value: str | bool | None) -> str | None:
    return str(value).lower() if isinstance(value, bool) else value


def _columns(result: PGresult) -> list[str]:
    return [(result.fname(column) or b"").decode() for column in range(result.nfields)]


def _run_statement(
    session: PGconn,
    statement: str,
    parameters: Sequence[tuple[str | None, int]],
    table: ResultTable,
    typed: _TypedRows | None,
) -> PQGen[Reply]:
    """Send a SQL statement and read the whole result, keeping only the first rows.

    The result is read row by row because it may not fit in memory.
    """
    session.send_query_params(
        statement.encode(),
        [None if value is None else value.encode() for value, _ in parameters],
        param_types=[kind for _, kind in parameters],
    )
    session.set_single_row_mode()
    yield from generators.send(session)
    reply, error = Reply(), None
    while (result := (yield from generators.fetch(session))) is not None:
        if result.status in _ROWS:
            _add_to_table(result, table)
            if typed is not None:
                typed.read(result)
            if result.status == ExecStatus.TUPLES_OK:
                reply = table.reply()._replace(output=typed.step_output() if typed else "")
        elif result.status == ExecStatus.COMMAND_OK:
            reply = _command_reply(result)
        elif result.status in _COPIES:
            raise Refusal(
                "COPY FROM STDIN and COPY TO STDOUT are not supported in jobs", is_final=True
            )
        else:
            error = error or _refusal_from_result(result)
    if error:
        raise error
    return reply


def _add_to_table(result: PGresult, table: ResultTable) -> None:
    if result.status == ExecStatus.TUPLES_OK:  # the final result, which also has the column names
        table.name(_columns(result))
    elif table.has_capacity:
        cells = (result.get_value(0, column) for column in range(result.nfields))
        table.add([None if cell is None else cell.decode() for cell in cells])
    else:
        table.pass_over()


def _command_reply(result: PGresult) -> Reply:
    """Return the reply for a statement without rows: its row count or its command tag."""
    if result.command_tuples is not None:
        return row_count_reply(result.command_tuples)
    return Reply((result.command_status or b"").decode(), output=count_output(0))


def _refusal_from_result(result: PGresult) -> Refusal:
    def said(field: DiagnosticField) -> str:
        return (result.error_field(field) or b"").decode()

    lines = [said(DiagnosticField.MESSAGE_PRIMARY), said(DiagnosticField.MESSAGE_DETAIL)]
    hint = said(DiagnosticField.MESSAGE_HINT)
    return sql_refusal(said(DiagnosticField.SQLSTATE), "; ".join(filter(None, [*lines, hint])))
