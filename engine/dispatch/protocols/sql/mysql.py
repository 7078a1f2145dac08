"""SQL client for MySQL and MariaDB, based on asyncmy.

Parameters are bound in prepared statements. MySQL has no settings that are local to a transaction,
so the timeout and `read_only` are set on the attempt's own connection.
"""

from __future__ import annotations

import asyncio
import json
import ssl
from collections.abc import Awaitable, Callable
from contextlib import closing, suppress
from functools import partial
from typing import Any, Final

from asyncmy.connection import Connection as DriverConnection
from asyncmy.constants import CLIENT, FIELD_TYPE
from asyncmy.errors import Error

from engine.core.clock import rfc3339
from engine.dispatch.carrier import connect_to_first_host
from engine.dispatch.credentials.tls import shared_context
from engine.dispatch.dispatcher import Request, WorkerLimits
from engine.dispatch.pooling import enable_keepalive
from engine.dispatch.protocols.sql.mysql_results import next_result, read_rows, send_statement
from engine.dispatch.protocols.sql.outcome import Notices, ResultTable, row_count_reply, sql_refusal
from engine.dispatch.protocols.sql.rows import RowCollector, json_value
from engine.dispatch.protocols.sql.session import CANCEL_POLL_S, CANCEL_RESPONSE_S, SqlSession
from engine.dispatch.replies import NotSent, Refusal, Reply
from engine.model.connection import Connection
from engine.model.expressions.placeholders import first_keyword, for_mysql
from engine.model.targets.server import hosts_of
from engine.model.targets.sql import Sql as Options
from engine.model.targets.sql import driver_options

LATE_KILL_S: Final = 30.0
"""How long an unconfirmed cancellation continues after its attempt has ended."""

_ATOMIC_STATEMENTS: Final = (
    *("INSERT", "UPDATE", "DELETE", "REPLACE", "LOAD"),
    *("ALTER", "CREATE", "DROP", "RENAME", "TRUNCATE"),
)
"""The statements that always fail if they are interrupted. Others, such as CALL, may not."""


