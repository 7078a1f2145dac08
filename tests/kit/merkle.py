"""Verifies the inclusion and consistency proofs that a node serves, as an auditor would."""

from collections.abc import Sequence

from engine.proof.merkle import EMPTY, node_hash, split


def is_consistent(
    before: int, size: int, path: Sequence[bytes], old_root: bytes, root: bytes
) -> bool:
    """Verify a Merkle consistency proof against the old and new root hashes."""
    if not 0 <= before <= size:
        return False
    if before == size:
        return not path and old_root == root
    if before == 0:
        return not path and old_root == EMPTY
    turns, first, last = [], 0, size
    while before < last:
        middle = first + split(last - first)
        turns.append(before > middle)
        first, last = (middle, last) if before > middle else (first, middle)
    remaining = list(path)
    if len(remaining) != len(turns) + bool(first):
        return False
    old = new = remaining.pop(0) if first else old_root
    for part, is_right in zip(remaining, reversed(turns), strict=True):
        if is_right:
            old, new = node_hash(part, old), node_hash(part, new)
        else:
            new = node_hash(new, part)
    return (old, new) == (old_root, root)


def is_included(leaf: bytes, number: int, size: int, path: Sequence[bytes], root: bytes) -> bool:
    """Verify a Merkle inclusion proof against a root hash."""
    if not 0 <= number < size:
        return False
    turns, first, last = [], 0, size
    while last - first > 1:
        middle = first + split(last - first)
        turns.append(number >= middle)
        first, last = (middle, last) if number >= middle else (first, middle)
    if len(turns) != len(path):
        return False
    digest = leaf
    for part, is_right in zip(path, reversed(turns), strict=True):
        digest = node_hash(part, digest) if is_right else node_hash(digest, part)
    return digest == root
