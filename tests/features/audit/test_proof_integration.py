"""Tests for the Merkle tree over the audit log, and for verifying its export."""

from __future__ import annotations

import json
from collections.abc import Iterator
from pathlib import Path

import pytest
from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey
from hypothesis import HealthCheck, given
from hypothesis import strategies as st
from msgspec import structs

from engine.core.clock import SystemClock
from engine.history.audit.export import proof_lines, record_number
from engine.history.audit.leaves import HASHED, RECORD
from engine.history.audit.scan import AuditScan
from engine.history.audit.tree import AuditPosition, AuditTree
from engine.history.store import History
from engine.proof.check import Checker, VerifiedPrefix, check
from engine.proof.head import AuditHead, fingerprint
from engine.proof.merkle import root_of
from engine.proof.record import BLOCK, AuditRecord, leaf_of
from tests.features.audit.audit import fill
from tests.kit.merkle import is_consistent, is_included
from tests.kit.sizes import fewer_examples, sampled

KEY = Ed25519PrivateKey.from_private_bytes(bytes(32))
SIZE = 3 * BLOCK + 40


def signed(tree: AuditTree, size: int) -> AuditHead:
    head = AuditHead(size=size, root=tree.now().root(size).hex(), at_ms=1)
    key = KEY.public_key().public_bytes_raw()
    return structs.replace(head, key=key.hex(), signature=KEY.sign(head.message).hex())


def exported(history: History, tree: AuditTree, *heads: AuditHead, after: int = 0) -> list[bytes]:
    lines = list(proof_lines(history, tree, after, lambda _: True))
    preface = json.loads(lines[0]) | {"heads": [structs.asdict(head) for head in heads]}
    return [json.dumps(preface).encode(), *lines[1:]]


@pytest.fixture
def history(tmp_path: Path) -> Iterator[History]:
    history = History(tmp_path, node="a", clock=SystemClock(), export_every_s=0)
    history.start()
    yield history
    history.stop()


def test_an_unmodified_audit_log_verifies(history: History) -> None:
    fill(history, SIZE)
    tree = AuditTree(history)
    heads = [signed(tree, size) for size in (1, 300, 2 * BLOCK, SIZE - 3)]
    checker = check(exported(history, tree, *heads), Checker())
    assert (checker.errors, checker.frontier.size) == ([], SIZE)
    assert (checker.signed, checker.heads) == (SIZE - 3, 4)
    # The verified prefix is saved in full blocks, so only new records are read.
    assert checker.remembered is not None
    assert checker.remembered.size == 3 * BLOCK
    fill(history, 300, first=SIZE)
    now = signed(tree, SIZE + 300)
    increment = exported(history, tree, now, after=3 * BLOCK)
    again = check(increment, Checker(checker.remembered, [fingerprint(now.key)]))
    assert (again.errors, again.signed) == ([], SIZE + 300)
    other = VerifiedPrefix(size=3 * BLOCK, parts=("00" * 32, "11" * 32))
    assert "signature does not match" in check(increment, Checker(other)).errors[0]
    assert (
        "not one of the given keys"
        in check(increment, Checker(checker.remembered, ["x"])).errors[0]
    )
    # A full export must still contain the prefix that was verified earlier.
    full_export = exported(history, tree, now)
    assert check(full_export, Checker(earlier=checker.remembered)).errors == []
    assert "not those verified before" in check(full_export, Checker(earlier=other)).errors[0]
    longer = VerifiedPrefix(size=99 * BLOCK, parts=other.parts)
    assert "some are missing" in check(full_export, Checker(earlier=longer)).errors[0]


