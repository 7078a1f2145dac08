"""Test target for PostgreSQL, and the base class of all database targets."""

from __future__ import annotations

import signal
from abc import ABC, abstractmethod
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

import psycopg

from tests.contract.targets import LARGE, SECRET, ReceivedIds
from tests.kit.certificates import Authority
from tests.kit.cluster import free_ports
from tests.kit.servers import Server
from tests.kit.servers.postgres import postgres

SETUP = """
CREATE TABLE runs (id text NOT NULL);
CREATE PROCEDURE wait(run text) LANGUAGE plpgsql AS $$
  BEGIN INSERT INTO runs VALUES (run); COMMIT; PERFORM pg_sleep(60); END
$$
"""


class Database(ABC):
    """A database target. Its jobs use portable SQL and record runs in the table `runs`."""

    SCHEME: str

    def __init__(self, server: Server):
        self.server = server

    @abstractmethod
    def ask(self, statement: str) -> list[Any]:
        """Run a statement, and return the first column of its result."""

    @property
    def seen(self) -> ReceivedIds:
        return ReceivedIds(self.ask("SELECT id FROM runs"), lambda: self.ask("DELETE FROM runs"))

    def kill(self) -> None:
        self.server.stop()

    def revive(self) -> None:
        self.server.start()

    def good(self) -> dict[str, Any]:
        return self.job("INSERT INTO runs VALUES (:execution_id)")

    def refusing(self) -> dict[str, Any]:
        return self.job("INSERT INTO nowhere VALUES (:execution_id)")

    def silent(self) -> dict[str, Any]:
        return self.job("CALL wait(:execution_id)")

    def talkative(self) -> dict[str, Any]:
        return self.job(f"SELECT repeat('x', {LARGE})")

    def absent(self) -> dict[str, Any]:
        return self.job("SELECT 1", url=self.url(port=free_ports(1)[0]))

    def untrusted(self) -> dict[str, Any]:
        good = "INSERT INTO runs VALUES (:execution_id)"
        return self.job(good, url=self.url("?sslmode=verify-full"))

    def secretive(self) -> dict[str, Any]:
        return self.job("SELECT :token", parameters={"token": "${secret:a}"})

    def url(self, more: str = "", port: int = 0) -> str:
        """Return the database's URL."""
        host = f"127.0.0.1:{port or self.server.port}"
        return f"{self.SCHEME}://ann:${{secret:a}}@{host}/jobs{more}"

    def job(self, statement: str, **more: Any) -> dict[str, Any]:
        """Return a partial job that runs a statement."""
        options = {"url": self.url(), "statement": statement, **more}
        return {"webhook": None, "dispatch": {"type": "sql", "sql": options}}


class PostgresqlTarget(Database):
    SCHEME = "postgresql"

    def __init__(self, server: Server):
        super().__init__(server)
        self.ask("CREATE DATABASE jobs", "postgres")
        self.ask(SETUP)

    def ask(self, statement: str, database: str = "jobs", port: int = 0) -> list[Any]:
        with psycopg.connect(
            host="127.0.0.1",
            port=port or self.server.port,
            user="ann",
            password=SECRET,
            dbname=database,
            autocommit=True,
        ) as session:
            cursor = session.execute(statement)
            return [row[0] for row in cursor] if cursor.description else []

    def kill(self) -> None:
        self.server.stop(signal.SIGQUIT)  # immediate shutdown, including child processes


@contextmanager
def target(folder: Path) -> Iterator[PostgresqlTarget]:
    with postgres(SECRET, Authority(folder).issue("nobody")) as server:
        yield PostgresqlTarget(server)
