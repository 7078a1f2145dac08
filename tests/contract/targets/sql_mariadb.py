"""Test target for MariaDB."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

import asyncmy

from tests.contract.targets import SECRET
from tests.contract.targets.sql import Database
from tests.kit.certificates import Authority
from tests.kit.loop import Loop
from tests.kit.servers import Server
from tests.kit.servers.mariadb import mariadb

SETUP = f"""
CREATE DATABASE IF NOT EXISTS jobs;
CREATE OR REPLACE USER ann IDENTIFIED BY '{SECRET}';
GRANT ALL ON jobs.* TO ann;
CREATE TABLE IF NOT EXISTS jobs.runs (id TEXT NOT NULL);
CREATE OR REPLACE DEFINER=ann PROCEDURE jobs.wait(run TEXT) \
BEGIN INSERT INTO runs VALUES (run); DO SLEEP(60); END;
""".lstrip()


class MariadbTarget(Database):
    SCHEME = "mysql"

    def __init__(self, server: Server):
        super().__init__(server)
        self._loop = Loop()

    def ask(self, statement: str) -> list[Any]:
        return self._loop.run(self._ask(statement))

    async def _ask(self, statement: str) -> list[Any]:
        port, database = self.server.port, "jobs"
        async with asyncmy.connect(
            host="127.0.0.1", port=port, user="ann", password=SECRET, database=database
        ) as session:
            async with session.cursor() as cursor:
                await cursor.execute(statement)
                values = [row[0] for row in await cursor.fetchall()]
            await session.commit()
            return values

    def close(self) -> None:
        self._loop.close()


@contextmanager
def target(folder: Path) -> Iterator[MariadbTarget]:
    with mariadb(Authority(folder).issue("nobody"), SETUP) as server:
        instance = MariadbTarget(server)
        try:
            yield instance
        finally:
            instance.close()
