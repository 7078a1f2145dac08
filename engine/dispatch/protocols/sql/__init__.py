"""Dispatcher that runs one SQL statement on PostgreSQL, MySQL or MariaDB."""

from __future__ import annotations

from typing import ClassVar

from engine.dispatch.carrier import Carrier, Client
from engine.dispatch.dispatcher import dispatchers
from engine.dispatch.protocols.sql import mysql, postgresql
from engine.model.connection import Connection
from engine.model.targets.sql import Sql as Options
from engine.model.targets.sql import tls_mode


@dispatchers.register("sql")
class SqlDispatcher(Carrier[Options]):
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
