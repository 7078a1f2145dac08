"""SQL client for PostgreSQL, based on psycopg.

A pooler such as PgBouncer passes a server's session on to other clients, so a job's settings are
local to its transaction. A statement that must run outside one needs session settings. It is sent
in pipeline mode without any Sync message, so the server never reports the session as ready. The
pooler therefore cannot pass it on, and closes it when the client disconnects. Restoring the
settings instead would be unsafe: an error skips that step, or a late cancel request interrupts it.
"""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable, Sequence
from contextlib import ExitStack, suppress
from functools import partial
from typing import Any, Final

from psycopg import AsyncConnection, Error, generators
from psycopg.abc import PQGen
from psycopg.adapt import Transformer
from psycopg.pq import DiagnosticField, ExecStatus, Format, TransactionStatus
from psycopg.pq.abc import PGconn, PGresult
from psycopg.waiting import wait_async

from engine.core.clock import rfc3339
from engine.core.system.files import PrivateFile
from engine.dispatch import pooling
from engine.dispatch.credentials.tls import trusted_ca_pem
from engine.dispatch.dispatcher import Request, WorkerLimits
from engine.dispatch.protocols.sql.outcome import Notices, ResultTable, row_count_reply, sql_refusal
from engine.dispatch.protocols.sql.rows import RowCollector, count_output, json_value
from engine.dispatch.protocols.sql.session import CANCEL_POLL_S, CANCEL_RESPONSE_S, SqlSession
from engine.dispatch.replies import NotSent, Refusal, Reply
from engine.model.connection import Connection
from engine.model.expressions.placeholders import first_keyword, for_postgresql
from engine.model.targets.server import hosts_of
from engine.model.targets.sql import Sql as Options
from engine.model.targets.sql import driver_options

TEXT, INTEGER, INSTANT, ANY = 25, 23, 1184, 0
"""PostgreSQL type OIDs for parameters. With `ANY`, the server infers the type."""
POLL_INTERVAL_S: Final = 60.0
"""Interval in seconds at which psycopg wakes up during a statement. The value does not matter."""
NO_FILE: Final = "/dev/null/none"

_COMMITTING_STATEMENTS: Final = ("ANALYSE", "ANALYZE", "CALL", "DO", "VACUUM")
"""Statements that may commit part of their work. Others are rejected before they do any."""
_NEEDS_NO_TRANSACTION: Final = "25001"
_COMMIT_WITHOUT_SYNC: Final = (b"BEGIN", b"COMMIT")
"""Commits a pipeline's implicit transaction. `COMMIT` alone would cause a warning."""
_COMMIT_WAIT: Final = "60s"
"""How long the server holds a finished statement's locks for a node that does not commit."""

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
        # For each host, so that one that hangs leaves time for the others.
        "connect_timeout": max(2, limits.connect_us_max // 1_000_000 // len(hosts)),
        "keepalives_idle": pooling.KEEPALIVE_IDLE_S,
        "keepalives_interval": pooling.KEEPALIVE_INTERVAL_S,
        "keepalives_count": pooling.KEEPALIVE_PROBES,
        **driver_options(server),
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
        )
    return PostgresqlClient(
        connection, partial(connect, server, mode, limits), limits.response_bytes_max
    )


