"""Callback tokens with which targets report results.

Each token is valid for one attempt, and tokens are never written to a log.
"""

from __future__ import annotations

from typing import Final, NamedTuple

from app.node.keyring import Keyring, KeyringError
from engine.core.ids import ExecutionId
from engine.dispatch.http.async_targets import Callback

_TOKEN: Final = "attempt"  # the encryption label, not a password
_STATUS: Final = "status"


class AttemptRef(NamedTuple):
    """The run and attempt number that a callback token identifies."""

    execution_id: ExecutionId
    number: int


class SealedCallbacks:
    """Implements `Callbacks` with tokens encrypted by the cluster's keyring.

    Args:
        keyring: the cluster's keyring, so that any node can read another node's tokens.
        url: the base URL at which targets reach the REST API.
    """

    def __init__(self, keyring: Keyring, url: str):
        self._keyring = keyring
        self._url = url.rstrip("/")

    def for_attempt(self, execution_id: ExecutionId, attempt: int) -> Callback:
        """Return the callback URL and token for an attempt."""
        token = self._keyring.seal(f"{execution_id} {attempt}", _TOKEN, for_urls=True)
        return Callback(f"{self._url}/api/v1/executions/{execution_id}", token)

    def seal(self, url: str) -> str:
        """Encrypt a target's status URL."""
        return self._keyring.seal(url, _STATUS)

    def open(self, sealed: str) -> str:
        """Decrypt a status URL that `seal` encrypted."""
        return self._keyring.open(sealed, _STATUS)


def attempt_of(token: str, keyring: Keyring) -> AttemptRef | None:
    """Return the attempt that a callback token identifies, or None if it is invalid."""
    try:
        execution_id, _, number = keyring.open_token(token, _TOKEN).partition(" ")
        return AttemptRef(execution_id, int(number))
    except KeyringError, ValueError:
        return None
