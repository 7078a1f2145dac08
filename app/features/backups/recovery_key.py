"""The recovery key, which opens the copy of `secrets.key` in a backup.

It is a private key that only its holder has. The cluster stores the public half, so it can encrypt
the file again after a key rotation, but neither it nor a thief of the old file can open that copy.
"""

from __future__ import annotations

import binascii
import hashlib
import textwrap
from base64 import b32decode, b32encode
from pathlib import Path
from typing import Final, NamedTuple, Self

from cryptography.exceptions import InvalidTag
from cryptography.hazmat.primitives import hpke
from cryptography.hazmat.primitives.asymmetric.x25519 import X25519PrivateKey, X25519PublicKey

from app.node.datadir import KEYS
from engine.core.errors import ChronosError
from engine.model.resource import Resource

PUBLIC_KEY: Final = "recovery_key"
"""The entry of a backup's `Resource.own` with the public half, in hexadecimal."""
_SUITE: Final = hpke.Suite(hpke.KEM.X25519, hpke.KDF.HKDF_SHA256, hpke.AEAD.AES_256_GCM)
_PURPOSE: Final = b"chronos secrets.key"


class RecoveryKey:
    """A recovery key.

    >>> key = RecoveryKey.generate()
    >>> RecoveryKey.parse(key.text.lower()).public == key.public
    True
    """

    def __init__(self, private: X25519PrivateKey):
        self._private = private

    @classmethod
    def generate(cls) -> Self:
        return cls(X25519PrivateKey.generate())

    @classmethod
    def parse(cls, text: str) -> Self:
        """Read a key as `text` shows it, or raise `ChronosError`."""
        characters = "".join(text.replace("-", " ").split())
        try:
            raw = b32decode(characters + "====", casefold=True, map01="I")
            return cls(X25519PrivateKey.from_private_bytes(raw))
        except binascii.Error, ValueError:
            raise ChronosError(
                "this is not a recovery key, which has 13 groups of 4 letters and digits"
            ) from None

    @property
    def text(self) -> str:
        characters = b32encode(self._private.private_bytes_raw()).decode().rstrip("=")
        return "-".join(textwrap.wrap(characters, 4))

    @property
    def public(self) -> str:
        return self._private.public_key().public_bytes_raw().hex()

    def open(self, sealed: bytes) -> bytes | None:
        """Return the content of `secrets.key`, or None if it was sealed for another key."""
        try:
            return _SUITE.decrypt(sealed, self._private, info=_PURPOSE)
        except InvalidTag:
            return None


class SealedKeyFile(NamedTuple):
    """An encrypted `secrets.key`. `version` changes with that file and with the recovery key."""

    version: str
    data: bytes


def public_key_of(backup: Resource) -> str:
    """Return the public half of a backup's recovery key, or "" if it has none."""
    return str(backup.own.get(PUBLIC_KEY, ""))


def seal_key_file(data_dir: Path, public_key: str) -> SealedKeyFile | None:
    """Encrypt a node's `secrets.key` for a recovery key. Return None if either is lacking."""
    if not (public_key and (data_dir / KEYS).exists()):
        return None
    content, public = (data_dir / KEYS).read_bytes(), bytes.fromhex(public_key)
    data = _SUITE.encrypt(content, X25519PublicKey.from_public_bytes(public), info=_PURPOSE)
    return SealedKeyFile(hashlib.sha256(public + content).hexdigest()[:16], data)
