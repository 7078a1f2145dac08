"""PostgreSQL, by psycopg."""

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
from engine.dispatch.carrier import CLOSE_S
from engine.dispatch.dispatcher import Request, WorkerLimits
from engine.dispatch.protocols.sql.outcome import Table, changed, refusal
from engine.dispatch.protocols.sql.rows import RowCollector, count_output, json_value
from engine.dispatch.replies import NotSent, Refusal, Reply
from engine.dispatch.tls import authorities, in_memory, path_of
from engine.model.connection import Connection
from engine.model.placeholders import for_postgresql
from engine.model.targets.server import hosts_of
from engine.model.targets.sql import Sql as Options

TEXT, INTEGER, INSTANT, ANY = 25, 23, 1184, 0
"""Types of parameters by their numbers; the server finds out what `ANY` has to be."""
LOOK_S: Final = 60.0
"""psycopg wakes up so often while a statement runs; nothing depends on it."""
NO_FILE: Final = "/dev/null/none"

_ROWS: Final = (ExecStatus.SINGLE_TUPLE, ExecStatus.TUPLES_OK)
_COPIES: Final = (ExecStatus.COPY_IN, ExecStatus.COPY_OUT, ExecStatus.COPY_BOTH)


async def connect(server: Connection, mode: str, limits: WorkerLimits) -> PostgresqlClient:
    """A session, with the first of its hosts that can be reached."""
    hosts = hosts_of(server)
    how: dict[str, Any] = {
        "host": ",".join(host for host, _ in hosts),
        "port": ",".join(str(port) for _, port in hosts),
        "dbname": server.path,
        "user": server.username,
        # Given also where they are empty: libpq would look for the node's own.
        "password": server.password,
        "passfile": NO_FILE,
        "sslmode": mode,
        "client_encoding": "utf8",
        "application_name": "chronos",
    }
    with ExitStack() as files:
        if mode.startswith("verify"):
            trusted = files.enter_context(in_memory(authorities(server, limits.ca_file)))
            how["sslrootcert"] = path_of(trusted)
        if server.certificate:
            how["sslcert"] = path_of(files.enter_context(in_memory(server.certificate)))
            how["sslkey"] = path_of(files.enter_context(in_memory(server.private_key)))
        made = await AsyncConnection.connect(
            **{name: value for name, value in how.items() if value or name == "password"},
            autocommit=True,
            connect_timeout=max(2, limits.connect_us_max // 1_000_000),
        )
    return PostgresqlClient(made, limits.response_bytes_max)


class PostgresqlClient:
    """A session for one statement."""

    is_open = True

    def __init__(self, connection: AsyncConnection[Any], kept_max: int):
        self._connection = connection
        self._kept_max = kept_max

    async def send(self, options: Options, headers: dict[str, str], request: Request) -> Reply:
        """Run the statement; the server ends it when the job's time is over."""
        await self._settle(options, request)
        run = request.execution
        own = {
            "execution_id": (run.id, TEXT),
            "job_id": (run.job_id, TEXT),
            "attempt": (str(run.attempt), INTEGER),
            "traceparent": (headers["traceparent"], TEXT),
            "scheduled_time": (str(rfc3339(run.scheduled_us)), INSTANT),
        }
        known = {name: (_parameter(value), ANY) for name, value in options.parameters.items()} | own
        placed = for_postgresql(options.statement, known)
        parameters = [known[name] for name in placed.names]
        session = self._connection.pgconn
        typed = _TypedRows(self._connection) if run.captures_output else None
        try:
            # Not by `Connection.wait`: that waits for the end of what was cancelled.
            return await wait_async(
                _answer(session, placed.text, parameters, Table(self._kept_max), typed),
                session.socket,
                LOOK_S,
            )
        except Error as error:
            raise refusal(error.sqlstate, str(error)) from None

    async def _settle(self, options: Options, request: Request) -> None:
        settings = {
            "application_name": f"chronos {request.execution.id}",
            "statement_timeout": str(max(1, request.job.spec.timeout_us // 1000)),
        }
        if options.search_path:
            settings["search_path"] = options.search_path
        if options.read_only:
            settings["default_transaction_read_only"] = "on"
        each = ", ".join(["set_config(%s, %s, false)"] * len(settings))
        texts = [text for setting in settings.items() for text in setting]
        try:
            await self._connection.execute(f"SELECT {each}", texts)
        except Error as error:
            raise NotSent(f"its session cannot be set up: {error}") from None

    async def close(self) -> None:
        """End what still runs there, and leave."""
        try:
            if self._connection.pgconn.transaction_status == TransactionStatus.ACTIVE:
                await self._connection.cancel_safe(timeout=CLOSE_S)
        finally:
            await self._connection.close()


class _TypedRows(RowCollector):
    """Converts the rows that the server sends as text, by the types of their columns."""

    def __init__(self, connection: AsyncConnection[Any]):
        super().__init__()
        self._transformer = Transformer(connection)

    def read(self, result: PGresult) -> None:
        """Add the row of a result, if it has one."""
        if result.ntuples and self.is_collecting:
            self.add(_columns(result), [self._cell(result, at) for at in range(result.nfields)])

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
    return [(result.fname(at) or b"").decode() for at in range(result.nfields)]


def _answer(
    session: PGconn,
    statement: str,
    parameters: Sequence[tuple[str | None, int]],
    table: Table,
    typed: _TypedRows | None,
) -> PQGen[Reply]:
    """Send a statement and read all that comes, of which the first rows are kept.

    Results are read row by row, as they may be larger than the memory.
    """
    session.send_query_params(
        statement.encode(),
        [None if value is None else value.encode() for value, _ in parameters],
        param_types=[kind for _, kind in parameters],
    )
    session.set_single_row_mode()
    yield from generators.send(session)
    reply, fault = Reply(), None
    while (result := (yield from generators.fetch(session))) is not None:
        if result.status in _ROWS:
            _read(result, table)
            if typed is not None:
                typed.read(result)
            if result.status == ExecStatus.TUPLES_OK:
                reply = table.reply()._replace(output=typed.step_output() if typed else "")
        elif result.status == ExecStatus.COMMAND_OK:
            reply = _told(result)
        elif result.status in _COPIES:
            raise Refusal("COPY from or to a client has nobody to copy with", is_final=True)
        else:
            fault = fault or _fault(result)
    if fault:
        raise fault
    return reply


def _read(result: PGresult, table: Table) -> None:
    if result.status == ExecStatus.TUPLES_OK:  # the end of the rows, which has their names, too
        table.name(_columns(result))
    elif table.has_room:
        cells = (result.get_value(0, at) for at in range(result.nfields))
        table.add([None if cell is None else cell.decode() for cell in cells])
    else:
        table.pass_over()


def _told(result: PGresult) -> Reply:
    """What a statement without rows has done: how many it changed, or its name."""
    if result.command_tuples is not None:
        return changed(result.command_tuples)
    return Reply((result.command_status or b"").decode(), output=count_output(0))


def _fault(result: PGresult) -> Refusal:
    def said(field: DiagnosticField) -> str:
        return (result.error_field(field) or b"").decode()

    lines = [said(DiagnosticField.MESSAGE_PRIMARY), said(DiagnosticField.MESSAGE_DETAIL)]
    hint = said(DiagnosticField.MESSAGE_HINT)
    return refusal(said(DiagnosticField.SQLSTATE), "; ".join(filter(None, [*lines, hint])))
