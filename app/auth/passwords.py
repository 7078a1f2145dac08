"""Hashes passwords with Argon2id in a small thread pool, off the event loop."""

from __future__ import annotations

import asyncio
import unicodedata
from concurrent.futures import ThreadPoolExecutor
from typing import Final

from app.auth.throttle import LoginThrottled
from engine.core import limits
from engine.core.errors import InvalidDocument, Problem

_DUMMY_HASH: Final = (
    "$argon2id$v=19$m=19456,t=2,p=1$INWnfeqqWhwKwAdExyKlSw"
    "$T32BEq5ZkfzuI8xAV+jSwX3oaUsU/zFGsjZn8diEJY4"
)
"""Dummy hash checked for unknown users, so that their logins take just as long."""
CONCURRENT_HASHES: Final = 2
"""Number of passwords hashed concurrently.

Each hash takes 19 MiB and 30 ms of CPU time, which the node needs for its jobs.
"""
WAITING_MAX: Final = 50
LENGTH_MIN: Final = 12


class Passwords:
    """Hashes and verifies passwords in a bounded thread pool."""

    def __init__(self) -> None:
        self._threads = ThreadPoolExecutor(CONCURRENT_HASHES, thread_name_prefix="passwords")
        self._waiting = 0

    async def hash(self, password: str) -> str:
        """Return the hash to store for a password.

        Raises:
            LoginThrottled: too many logins are in progress.
        """
        return await self._run(password, "")

    async def matches(self, password: str, stored_hash: str) -> bool:
        """Return whether a password matches a stored hash, taking as long if there is none.

        Raises:
            LoginThrottled: too many logins are in progress.
        """
        return bool(await self._run(password, stored_hash or _DUMMY_HASH) and stored_hash)

    async def _run(self, password: str, kept: str) -> str:
        if self._waiting >= WAITING_MAX:
            raise LoginThrottled("too many logins are in progress", 1)
        self._waiting += 1
        try:
            loop = asyncio.get_running_loop()
            return await loop.run_in_executor(self._threads, _hash_or_verify, password, kept)
        finally:
            self._waiting -= 1


def _hash_or_verify(password: str, kept: str) -> str:
    """Hash a password or, if `kept` is given, verify it and return "" on a mismatch."""
    from argon2 import PasswordHasher  # a node without passwords never loads it
    from argon2.exceptions import InvalidHashError, VerificationError

    # OWASP recommends these parameters. Each hash records its own, so they can be changed.
    hasher = PasswordHasher(time_cost=2, memory_cost=19 * 1024, parallelism=1)
    text = _normalize(password)
    if not kept:
        return hasher.hash(text)
    try:
        hasher.verify(kept, text)
    except VerificationError, InvalidHashError:
        return ""
    return kept


def _normalize(password: str) -> bytes:
    """Normalize a password, so that it matches however a keyboard composes characters."""
    return unicodedata.normalize("NFKC", password).encode("utf-8", "surrogatepass")


def validate_new_password(password: object, user: str) -> str:
    """Validate a new password and return it.

    Raises:
        InvalidDocument: the password is too short, too long or easy to guess, such as the user
            name.
    """
    if not isinstance(password, str) or not LENGTH_MIN <= len(password) <= limits.PASSWORD.maximum:
        reason, hint = (
            "is too short or too long",
            f"{LENGTH_MIN} to {limits.PASSWORD.amount}",
        )
    elif len(set(password)) < 4 or password.lower().replace(user.lower(), "") == "":
        reason, hint = "is easily guessed", "use a few unrelated words"
    else:
        return password
    raise InvalidDocument([Problem("password", reason, hint)])
