"""Uploading code, the jobs that refer to it, and what the store keeps."""

import hashlib

import pytest

from engine.core import limits
from engine.core.clock import SystemClock
from engine.files.store import Area, ContentStore
from engine.logs.space import Disk
from tests.kit.features.files import ARCHIVE, DIGEST, upload

JOB = {"name": "a", "schedule": "@daily", "command": "sh main.sh", "code": {"digest": DIGEST}}


async def refusal(client, **fields):
    response = await client.post("/api/v1/jobs", json=JOB | fields)
    assert response.status_code == 400
    return response.text


async def test_code_that_arrives_in_pieces_becomes_part_of_a_version(client):
    size = len(ARCHIVE)
    skipped = await upload(client, ARCHIVE[600:], size=size, offset=600)
    assert skipped.json()["data"] == {"received_bytes": 0}
    await upload(client, ARCHIVE[:700], size=size)
    await upload(client, ARCHIVE[600:], size=size, offset=600)
    assert (await client.post("/api/v1/jobs", json=JOB)).status_code == 201
    code = (await client.get("/api/v1/jobs/default/a/code")).json()["data"]
    assert code["files"] == [{"name": "main.sh", "size_bytes": 7}]
    assert (await client.get("/api/v1/jobs/default/a/code/download")).content == ARCHIVE

    later = {"code": {"digest": DIGEST, "commit": "a" * 40}}
    assert (await client.put("/api/v1/jobs/default/a", json=JOB | later)).json()["data"][
        "version"
    ] == 1


async def test_knowing_a_hash_gives_no_access_to_another_namespaces_code(client):
    await upload(client, namespace="shop")
    assert "is not stored in the namespace default" in await refusal(client)
    assert "does not have the hash" in (await upload(client, b"other")).text
    assert "is not stored in the namespace default" in await refusal(client)


@pytest.mark.parametrize(
    ("fields", "reason"),
    [
        ({"code": "."}, "chronosctl apply"),
        ({"code": {"digest": "../../secrets.key"}}, "is not a SHA-256 hash"),
        ({"command": None, "url": "http://127.0.0.1:9/"}, "only a command"),
        ({"region_config": {"regions": ["eu"]}}, "cannot be shared with other regions"),
        ({"code": {"digest": hashlib.sha256(b"text").hexdigest()}}, "not a valid archive"),
    ],
)
async def test_code_that_could_not_run_is_refused(client, fields, reason):
    await upload(client, b"text", digest=hashlib.sha256(b"text").hexdigest())
    assert reason in await refusal(client, **fields)


async def test_a_piece_that_is_too_large_is_refused(client):
    piece = bytes(limits.CONTENT_PIECE.maximum)
    assert (await upload(client, piece, size=10**8)).is_success
    assert limits.CONTENT_PIECE.amount in (await upload(client, piece + b"1", size=10**8)).text


def test_old_content_makes_room_before_a_new_file_is_refused(tmp_path, monkeypatch):
    store, freed = ContentStore(tmp_path, SystemClock()), []
    monkeypatch.setattr(Disk, "has_space", lambda *_: bool(freed))
    with pytest.raises(OSError, match="almost full"):
        store.add(Area.FILES, "default", [b"data"])
    store.make_room = lambda: freed.append(True)
    assert store.has(store.add(Area.FILES, "default", [b"data"]))
