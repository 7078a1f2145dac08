"""The append-only Merkle tree of RFC 6962, with inclusion and consistency proofs.

A `Subtree` function returns the hash of the leaves [first, last), for the ranges into which the RFC
splits the tree.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable
from hashlib import sha256
from typing import Final

type Subtree = Callable[[int, int], bytes]
EMPTY: Final = sha256(b"").digest()
"""The root hash of a Merkle tree without leaves."""


def leaf_hash(data: bytes) -> bytes:
    """Return the Merkle tree hash of a leaf's data."""
    return sha256(b"\x00" + data).digest()


def node_hash(left: bytes, right: bytes) -> bytes:
    """Return the hash of an inner Merkle tree node from the hashes of its children."""
    return sha256(b"\x01" + left + right).digest()


def split(size: int) -> int:
    """Return the size of a tree's left subtree: the largest power of two below `size`.

    `size` must be at least 2.

    >>> [split(size) for size in (2, 3, 4, 5, 8, 9)]
    [1, 2, 2, 4, 4, 8]
    """
    return int(1 << ((size - 1).bit_length() - 1))


class Frontier:
    """A Merkle tree reduced to the roots of its complete subtrees, enough to append to it."""

    def __init__(self, size: int = 0, parts: Iterable[bytes] = ()):
        self.size = size
        self.parts = list(parts)

    def add(self, part: bytes, leaves: int = 1) -> None:
        """Append a complete subtree; `leaves` must be a power of two that divides the size."""
        assert self.size % leaves == 0, "a subtree must start at a multiple of its size"
        parts = self.parts
        self.size += leaves
        above = self.size // leaves
        while above % 2 == 0:
            part = node_hash(parts.pop(), part)
            above //= 2
        parts.append(part)

    @property
    def root(self) -> bytes:
        """The root hash of the Merkle tree so far."""
        if not self.parts:
            return EMPTY
        *earlier, digest = self.parts
        for part in reversed(earlier):
            digest = node_hash(part, digest)
        return digest


def root_of(leaves: Iterable[bytes]) -> bytes:
    """Return the Merkle root of a complete list of leaf hashes; `Frontier` is incremental."""
    level = list(leaves)
    while len(level) > 1:
        alone = level[len(level) // 2 * 2 :]  # an unpaired last node moves up unchanged
        level = [*map(node_hash, level[::2], level[1::2], strict=False), *alone]
    return level[0] if level else EMPTY


def inclusion_proof(number: int, size: int, subtree: Subtree) -> list[bytes]:
    """Return the proof that leaf `number` (from 0) is in the tree of the first `size` leaves."""
    path, first, last = [], 0, size
    while last - first > 1:
        middle = first + split(last - first)
        if number < middle:
            path.append(subtree(middle, last))
            last = middle
        else:
            path.append(subtree(first, middle))
            first = middle
    return path[::-1]


def consistency_proof(before: int, size: int, subtree: Subtree) -> list[bytes]:
    """Return the proof that the tree of `size` leaves extends that of the first `before`."""
    if before in (0, size):
        return []
    path, first, last = [], 0, size
    while before < last:
        middle = first + split(last - first)
        if before <= middle:
            path.append(subtree(middle, last))
            last = middle
        else:
            path.append(subtree(first, middle))
            first = middle
    if first:
        path.append(subtree(first, last))
    return path[::-1]
