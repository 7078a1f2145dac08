"""Tests for the keyring: encryption, the key file and sharing keys between nodes."""

from __future__ import annotations

import stat
from pathlib import Path

import pytest

from app.node.keyring import Keyring, KeyringError
from engine.core.errors import CorruptData, NotReady


async def open_keyring(path: Path, **how: object) -> Keyring:
    ring = Keyring(path, **how)
    await ring.ready()
    return ring


async def test_decryption_needs_the_key_and_the_same_purpose(tmp_path: Path) -> None:
    path = tmp_path / "secrets.key"
    sealed = (await open_keyring(path)).seal("s3cret", "secret/default/a.value")
    assert "s3cret" not in sealed
    assert stat.S_IMODE(path.stat().st_mode) == 0o600
    reopened = Keyring(path)
    assert reopened.open(sealed, "secret/default/a.value") == "s3cret"
    with pytest.raises(KeyringError, match="was encrypted for another purpose"):
        reopened.open(sealed, "secret/default/b.value")
    stranger = await open_keyring(tmp_path / "other.key")
    assert stranger.is_missing_key([sealed])
    with pytest.raises(KeyringError, match="not on this node"):
        stranger.open(sealed, "secret/default/a.value")


async def test_keys_are_exchanged_between_nodes_that_share_a_secret(tmp_path: Path) -> None:
    sender = await open_keyring(tmp_path / "1.key", secrets=("new", "old"))
    sealed = sender.seal("s3cret", "a")
    receiver = Keyring(tmp_path / "2.key", secrets=("newer", "new"))
    assert receiver.export_keys() == b""
    receiver.import_keys(sender.export_keys())
    assert receiver.open(sealed, "a") == "s3cret"
    with pytest.raises(KeyringError, match="does not share the secret"):
        Keyring(tmp_path / "3.key", secrets=("else",)).import_keys(sender.export_keys())


async def test_key_is_not_used_until_a_majority_has_it(tmp_path: Path) -> None:
    alone = Keyring(tmp_path / "secrets.key", others=lambda: 2)
    with pytest.raises(NotReady, match="a majority"):
        await alone.ready()


def test_corrupt_key_file_is_named_in_the_error(tmp_path: Path) -> None:
    path = tmp_path / "secrets.key"
    path.write_text("[1]")
    with pytest.raises(CorruptData, match=r"secrets\.key"):
        Keyring(path)


async def test_key_restored_late_is_merged_with_the_one_created_meanwhile(tmp_path):
    original = await open_keyring(tmp_path / "backup.key")
    before = original.seal("old", "a")
    path = tmp_path / "secrets.key"
    ring = await open_keyring(path)
    meanwhile = ring.seal("new", "a")
    await ring.find_missing([meanwhile], presented=[before])
    assert not list(ring.alarms("n1"))
    await ring.find_missing([before, meanwhile])
    assert "affected: 1" in next(ring.alarms("n1")).message

    path.write_bytes((tmp_path / "backup.key").read_bytes())
    await ring.find_missing([before, meanwhile])
    assert not list(ring.alarms("n1"))
    restarted = Keyring(path)
    assert [restarted.open(text, "a") for text in (before, meanwhile)] == ["old", "new"]
    assert restarted.sign(b"head") == original.sign(b"head")