async def connect(server: Connection, mode: str, limits: WorkerLimits) -> MysqlClient:
    """Open a MySQL session on the first reachable host of the connection."""
    context = None if mode == "disable" else shared_context(server, limits.ca_file, mode)
    options = driver_options(server)

    async def log_in(host: str, port: int, tls: ssl.SSLContext | None) -> Any:
        session: Any = DriverConnection(  # type: ignore[no-untyped-call]  # incomplete stubs
            host=host,
            port=port,
            user=server.username,
            password=server.password.encode(),
            database=server.path or None,
            charset=options.get("charset") or "utf8mb4",
            ssl=tls,
            autocommit=True,
            connect_timeout=max(1, limits.connect_us_max // 1_000_000),
            program_name="chronos",
        )
        session._client_flag &= ~CLIENT.MULTI_STATEMENTS  # a job is one statement
        async with asyncio.timeout(int(options.get("connect_timeout", 0)) or None):
            await session.connect()
        enable_keepalive(session._transport.get_extra_info("socket"))
        return session

    async def reach(host: str, port: int, tls: ssl.SSLContext | None = context) -> MysqlClient:
        open_session = partial(log_in, host, port, tls)
        try:
            return MysqlClient(await open_session(), open_session, limits.response_bytes_max)
        except Error as error:
            # An error with a SQLSTATE, such as a wrong password, shows that TLS has worked.
            if mode != "prefer" or tls is None or error.sqlstate:
                raise
            return await reach(host, port, None)

    return await connect_to_first_host(hosts_of(server), reach, limits.connect_us_max)


class MysqlClient(SqlSession):
    """MySQL or MariaDB session that runs a single statement."""

    def __init__(
        self, session: Any, connect_session: Callable[[], Awaitable[Any]], output_max: int
    ):
        self._session = session
        self._open_session = connect_session
        self._output_max = output_max
        self._needs_kill = False

    async def execute(self, options: Options, headers: dict[str, str], request: Request) -> Reply:
        """Run the job's statement. Where supported, the server aborts it at the job's timeout."""
        run = request.execution
        values: dict[str, Any] = {
            **options.parameters,
            "execution_id": run.id,
            "job_id": run.job_id,
            "attempt": run.attempt,
            "traceparent": headers["traceparent"],
            "scheduled_time": str(rfc3339(run.scheduled_us)).removesuffix("Z").replace("T", " "),
        }
        placed = for_mysql(options.statement, values)
        await self._configure_session(options, request)
        is_binary, loop = bool(placed.names), asyncio.get_running_loop()
        self.is_sent, deadline_s = True, loop.time() + request.job.spec.timeout_us / 1e6
        try:
            await send_statement(
                self._session, placed.text, [values[name] for name in placed.names]
            )
            result = await next_result(self._session)
            reply = await self._read(
                result, is_binary, RowCollector() if run.captures_output else None
            )
            while result.has_next:
                result = await next_result(self._session)
                await self._read(result, is_binary, None)
        except Error as error:
            raise sql_refusal(str(error.sqlstate or ""), _error_text(error)) from None
        if loop.time() >= deadline_s and first_keyword(placed.text) not in _ATOMIC_STATEMENTS:
            raise Refusal("the statement reached its timeout at the server")
        notices = Notices(self._output_max)
        if result.warning_count:
            with suppress(Error):  # the statement has succeeded
                for severity, _code, message in await self._session.show_warnings():
                    notices.add(_text(severity), _text(message))
        return notices.append_to(reply)

    async def _read(self, result: Any, is_binary: bool, typed: RowCollector | None) -> Reply:
        """Read all rows of a result, and keep only the first."""
        if not result.field_count:
            return row_count_reply(result.affected_rows)
        names, types = ([column[index] for column in result.description] for index in (0, 1))
        table = ResultTable(self._output_max)
        table.name(names)
        async for decode in read_rows(self._session, result, is_binary=is_binary):
            collector = typed if typed and typed.is_collecting else None
            row = decode() if table.has_capacity or collector else ()
            table.add([None if cell is None else _text(cell) for cell in row])
            if collector:
                collector.add(names, [*map(_value, row, types, strict=True)])
        return table.reply()._replace(output=typed.step_output() if typed else "")

    async def _configure_session(self, options: Options, request: Request) -> None:
        timeout_ms = max(1, request.job.spec.timeout_us // 1000)
        is_mariadb = "MariaDB" in self._session.get_server_info()
        bound = (
            f"max_statement_time={timeout_ms / 1000}"
            if is_mariadb
            else f"max_execution_time={timeout_ms}"  # applies only to SELECT statements
        )
        try:
            await self._session.query(f"SET SESSION {bound}")
            if options.read_only:
                await self._session.query("SET SESSION TRANSACTION READ ONLY")
        except Error as error:
            raise NotSent(f"cannot configure the database session: {_error_text(error)}") from None

    async def cancel(self, statement: asyncio.Task[Reply]) -> None:
        """Kill the statement's session, and wait until the server has rolled its work back.

        `KILL QUERY` is not enough, because a statement that it interrupts can report success.
        """
        thread = self._session.thread_id()
        listed = f"SELECT 1 FROM information_schema.processlist WHERE id = {thread:d}"  # noqa: S608  # a number
        self._needs_kill = True
        async with asyncio.timeout(CANCEL_RESPONSE_S) as response:
            with closing(await self._open_session()) as control:
                await control.query(f"KILL {thread}")
                self._needs_kill = False
                while await control.query(listed):
                    await asyncio.sleep(CANCEL_POLL_S)
                    response.reschedule(asyncio.get_running_loop().time() + CANCEL_RESPONSE_S)
                await control.ensure_closed()

    async def close(self) -> None:
        """Close the MySQL session, and give an overloaded server more time to kill it."""
        await self._session.ensure_closed()
        if self._needs_kill:
            async with asyncio.timeout(LATE_KILL_S):
                with closing(await self._open_session()) as control:
                    await control.query(f"KILL {self._session.thread_id()}")


def _value(cell: Any, column_type: int) -> Any:
    try:
        return json.loads(cell) if column_type == FIELD_TYPE.JSON and cell else json_value(cell)
    except TypeError, ValueError, RecursionError:  # such as a TIME, which is a duration
        return _text(cell)


def _text(cell: Any) -> str:
    return cell.decode(errors="replace") if isinstance(cell, bytes) else str(cell)


def _error_text(error: Error) -> str:
    """Return the message of a MySQL error, without its MySQL-specific error number."""
    return str(error.args[-1]) if error.args else type(error).__name__
