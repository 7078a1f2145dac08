"""Creates the first administrator if a cluster requires login and no user can log in."""

from __future__ import annotations

import asyncio
import os
import secrets
from collections.abc import Callable
from pathlib import Path
from typing import Final

import structlog

from app.auth.accounts import Accounts
from app.writes.resources import Resources
from engine.core.errors import ChronosError
from engine.core.ids import new_request_id
from engine.core.system.files import flush_file
from engine.guard.directory import PASSWORD
from engine.model.kinds import KINDS
from engine.state.view import View

log = structlog.get_logger(__name__)

NAME: Final = "admin"
POLL_INTERVAL_S: Final = 1.0
PASSWORD_BYTES: Final = 18


class FirstAdministrator:
    """Creates the `admin` user, and writes its generated password to a file.

    Args:
        accounts: encrypts and verifies passwords.
        resources: saves the user.
        view: the cluster state, with the existing users.
        leads: returns whether this node is the leader, and so has all committed state.
        file: where the password is written. After an interrupted start, it is read from there.
        url: the URL of this node's API.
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
        self._in_doubt = False  # the password was written, but the account may not exist

    async def run(self) -> None:
        """Wait until a user with a password exists, creating one if this node is the leader."""
        while True:
            try:
                if any(user.own.get(PASSWORD) for user in self._view.resources("user")):
                    if self._in_doubt:
                        await self._discard_stale_password()
                    if self._leads():
                        return
                elif self._leads():
                    await self._create_account()
            except (ChronosError, OSError) as error:
                log.info("first administrator not created yet", reason=str(error))
            await asyncio.sleep(POLL_INTERVAL_S)

    async def _discard_stale_password(self) -> None:
        """Delete the password file if another leader created the account with its own password."""
        if not await self._accounts.verify_password(
            NAME, self._read_or_create_password(), self._url
        ):
            self._file.unlink()
        self._in_doubt = False

    async def _create_account(self) -> None:
        """Create the account, writing its password first so that it cannot be lost."""
        password, self._in_doubt = self._read_or_create_password(), True
        kind = KINDS["user"]
        stored = self._view.resource(kind.key(NAME))
        await self._resources.save(
            kind,
            {"name": NAME, "title": "Administrator", "roles": ["admin"]},
            if_version=stored.version if stored else 0,
            actor="first start",
            request_id=new_request_id(),
            own=await self._accounts.password_fields(NAME, password),
        )
        self._in_doubt = False
        login_command = f"chronosctl login {self._url} --user {NAME}"
        log.warning(
            "first administrator created", password_in=str(self._file), log_in_by=login_command
        )

    def _read_or_create_password(self) -> str:
        """Return the password in the password file, generating the file if it is missing."""
        try:
            existing = self._file.read_text(encoding="utf-8").strip()
        except FileNotFoundError:
            existing = ""
        if existing:
            return existing
        password = secrets.token_urlsafe(PASSWORD_BYTES)
        descriptor = os.open(self._file, os.O_WRONLY | os.O_CREAT | os.O_TRUNC, 0o600)
        with os.fdopen(descriptor, "w", encoding="utf-8") as file:
            file.write(password + "\n")
            file.flush()
            flush_file(file.fileno())
        return password