class PostgresqlClient(SqlSession):
    """PostgreSQL session that runs a single statement."""

    def __init__(
        self,
        connection: AsyncConnection[Any],
        reconnect: Callable[[], Awaitable[PostgresqlClient]],
        output_max: int,
    ):
        self._reconnect = reconnect
        self._connection = connection
        self._output_max = output_max
        self._is_cancelled = False

    async def execute(self, options: Options, headers: dict[str, str], request: Request) -> Reply:
        """Run the job's statement, and add the server's notices to its result."""
        has_begun = await self._begin(options)
        execute = self._run_in_transaction if has_begun else self._run_without_transaction
        notices = Notices(self._output_max)
        self._connection.add_notice_handler(
            lambda notice: notices.add(notice.severity or "", notice.message_primary or "")
        )
        try:
            return notices.append_to(await execute(options, headers, request))
        except Refusal as refusal:
            refusal.reply = notices.append_to(refusal.reply)
            raise

    async def _begin(self, options: Options) -> bool:
        """Begin a transaction, unless the statement or PgBouncer's statement mode rules it out."""
        if first_keyword(options.statement) in _COMMITTING_STATEMENTS:
            return False
        try:
            await self._prepare("BEGIN")
        except NotSent:
            await self.close()
            self._connection = (await self._reconnect())._connection
            return False
        return True

    async def _run_in_transaction(
        self, options: Options, headers: dict[str, str], request: Request
    ) -> Reply:
        try:
            await self._apply_settings(options, request, is_local=True)
            reply = await self._run(options, headers, request)
            await self._query("COMMIT")
        except Refusal as refusal:
            state = refusal.reply.detail.get("sqlstate")
            if self._connection.pgconn.transaction_status == TransactionStatus.INERROR:
                with suppress(Refusal):  # without a rollback, a pooler discards its connection
                    await self._query("ROLLBACK")
            if state != _NEEDS_NO_TRANSACTION:
                raise
            return await self._run_without_transaction(options, headers, request)
        return reply

    async def _run_without_transaction(
        self, options: Options, headers: dict[str, str], request: Request
    ) -> Reply:
        """Run the statement with session settings, in a session that no pooler can reuse."""
        self._connection.pgconn.enter_pipeline_mode()
        await self._apply_settings(options, request, is_local=False)
        return await self._run(options, headers, request)

    async def _apply_settings(self, options: Options, request: Request, *, is_local: bool) -> None:
        name = self._connection.info.parameter_status("application_name") or "chronos"
        settings = {
            "application_name": f"{name} {request.execution.id}",
            "statement_timeout": str(max(1, request.job.spec.timeout_us // 1000)),
            "idle_in_transaction_session_timeout": _COMMIT_WAIT,
        }
        if options.search_path:
            settings["search_path"] = options.search_path
        if options.read_only:
            settings["transaction_read_only" if is_local else "default_transaction_read_only"] = (
                "on"
            )
        calls = (f"set_config('{key}', ${n}, {is_local})" for n, key in enumerate(settings, 1))
        await self._prepare(f"SELECT {', '.join(calls)}", *settings.values())

    async def _prepare(self, statement: str, *values: str) -> None:
        """Run a statement that precedes the job's own."""
        try:
            await self._query(statement, [(value, TEXT) for value in values])
        except Refusal as error:
            raise NotSent(f"cannot configure the database session: {error}") from None

    async def _run(self, options: Options, headers: dict[str, str], request: Request) -> Reply:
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
        typed = _TypedRows(self._connection) if run.captures_output else None
        self.is_sent = True
        return await self._query(placed.text, parameters, typed)

    async def _query(
        self,
        statement: str,
        parameters: Sequence[tuple[str | None, int]] = (),
        typed: _TypedRows | None = None,
    ) -> Reply:
        if self._is_cancelled:  # closing the connection rolls an open transaction back
            raise Refusal("the statement was cancelled")
        session, table = self._connection.pgconn, ResultTable(self._output_max)
        try:
            # Avoid `Connection.wait`, which waits without limit for a cancelled statement.
            steps = _run_statement(session, statement, parameters, table, typed)
            return await wait_async(steps, session.socket, POLL_INTERVAL_S)
        except Error as error:
            raise sql_refusal(error.sqlstate, str(error)) from None

    async def cancel(self, statement: asyncio.Task[Reply]) -> None:
        """Send cancel requests until the statement ends, since the server ignores an early one."""
        self._is_cancelled = True
        async with asyncio.timeout(CANCEL_RESPONSE_S):
            while not statement.done():
                with suppress(Error):  # the server's own timeout may still end the statement
                    await self._connection.cancel_safe()
                await asyncio.wait([statement], timeout=CANCEL_POLL_S)
        if isinstance(error := statement.exception(), Refusal) and error.is_doubtful:
            raise error

    async def close(self) -> None:
        """Close the PostgreSQL session."""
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
        except Error, TypeError, ValueError, NotImplementedError, RecursionError:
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
    commit = _COMMIT_WITHOUT_SYNC if session.pipeline_status else ()
    for command in commit:
        session.send_query_params(command, None)
    if commit:
        session.send_flush_request()
    yield from generators.send(session)
    reply = yield from _read_reply(session, table, typed)
    for _ in commit:
        yield from _read_reply(session, table, None)
    return reply


def _read_reply(session: PGconn, table: ResultTable, typed: _TypedRows | None) -> PQGen[Reply]:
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
