"""The keys of secrets: sealed text, the file, and how nodes hand keys on."""

from __future__ import annotations

import stat
from pathlib import Path

import pytest

from app.node.keyring import Keyring, KeyringError
from engine.core.errors import CorruptData, NotReady


async def made(path: Path, **how: object) -> Keyring:
    ring = Keyring(path, **how)
    await ring.ready()
    return ring


async def test_a_secret_is_read_by_who_has_the_key_and_as_what_it_is(tmp_path: Path) -> None:
    path = tmp_path / "secrets.key"
    sealed = (await made(path)).seal("s3cret", "secret/default/a.value")
    assert "s3cret" not in sealed
    assert stat.S_IMODE(path.stat().st_mode) == 0o600
    again = Keyring(path)
    assert again.open(sealed, "secret/default/a.value") == "s3cret"
    with pytest.raises(KeyringError, match="was encrypted for another purpose"):
        again.open(sealed, "secret/default/b.value")
    stranger = await made(tmp_path / "other.key")
    assert stranger.lacks([sealed])
    with pytest.raises(KeyringError, match="not on this node"):
        stranger.open(sealed, "secret/default/a.value")


async def test_keys_travel_between_nodes_that_share_a_secret(tmp_path: Path) -> None:
    one = await made(tmp_path / "1.key", secrets=("new", "old"))
    sealed = one.seal("s3cret", "a")
    other = Keyring(tmp_path / "2.key", secrets=("newer", "new"))
    assert other.export_keys() == b""
    other.learn(one.export_keys())
    assert other.open(sealed, "a") == "s3cret"
    with pytest.raises(KeyringError, match="does not share the secret"):
        Keyring(tmp_path / "3.key", secrets=("else",)).learn(one.export_keys())


async def test_no_secret_is_sealed_by_a_key_that_a_minority_has(tmp_path: Path) -> None:
    alone = Keyring(tmp_path / "secrets.key", others=2)
    with pytest.raises(NotReady, match="a majority"):
        await alone.ready()


def test_a_file_that_is_no_keyring_is_named(tmp_path: Path) -> None:
    path = tmp_path / "secrets.key"
    path.write_text("[1]")
    with pytest.raises(CorruptData, match=r"secrets\.key"):
        Keyring(path)


async def test_a_key_that_is_restored_late_joins_the_one_made_meanwhile(tmp_path):
    original = await made(tmp_path / "backup.key")
    before = original.seal("old", "a")
    path = tmp_path / "secrets.key"
    ring = await made(path)
    meanwhile = ring.seal("new", "a")
    await ring.find_missing([meanwhile], presented=[before])
    assert not list(ring.alarms("n1"))
    await ring.find_missing([before, meanwhile])
    assert "affected: 1" in next(ring.alarms("n1"))

    path.write_bytes((tmp_path / "backup.key").read_bytes())
    await ring.find_missing([before, meanwhile])
    assert not list(ring.alarms("n1"))
    restarted = Keyring(path)
    assert [restarted.open(text, "a") for text in (before, meanwhile)] == ["old", "new"]
    assert restarted.sign(b"head") == original.sign(b"head")
