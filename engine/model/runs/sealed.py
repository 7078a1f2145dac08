"""The stored form of a run's sensitive values: the ciphertext, and a redacted copy to show.

The state machine and the history pass it on like any other JSON value. It is bound to a job, so it
cannot be decrypted by copying it from the history into a run of another job.
"""

from __future__ import annotations

from typing import Any, Final, NamedTuple, Protocol

import msgspec

from engine.core.errors import ChronosError
from engine.core.ids import JobId
from engine.model.expressions.errors import ExpressionError

SEALED: Final = "$chronos.sealed"


class Cipher(Protocol):
    """The cluster's keyring, as far as runs need it."""

    def seal(self, text: str, label: str) -> str:
        """Encrypt a text, which can then only be decrypted with the same label."""

    def open(self, sealed: str, label: str) -> str:
        """Decrypt a text, or raise `ChronosError`."""

    async def ready(self) -> None:
        """Make sure that a majority of the nodes have a key."""

    async def ensure_key(self) -> None:
        """Make sure that this node has a key."""


class Undecryptable(ChronosError, ExpressionError):
    """A run's value cannot be decrypted on this node."""


class Masked(NamedTuple):
    """A value, and the copy that users see, which has `***` in place of its sensitive parts."""

    value: Any
    shown: Any

    @property
    def is_sensitive(self) -> bool:
        """Whether any part of the value is redacted."""
        return self.value is not self.shown and self.value != self.shown


def is_sealed(stored: Any) -> bool:
    """Return whether a stored value is encrypted."""
    return type(stored) is dict and SEALED in stored


def shown_value(stored: Any) -> Any:
    """Return what users see of a stored value."""
    return stored.get("shown") if is_sealed(stored) else stored


def shown_inputs(inputs: dict[str, Any]) -> dict[str, Any]:
    """Return what users see of a run's stored inputs."""
    return {name: shown_value(stored) for name, stored in inputs.items()}


class Sealer(NamedTuple):
    """Encrypts and decrypts the values of one job's runs.

    `is_enabled` is false without a cipher. Values are then stored as given.
    """

    cipher: Cipher | None
    job_id: JobId
    is_enabled: bool

    def seal(self, masked: Masked) -> Any:
        """Return a value's stored form. One that only looks encrypted is encrypted too."""
        if self.is_enabled and (masked.is_sensitive or is_sealed(masked.value)):
            return {SEALED: self.encrypt(masked.value), "shown": masked.shown}
        return masked.value

    def open(self, stored: Any) -> Masked:
        """Return the value that `seal` stored."""
        value = self.decrypt(str(stored[SEALED])) if is_sealed(stored) else stored
        return Masked(value, shown_value(stored))

    def encrypt(self, value: Any) -> str:
        """Encrypt a value as JSON."""
        assert self.cipher is not None
        return self.cipher.seal(msgspec.json.encode(value).decode(), self._label)

    def decrypt(self, text: str, kind: Any = Any) -> Any:
        """Decrypt a value of a type.

        Raises:
            Undecryptable: this node lacks the key, or the value belongs to another job.
        """
        if self.cipher is None:
            raise Undecryptable(f"there is no key for {self._label}")
        try:
            return msgspec.json.decode(self.cipher.open(text, self._label), type=kind)
        except (ChronosError, ValueError) as error:
            raise Undecryptable(str(error)) from None

    @property
    def _label(self) -> str:
        return f"a value of {self.job_id}"