@pytest.mark.parametrize(
    ("change", "told"),
    sampled(
        [
            (
                "UPDATE audit SET action = 'read_job' WHERE raft_index = 300",
                ["record 300-0 was changed"],
            ),
            ("UPDATE audit SET actor = 'eve' WHERE raft_index = 300", ["record 300-0 was changed"]),
            ("UPDATE audit SET who_salt = '' WHERE raft_index = 300", ["record 300-0 was changed"]),
            (
                "DELETE FROM audit WHERE raft_index = 300",
                ["record number 300 was removed, after record 299-0"],
            ),
            (
                "UPDATE audit SET raft_index = 601 - raft_index WHERE raft_index IN (300, 301)",
                ["record 300-0 was changed", "record 301-0 was changed"],
            ),
            (
                "INSERT INTO audit SELECT * REPLACE (1 AS raft_pos) "
                "FROM audit WHERE raft_index = 300",
                ["record 300-1 was added"],
            ),
            (
                f"DELETE FROM audit WHERE raft_index > {SIZE - 2}",
                [f"record number {SIZE - 1} was removed", f"record number {SIZE} was removed"],
            ),
            (
                f"UPDATE audit SET target = NULL WHERE raft_index = {SIZE - 5}",
                [f"record {SIZE - 5}-0 was changed"],
            ),
            (
                "UPDATE audit SET actor = 'eve' WHERE raft_index BETWEEN 101 AND 400",
                [f"record {number}-0 was changed" for number in range(101, 401)],
            ),
            (
                "INSERT INTO audit SELECT * REPLACE (0 - 1 AS raft_index) FROM audit LIMIT 1",
                ["found 1 record without a position in the log"],
            ),
            (
                "UPDATE audit SET recorded_at = recorded_at + INTERVAL 1 DAY, "
                "logged_at = recorded_at WHERE raft_index = 300",
                ["the time of record 300-0 was changed"],
            ),
            (
                "UPDATE audit SET actor = 'x', ip_address = '', "
                "who_salt = '=' || (SELECT who FROM hashed) WHERE raft_index = 300",
                ["record 300-0 was blanked, but no erasure covers it"],
            ),
        ],
        quick=2,
    ),
)
def test_tampering_with_records_is_detected(history: History, change: str, told: list[str]) -> None:
    fill(history, SIZE)
    tree = AuditTree(history)
    head = signed(tree, SIZE)
    with history.cursor() as db:
        db.execute(f"CREATE TEMP TABLE hashed AS SELECT who FROM ({HASHED}) WHERE raft_index = 300")
        db.execute(change)
    errors = check(exported(history, tree, head), Checker()).errors
    assert len(errors) == len(told)
    assert all(map(str.startswith, errors, told, strict=False)), errors
    scan = AuditScan(history)
    assert scan.step(tree.now())
    assert (scan.count, scan.named) == (len(errors), errors[:3]), "the node finds the same"


def test_recomputed_hashes_do_not_match_the_next_signed_head(history: History) -> None:
    fill(history, SIZE)
    heads = [signed(AuditTree(history), size) for size in (200, 400, SIZE)]
    with history.cursor() as db:
        db.execute("UPDATE audit SET action = 'read_job' WHERE raft_index = 300")
        db.execute("DELETE FROM audit_blocks")
    checker = check(exported(history, AuditTree(history), *heads), Checker())
    assert checker.errors == [
        "the signature does not match records 201 to 400: the stored hashes were changed too"
    ]
    assert checker.unverified[0].startswith(f"no signature matches records 201 to {SIZE}")


def test_tampering_with_an_export_file_is_detected(history: History) -> None:
    fill(history, SIZE)
    tree = AuditTree(history)
    lines = exported(history, tree, signed(tree, SIZE))
    assert "the export lacks records" in check([*lines[:2], *lines[3:]], Checker()).errors[0]
    assert "records early, after" in check(lines[:-1], Checker()).errors[0]
    block = json.loads(lines[1])
    block["records"][3:5] = block["records"][4:2:-1]
    errors = check([lines[0], json.dumps(block).encode(), *lines[2:]], Checker()).errors
    assert errors == ["record 5-0 is out of order or repeated"]
    forged = json.loads(lines[0])
    forged["heads"][0]["signature"] = "00" * 64
    errors = check([json.dumps(forged).encode(), *lines[1:]], Checker()).errors
    assert errors == [f"the signature of the tree head for {SIZE} records is invalid"]


def test_inclusion_and_consistency_proofs_verify(history: History) -> None:
    fill(history, SIZE)
    grown = AuditTree(history).now()
    root = grown.root(SIZE)
    assert root == root_of(grown.leaf(number) for number in range(SIZE))
    for number in (0, 255, 256, 700, SIZE - 1):
        assert record_number(history, grown, AuditPosition(number + 1, 0)) == number
        path = grown.inclusion(number, SIZE)
        assert is_included(grown.leaf(number), number, SIZE, path, root)
    for before in (1, 256, 300, SIZE):
        path = grown.consistency(before, SIZE)
        assert is_consistent(before, SIZE, path, grown.root(before), root)
    assert record_number(history, grown, AuditPosition(SIZE + 5, 0)) is None
    assert record_number(history, grown, AuditPosition(3, 1)) is None


TEXT = st.text(st.characters(exclude_categories=["Cs"]), max_size=12)


@fewer_examples(
    deadline=None,
    derandomize=True,
    suppress_health_check=[HealthCheck.function_scoped_fixture],
)
@given(st.tuples(*[TEXT] * 9), st.sampled_from(["", "salt", "=hash"]))
def test_the_database_and_the_verifier_compute_the_same_hash(
    history: History, texts: tuple[str, ...], salt: str
) -> None:
    actor, action, target, outcome, detail, namespace, address, changes, person = texts
    row = (actor, action, target, outcome, json.dumps(detail), namespace, address, 3)
    with history.cursor() as db:
        db.execute("DELETE FROM audit")
        db.execute(
            f"INSERT INTO audit VALUES (1, 2, make_timestamp(3), {'?, ' * 12}make_timestamp(4))",
            [*row, json.dumps(changes), person, salt, salt],
        )
        text, leaf = db.execute(f"SELECT {RECORD}, leaf FROM ({HASHED})").fetchall()[0]
    record = AuditRecord(*json.loads(text))
    assert (record.logged_us, record.recorded_us, record.actor) == (4, 3, actor)
    assert leaf_of(record) == leaf
