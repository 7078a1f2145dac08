"""Dispatcher that runs one SQL statement on PostgreSQL, MySQL or MariaDB."""

from __future__ import annotations

import sys
from typing import ClassVar

from msgspec import structs

from engine.dispatch.carrier import Carrier, Client
from engine.dispatch.dispatcher import Request, dispatchers
from engine.dispatch.protocols.sql import mysql, postgresql
from engine.dispatch.protocols.sql.session import ROLLBACK_S, UnconfirmedCancellation
from engine.dispatch.replies import EMPTY_REPLY, AttemptProgress
from engine.dispatch.stoppable import StoppableDispatcher
from engine.model.connection import Connection
from engine.model.runs.execution import AttemptOutcome, AttemptResult
from engine.model.runs.outcome import UNCONFIRMED_SUFFIX
from engine.model.targets.sql import Sql as Options
from engine.model.targets.sql import tls_mode


@dispatchers.register("sql")
class SqlDispatcher(Carrier[Options], StoppableDispatcher[Client[Options]]):
    """Dispatcher for SQL jobs, which opens a new connection for each attempt.

    No attempt sees session state left by another, such as a role, temporary table or setting.
    """

    SHARES: ClassVar[bool] = False

    async def connect(self, server: Connection) -> Client[Options]:
        """Open a PostgreSQL or MySQL session, depending on the scheme of the server's URL."""
        mode = tls_mode(server)
        if server.scheme.startswith("postgres"):
            return await postgresql.connect(server, mode, self.limits)
        return await mysql.connect(server, mode, self.limits)

    def overrun_us(self, request: Request) -> int:
        """Return how long an attempt may wait for the server after its timeout."""
        return round(ROLLBACK_S * 1e6)

    def overdue(self, request: Request, attempt: AttemptProgress) -> AttemptResult:
        """Return the result for the `TimeoutError` that is being handled."""
        is_unconfirmed = isinstance(sys.exception(), UnconfirmedCancellation)
        ending = UNCONFIRMED_SUFFIX if is_unconfirmed else "the statement was cancelled"
        if self.is_stopped:
            result = attempt.finish(EMPTY_REPLY, ending, AttemptOutcome.CANCELLED)
        elif attempt.reached:
            result = super().overdue(request, attempt)
            result = structs.replace(result, error=f"{result.error}; {ending}")
        else:
            return super().overdue(request, attempt)
        return structs.replace(result, is_unconfirmed=True) if is_unconfirmed else result
