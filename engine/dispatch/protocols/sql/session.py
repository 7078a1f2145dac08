"""Base class for a database connection that runs one statement, and cancels it if necessary."""

from __future__ import annotations

import asyncio
from abc import ABC, abstractmethod
from typing import Final

import structlog

from engine.dispatch.dispatcher import Request
from engine.dispatch.replies import Refusal, Reply, describe_error
from engine.model.targets.sql import Sql as Options

log = structlog.get_logger(__name__)

CANCEL_RESPONSE_S: Final = 3.0
"""How long a server has to respond while a statement is being cancelled."""
CANCEL_POLL_S: Final = 0.2
ROLLBACK_S: Final = 600.0
"""How long a server that keeps responding may take to roll back a cancelled statement."""


class SqlSession(ABC):
    """A database connection that runs a single statement."""

    is_open = True
    is_sent = False
    """Whether the job's own statement may have reached the server."""

    @abstractmethod
    async def execute(self, options: Options, headers: dict[str, str], request: Request) -> Reply:
        """Run the job's statement, and read its whole result."""

    @abstractmethod
    async def cancel(self, statement: asyncio.Task[Reply]) -> None:
        """Cancel the statement, and return once the server has confirmed that it has ended."""

    async def send(self, options: Options, headers: dict[str, str], request: Request) -> Reply:
        """Run the job's statement. Cancelling this call cancels the statement at the server.

        A statement that completes before the server can cancel it has succeeded.

        Raises:
            UnconfirmedCancellation: the statement may still be running.
        """
        statement = asyncio.create_task(self.execute(options, headers, request))
        try:
            return await asyncio.shield(statement)
        except asyncio.CancelledError:
            if self.is_sent:
                await self._confirm_end(statement, request)
            if statement.done() and not statement.cancelled() and not statement.exception():
                return statement.result()
            raise
        finally:
            statement.cancel()
            await asyncio.gather(statement, return_exceptions=True)

    async def _confirm_end(self, statement: asyncio.Task[Reply], request: Request) -> None:
        try:
            async with asyncio.timeout(ROLLBACK_S):
                await self.cancel(statement)
            await asyncio.wait([statement], timeout=CANCEL_RESPONSE_S)  # it may have committed
        except Exception as error:
            # The server's own timeout may still end the statement.
            await asyncio.wait([statement], timeout=CANCEL_RESPONSE_S)
            ending = statement.exception() if statement.done() else error
            if ending is None or (isinstance(ending, Refusal) and not ending.is_doubtful):
                return
            log.warning(
                "cancellation of a SQL statement was not confirmed",
                run=request.execution.id,
                error=describe_error(error),
            )
            raise UnconfirmedCancellation from error


class UnconfirmedCancellation(TimeoutError):
    """The server did not confirm that a cancelled statement has ended."""
