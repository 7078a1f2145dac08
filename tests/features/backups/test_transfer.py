"""Tests for the test restore of a backup."""

import pytest

from app.features.backups.messages import DAMAGED, StorageLocation, VerifyTask
from app.features.backups.pieces import LOG, ROWS, STATE, Piece, chain_name, pack_entries
from app.features.backups.transfer import verify
from engine.core.errors import InvalidDocument
from engine.raft.pysync import snapshots
from tests.kit.api_node import scratch_api_node

JOB = {"schedule": "@yearly", "webhook": {"url": "http://127.0.0.1:9/"}}


def write_snapshot(api_node, chain):
    index = api_node.store.index
    piece = Piece(STATE, 0, index, api_node.store.view.now_us)
    last_entries = (b"", index - 1, 1), (b"", index, 1)
    snapshots.write(chain / piece.name, *last_entries, api_node.replica.snapshot())
    return piece


@pytest.mark.main_path
async def test_a_snapshot_must_equal_the_state_that_replaying_the_log_gives(tmp_path):
    chain = tmp_path / "backup" / chain_name(0)
    chain.mkdir(parents=True)
    async with scratch_api_node(tmp_path / "node") as (api_node, client):
        states = []
        for name in ("first", "second"):
            assert (await client.post("/api/v1/jobs", json=JOB | {"name": name})).is_success
            states.append(write_snapshot(api_node, chain))
        lines = api_node.replica.tail.after(states[0].upto)
        assert api_node.history.wait_for(states[1].upto, 60)
        rows = chain / states[1]._replace(kind=ROWS).name
        rows.write_bytes(api_node.history.export_range(0, states[1].upto))
    log = chain / Piece(LOG, states[0].upto, states[1].upto, states[1].at_us).name
    task = VerifyTask(place=StorageLocation(path=str(chain.parent)), chain=chain.name)

    log.write_bytes(pack_entries(lines))
    assert [file.name for file in verify(tmp_path, task)] == [states[1].name]

    altered = [line._replace(raw=line.raw.replace(b"second", b"other")) for line in lines]
    log.write_bytes(pack_entries(altered))
    with pytest.raises(InvalidDocument, match="differs from the state produced") as error:
        list(verify(tmp_path, task))
    assert error.value.problems[0].field == DAMAGED
