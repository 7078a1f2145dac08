"""Encrypts and authenticates Raft frames with the cluster's shared secret (AES-GCM).

PySyncObj's own encryption checks a timestamp with one-second resolution, so a frame can be replayed
within that second. Here both sides first send 32 random bytes, each link derives two keys from
those and the secret, and frames are numbered. No frame can be replayed, reordered or reflected.
"""

from __future__ import annotations

import os
import struct
from collections import deque
from collections.abc import Sequence

import pysyncobj.syncobj
from cryptography.exceptions import InvalidTag
from cryptography.hazmat.primitives.ciphers.aead import AESGCM
from cryptography.hazmat.primitives.hashes import SHA256
from cryptography.hazmat.primitives.kdf.hkdf import HKDF

_NONCE_BYTES = 12
_REJECTIONS, _REJECTIONS_S = 10, 30.0


class Sealer:
    """Creates the encryption sessions of one node, replacing PySyncObj's encryptor.

    Args:
        secrets: the cluster's shared secrets, newest first.
    """

    def __init__(self, secrets: Sequence[str]) -> None:
        self.set_secrets(secrets)
        self.rejected_at: deque[float] = deque(maxlen=_REJECTIONS)

    def keeps_rejecting(self, now: float) -> bool:
        """Return whether a node keeps connecting with an unknown secret. A rotation tries once."""
        return sum(now - at < _REJECTIONS_S for at in self.rejected_at) == _REJECTIONS

    def set_secrets(self, secrets: Sequence[str]) -> None:
        self._secrets = [secret.encode() for secret in secrets]

    def is_outdated(self, session: Session | None) -> bool:
        """Return whether a session uses a secret that is no longer accepted."""
        return session is not None and session._secret not in self._secrets

    def session(self, *, dialled: bool, turn: int = 0) -> Session:
        """Create a session for a new link; `turn` counts failed dials and selects the secret."""
        if not dialled:
            return Session(*self._secrets, dialled=False)
        return Session(self._secrets[turn % len(self._secrets)], dialled=True)


class Session:
    """The encryption state of both directions of one link.

    Each side's first frame carries its random bytes. It is encrypted with a random nonce, under a
    key derived from the secret and, for the response, the dialer's bytes. Later frames are numbered
    and use keys that depend on both sides' bytes. Of several secrets, the one that decrypts the
    first frame is used.
    """

    def __init__(self, *secrets: bytes, dialled: bool) -> None:
        self._secrets, self._secret, self._dialled = secrets, secrets[0], dialled
        self._sent = self._received = 0
        self._keys: dict[bytes, AESGCM] = {}

    def _key(self, label: bytes, salt: bytes) -> AESGCM:
        if label not in self._keys:
            kdf = HKDF(algorithm=SHA256(), length=32, salt=salt, info=b"chronos raft " + label)
            self._keys[label] = AESGCM(kdf.derive(self._secret))
        return self._keys[label]

    def _first(self, by_dialler: bool, dialler: bytes) -> AESGCM:
        return self._key(b"hello", b"") if by_dialler else self._key(b"answer", dialler)

    def _later(self, by_dialler: bool, own_random: bytes, peer_random: bytes) -> AESGCM:
        salt = own_random + peer_random if self._dialled else peer_random + own_random
        return self._key(b"dialler" if by_dialler else b"acceptor", salt)

    def seal(self, data: bytes, *, mine: bytes | None, theirs: bytes | None) -> bytes:
        """Encrypt `data` as the next frame; `mine` and `theirs` are the random bytes so far."""
        count, self._sent = self._sent, self._sent + 1
        if count == 0:
            dialler = (mine if self._dialled else theirs) or b""
            nonce = os.urandom(_NONCE_BYTES)
            return nonce + self._first(self._dialled, dialler).encrypt(nonce, data, None)
        key = self._later(self._dialled, mine or b"", theirs or b"")
        return key.encrypt(struct.pack("<QI", count, 0), data, None)

    def open(self, frame: bytes, *, mine: bytes | None, theirs: bytes | None) -> bytes:
        """Decrypt the next frame of the link and return its data.

        Raises:
            ValueError: the frame was not encrypted with the secret, or is out of sequence.
        """
        count, self._received = self._received, self._received + 1
        try:
            if count == 0:
                return self._open_first(frame, (mine if self._dialled else theirs) or b"")
            key = self._later(not self._dialled, mine or b"", theirs or b"")
            return key.decrypt(struct.pack("<QI", count, 0), frame, None)
        except (InvalidTag, ValueError) as error:
            raise ValueError("a message frame from a Raft peer failed authentication") from error

    def _open_first(self, frame: bytes, dialler: bytes) -> bytes:
        nonce, sealed = frame[:_NONCE_BYTES], frame[_NONCE_BYTES:]
        for secret in self._secrets[:-1]:
            self._secret = secret
            try:
                return self._first(not self._dialled, dialler).decrypt(nonce, sealed, None)
            except InvalidTag:
                self._keys.clear()
        self._secret = self._secrets[-1]
        return self._first(not self._dialled, dialler).decrypt(nonce, sealed, None)


# The library creates its encryptor in its constructor.
pysyncobj.syncobj.getEncryptor = Sealer
