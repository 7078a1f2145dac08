"""The first administrator: a cluster that asks for logins, and where nobody could, makes one."""

from __future__ import annotations

import asyncio
import os
import secrets
from collections.abc import Callable
from pathlib import Path
from typing import Final

import structlog

from app.auth.accounts import Accounts
from app.gate.resources import Resources
from engine.core.errors import ChronosError
from engine.core.ids import new_request_id
from engine.guard.directory import PASSWORD
from engine.model.kinds import KINDS
from engine.state.view import View

log = structlog.get_logger(__name__)

NAME: Final = "admin"
LOOK_S: Final = 1.0
BYTES: Final = 18


class FirstAdministrator:
    """See the module.

    Args:
        accounts: seals passwords.
        resources: keeps people.
        view: knows them.
        leads: whether this node leads, and so knows all that was agreed on.
        file: where the password is written; a start that broke off finds it there.
        url: where this node answers.
    """

    def __init__(
        self,
        accounts: Accounts,
        resources: Resources,
        view: View,
        *,
        leads: Callable[[], bool],
        file: Path,
        url: str,
    ):
        self._accounts = accounts
        self._resources = resources
        self._view = view
        self._leads = leads
        self._file = file
        self._url = url
        self._in_doubt = False  # whether the password was written, and its account maybe not made

    async def run(self) -> None:
        """Return once somebody can log in."""
        while True:
            try:
                if any(one.own.get(PASSWORD) for one in self._view.resources("user")):
                    if self._in_doubt:
                        await self._check()
                    if self._leads():
                        return
                elif self._leads():
                    await self._make()
            except (ChronosError, OSError) as error:
                log.info("no administrator yet", reason=str(error))
            await asyncio.sleep(LOOK_S)

    async def _check(self) -> None:
        """Another node led meanwhile, and made the account: its file counts, not this one's."""
        if not await self._accounts.is_right(NAME, self._written(), self._url):
            self._file.unlink()
        self._in_doubt = False

    async def _make(self) -> None:
        """Write the password first: one that stood nowhere would lock everybody out."""
        password, self._in_doubt = self._written(), True
        kind = KINDS["user"]
        stored = self._view.resource(kind.key(NAME))
        await self._resources.save(
            kind,
            {"name": NAME, "title": "Administrator", "roles": ["admin"]},
            if_version=stored.version if stored else 0,
            actor="first start",
            request_id=new_request_id(),
            own=await self._accounts.kept(NAME, password),
        )
        self._in_doubt = False
        how = f"chronosctl login {self._url} --user {NAME}"
        log.warning("an administrator was made", password_in=str(self._file), log_in_by=how)

    def _written(self) -> str:
        """The password of the file, which is made if it is not there."""
        try:
            known = self._file.read_text(encoding="utf-8").strip()
        except FileNotFoundError:
            known = ""
        if known:
            return known
        password = secrets.token_urlsafe(BYTES)
        descriptor = os.open(self._file, os.O_WRONLY | os.O_CREAT | os.O_TRUNC, 0o600)
        with os.fdopen(descriptor, "w", encoding="utf-8") as file:
            file.write(password + "\n")
            file.flush()
            os.fsync(file.fileno())
        return password
