"""The Merkle tree, checked against RFC 6962's reference vectors and a naive tree."""

from __future__ import annotations

from functools import partial
from hashlib import sha256

import pytest
from hypothesis import given
from hypothesis import strategies as st

from engine.proof.merkle import (
    EMPTY,
    Frontier,
    consistency_proof,
    inclusion_proof,
    leaf_hash,
    root_of,
)
from tests.kit.merkle import is_consistent, is_included
from tests.kit.sizes import fewer_examples

DATA = ["", "00", "10", "2021", "3031", "40414243", "5051525354555657"]
DATA += ["606162636465666768696a6b6c6d6e6f"]
LEAVES = [leaf_hash(bytes.fromhex(data)) for data in DATA]
ROOTS = [
    "6e340b9cffb37a989ca544e6bb780a2c78901d3fb33738768511a30617afa01d",
    "fac54203e7cc696cf0dfcb42c92a1d9dbaf70ad9e621f4bd8d98662f00e3c125",
    "aeb6bcfe274b70a14fb067a5e5578264db0fa9b51af5e0ba159158f329e06e77",
    "d37ee418976dd95753c1c73862b9398fa2a2cf9b4ff0fdfe8b30cd95209614b7",
    "4e3bbb1f7b478dcfe71fb631631519a3bca12c9aefca1612bfce4c13a86264d4",
    "76e67dadbcdf1e10e1b74ddc608abd2f98dfb16fbce75277b5232a127f2087ef",
    "ddb89be403809e325750d3d263cd78929c2942b7942a34b77e122c9594a74c8c",
    "5dc9da79a70659a9ad559cb701ded9a2ab9d823aad2f4960cfe370eff4604328",
]
FIFTH_OF_EIGHT = [
    "bc1a0643b12e4d2d7c77918f44e0f4f79a838b6cf9ec5b5c283e1f4d88599e6b",
    "ca854ea128ed050b41b35ffc1b87b8eb2bde461e9e3b5596ece6b9d5975a0ae0",
    "d37ee418976dd95753c1c73862b9398fa2a2cf9b4ff0fdfe8b30cd95209614b7",
]
THREE_TO_EIGHT = [
    "0298d122906dcfc10892cb53a73992fc5b9f493ea4c9badb27b791b4127a7fe7",
    "07506a85fd9dd2f120eb694f86011e5bb4662e5c415a62917033d4a9624487e7",
    "fac54203e7cc696cf0dfcb42c92a1d9dbaf70ad9e621f4bd8d98662f00e3c125",
    "6b47aaf29ee3c2af9af889bc1fb9254dabd31177f16232dd6aab035ca39bf6e4",
]


def naive(leaves: list[bytes]) -> bytes:
    """Return the root hash, computed literally as the RFC defines it."""
    if not leaves:
        return sha256(b"").digest()
    if len(leaves) == 1:
        return leaves[0]
    half = 1
    while half * 2 < len(leaves):
        half *= 2
    return sha256(b"\x01" + naive(leaves[:half]) + naive(leaves[half:])).digest()


def part(leaves: list[bytes], first: int, last: int) -> bytes:
    return naive(leaves[first:last])


def test_roots_and_proofs_match_the_reference_vectors() -> None:
    assert EMPTY.hex() == sha256(b"").hexdigest()
    assert [root_of(LEAVES[:size]).hex() for size in range(1, 9)] == ROOTS
    subtree = partial(part, LEAVES)
    assert [digest.hex() for digest in inclusion_proof(5, 8, subtree)] == FIFTH_OF_EIGHT
    assert [digest.hex() for digest in consistency_proof(3, 8, subtree)] == THREE_TO_EIGHT


@given(data=st.data(), size=st.integers(1, 70))
def test_valid_proofs_verify_and_altered_ones_do_not(data: st.DataObject, size: int) -> None:
    leaves = [leaf_hash(bytes([number])) for number in range(size)]
    root, subtree = naive(leaves), partial(part, leaves)
    assert root_of(leaves) == root
    number, before = data.draw(st.integers(0, size - 1)), data.draw(st.integers(1, size))
    path = inclusion_proof(number, size, subtree)
    assert is_included(leaves[number], number, size, path, root)
    assert not is_included(leaves[number], number, size, path, EMPTY)
    assert not is_included(EMPTY, number, size, path, root)
    assert not is_included(leaves[number], number, size, [*path, EMPTY], root)
    if size > 1:
        wrong_index = (number + 1) % size
        assert not is_included(leaves[number], wrong_index, size, path, root)
    old = naive(leaves[:before])
    path = consistency_proof(before, size, subtree)
    assert is_consistent(before, size, path, old, root)
    assert not is_consistent(before, size, path, EMPTY, root)
    assert not is_consistent(before, size, [*path, EMPTY], old, root)


@given(st.integers(0, 40), st.integers(0, 3))
@fewer_examples()
def test_adding_full_subtrees_equals_adding_their_leaves(count: int, height: int) -> None:
    length = 2**height
    leaves = [leaf_hash(b"%d" % number) for number in range(count * length)]
    frontier = Frontier()
    for first in range(0, len(leaves), length):
        frontier.add(naive(leaves[first : first + length]), length)
    assert frontier.root == naive(leaves)
    restored = Frontier(frontier.size, frontier.parts)
    restored.add(EMPTY)
    assert restored.root == naive([*leaves, EMPTY])


@pytest.mark.parametrize(("number", "size"), [(-1, 8), (8, 8)])
def test_an_out_of_range_proof_is_rejected(number: int, size: int) -> None:
    assert not is_included(LEAVES[0], number, size, [], LEAVES[0])
    assert not is_consistent(9, 8, [], EMPTY, EMPTY)
