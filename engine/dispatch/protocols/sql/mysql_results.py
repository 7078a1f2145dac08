"""Streams the results of a MySQL statement.

asyncmy reads all rows of a prepared statement into memory, so this module uses its packet layer.
"""

from __future__ import annotations

from collections.abc import AsyncIterator, Callable, Sequence
from functools import partial
from typing import Any

from asyncmy.connection import MySQLResult
from asyncmy.constants import COMMAND, FLAG
from asyncmy.protocol import pack_binary_params

from engine.dispatch.replies import Refusal


async def send_statement(session: Any, text: str, values: Sequence[Any]) -> None:
    """Send a statement. Without parameters it goes as text, since not all can be prepared."""
    if not values:
        await session._execute_command(COMMAND.COM_QUERY, text)
        return
    prepared = await session.prepare(text)
    if prepared.parameter_count != len(values):
        raise Refusal("the statement has a ? placeholder; write :name instead", is_final=True)
    payload = prepared._execute_header + pack_binary_params(tuple(values), session._encoding)
    await session._execute_command(COMMAND.COM_STMT_EXECUTE, payload)


async def next_result(session: Any) -> Any:
    """Read a statement's next result up to its first row. A procedure can have several."""
    result: Any = MySQLResult(session)
    try:
        await result.init_unbuffered_query()
    finally:
        result.unbuffered_active = False  # or its finalizer would close the session
    return result


async def read_rows(
    session: Any, result: Any, *, is_binary: bool
) -> AsyncIterator[Callable[[], Sequence[Any]]]:
    """Yield a function for each row of a result that decodes it, as most are only counted."""
    columns = tuple(
        (field.type_code, bool(field.flags & FLAG.UNSIGNED), *converter) if is_binary else converter
        for field, converter in zip(result.fields, result.converters, strict=True)
    )
    while not result._check_packet_is_eof(packet := await session.read_packet()):
        yield partial(packet.read_binary_row if is_binary else packet.read_row, columns)
