"""Signed tree heads of the audit log: the tree's size and root at a time, as in RFC 6962."""

from __future__ import annotations

from hashlib import sha256

from engine.core.value import Value
from engine.proof.ed25519 import is_signed


class AuditHead(Value, frozen=True, kw_only=True):
    """A signed Merkle root of the first `size` audit records.

    `key` is the public key. All strings are hexadecimal.
    """

    size: int
    root: str
    at_ms: int
    key: str = ""
    signature: str = ""

    @property
    def message(self) -> bytes:
        """The signed bytes of a Merkle tree head: RFC 6962's `TreeHeadSignature`, version 1."""
        head = b"\x00\x01" + self.at_ms.to_bytes(8, "big") + self.size.to_bytes(8, "big")
        return head + bytes.fromhex(self.root)

    @property
    def has_valid_signature(self) -> bool:
        """Whether the Merkle tree head's signature is valid for its key."""
        try:
            key, signature = bytes.fromhex(self.key), bytes.fromhex(self.signature)
            return is_signed(key, self.message, signature)
        except ValueError, OverflowError:
            return False


def fingerprint(key: str) -> str:
    """Return the short fingerprint by which users compare public keys."""
    digest = sha256(bytes.fromhex(key)).hexdigest()[:32]
    return ":".join(digest[offset : offset + 4] for offset in range(0, 32, 4))
