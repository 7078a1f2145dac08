"""Reading, searching and deleting logs on one node."""

import asyncio
import os
from types import SimpleNamespace

import pytest

from app.features.backups.messages import StorageLocation
from app.features.backups.storage import Storage
from app.features.cold_storage.depot import Depot
from app.features.cold_storage.logs import ColdLogs
from app.features.logs import attempt_log
from app.features.logs.alarms import LogAlarms
from app.features.logs.maintenance import LogMaintenance
from app.features.logs.space import LogSpace
from engine.history.retention.policy import Retention
from engine.logs.frames import Stream, encode_text
from engine.logs.store import LogId
from tests.kit.features.logs import Node

LONG_AGO = -(1 << 60)


@pytest.fixture
def node(api_node, client):
    return Node(api_node, client)


async def test_lines_are_selected_by_attempt_position_and_pattern(node):
    run = await node.start()
    node.end(run, "first try\n", fails=True, is_final=False)
    node.api_node.begin(run)
    node.end(run, "one\n10%\r99%\n\x1b[31mERROR\x1b[0m: Köln\r\nfour")
    assert await node.lines(run, attempt=1) == [(1, "first try")]
    assert await node.lines(run, start=2, limit=1) == [(2, "99%")]
    assert await node.lines(run, start=-1) == [(4, "four")]
    assert [number for number, _ in await node.lines(run, pattern="(?i)^error: KÖLN$")] == [3]
    for params, status in (({"attempt": 3}, 404), ({"pattern": "("}, 400), ({"start": 0}, 400)):
        response = await node.client.get(f"/api/v1/executions/{run}/logs", params=params)
        assert response.status_code == status
    download = await node.client.get(f"/api/v1/executions/{run}/logs/download?attempt=1")
    assert download.text == "first try\n"


async def test_new_lines_ignore_what_varies(node):
    await node.run("2026-01-05 02:00:01 read /in/a-1.csv, 12 rows\nstatus 200\n")
    text = "2026-01-06 02:00:09 read /in/b-2.csv, 7 rows\nrow 1 is odd\nrow 5 is odd\nstatus 500\n"
    run = await node.run(text, fails=True)
    new = await node.read(f"executions/{run}/logs/new-lines")
    assert [(line["number"], line["count"]) for line in new["lines"]] == [(2, 2), (4, 1)]


async def test_a_search_covers_the_runs_of_a_job_and_names_missing_logs(node, monkeypatch):
    runs = [await node.run(f"start\nwrote {rows} rows\n") for rows in (0, 5, 0)]
    node.logs.delete(LogId(runs[1], 1))
    monkeypatch.setattr(attempt_log, "COPYING_US", LONG_AGO)
    found = await node.read("jobs/default/load/logs", pattern="wrote 0")
    assert {match["execution_id"] for match in found["matches"]} == {runs[0], runs[2]}
    assert [runs[1] in notice for notice in found["notices"]] == [True]


async def test_a_log_that_is_cut_short_or_gone_says_so(node, monkeypatch):
    cut, gone = await node.run("one\ntwo\n", end=b""), await node.run("one\ntwo\n")
    node.logs.delete(LogId(gone, 1))
    assert (await node.read(f"executions/{cut}/logs/bytes"))["state"] == "copying"
    monkeypatch.setattr(attempt_log, "COPYING_US", LONG_AGO)
    for run, state in ((cut, "incomplete"), (gone, "excerpt")):
        page = await node.read(f"executions/{run}/logs")
        assert (page["state"], page["lines"][0]["text"], bool(page["notice"])) == (
            state,
            "one",
            True,
        )


def forget(node, run):
    tables = {"executions": "id", "attempt_reports": "execution_id"}
    statements = [(f"DELETE FROM {t} WHERE {c} = $id", {"id": run}) for t, c in tables.items()]
    node.api_node.history.remove(statements, [])


@pytest.mark.parametrize("keeps_log", [False, True])
async def test_a_job_without_output_says_why_it_has_no_log(node, keeps_log):
    run = await node.start()
    changes = {"dispatch": {"command": {"output": 0}}, "keep_log": keeps_log}
    assert (await node.client.patch("/api/v1/jobs/default/load", json=changes)).is_success
    node.api_node.finish(run)
    notice = (await node.read(f"executions/{run}/logs"))["notice"]
    assert ("set keep_log" in notice) is not keeps_log


@pytest.mark.parametrize("is_archived", [False, True])
async def test_a_log_is_deleted_with_its_run(node, is_archived):
    expired, kept, running = await node.run("a\n"), await node.run("b\n"), await node.start()
    node.logs.append(LogId(running, 1), encode_text(b"c\n", 1, Stream.STDOUT))
    node.logs.archive_loose(None if is_archived else 0)
    forget(node, expired)
    await LogMaintenance(node.api_node.context).maintain()
    assert node.stored() == {kept, running}


@pytest.mark.parametrize("is_held", [False, True])
async def test_the_disk_limit_deletes_the_oldest_logs_unless_they_are_held(node, is_held):
    runs = [await node.run(os.urandom(100_000).hex()) for _ in range(3)]
    running = await node.start()
    node.logs.append(LogId(running, 1), encode_text(b"c\n", 1, Stream.STDOUT))
    os.utime(node.logs.path(LogId(running, 1)), (1, 1))
    if is_held:
        hold = {"name": "case", "jobs": ["default/load"], "reason": "a case"}
        assert (await node.client.post("/api/v1/holds", json=hold)).is_success
    node.logs.disk_bytes_max = 200_000
    await asyncio.to_thread(LogSpace(node.api_node.context).make_room)
    assert node.stored() == {running, *(runs if is_held else runs[-1:])}
    raised = [alarm.code for alarm in node.api_node.context.get(LogAlarms).alarms()]
    assert raised == ["logs_held"] * is_held


async def test_a_new_status_is_found_in_a_large_log(node):
    calls = [f"call {number}: status 200 in 1200 ms\n" for number in range(15_000)]
    await node.run("".join(calls) + "exit code 0 on db-a\n")
    calls[7_000] = "call 7000: status 403 in 1200 ms\n"
    run = await node.run("".join(calls) + "exit code 0 on db-b\n", fails=True)
    found = (await node.client.get(f"/api/v1/executions/{run}/logs/new-lines")).json()["data"]
    assert ([line["number"] for line in found["lines"]], found["is_partial"]) == (
        [7_001, 15_001],
        False,
    )


async def test_an_erased_name_leaves_the_logs(node, monkeypatch):
    run = await node.run("mail to ann\n")
    node.logs.archive_loose()
    monkeypatch.setattr(type(node.api_node.store.view), "erased_names", lambda _: {"per_1": "ann"})
    await LogMaintenance(node.api_node.context).maintain()
    assert await node.lines(run) == [(1, "mail to per_1")]


@pytest.mark.parametrize("is_of_earlier_release", [False, True])
async def test_cold_storage_takes_old_logs_and_applies_erasure_and_retention(
    node, tmp_path, monkeypatch, is_of_earlier_release
):
    kept, expired = await node.run("mail to ann\n"), await node.run("b\n")
    node.logs.archive_loose()
    context, folder = node.api_node.context, tmp_path / "cold"
    storage = Storage(StorageLocation(path=str(folder)), tmp_path)
    context.get(ColdLogs).maintain(storage, 0)
    assert node.stored() == {kept, expired}
    context.get(ColdLogs).maintain(storage, 1 << 60)
    assert node.stored() == set()
    for path in [*folder.glob("logs/??/*")] if is_of_earlier_release else ():
        path.rename(folder / "logs" / path.name)
    forget(node, expired)
    node.api_node.history.node_retention = Retention(days=30)
    view = type(context.view)
    monkeypatch.setattr(view, "erased_names", lambda _: {"per_1": "ann"})
    context.get(ColdLogs).maintain(storage, 1 << 60)
    assert [path.name for path in folder.rglob("*.zst")] == [f"{kept}.1.log.zst"]
    monkeypatch.setattr(storage, "walk", None)  # nothing is listed until more runs are deleted
    context.get(ColdLogs).maintain(storage, 1 << 60)
    depot = {"name": "cold", "path": str(folder)}
    monkeypatch.setattr(view, "resources", lambda *_: [type("Depot", (), depot)])
    node.api_node.history.cold_storage.fetch = lambda _, name, path: Depot.fetch(
        SimpleNamespace(storage=storage, _name="cold"), name, path
    )
    monkeypatch.setattr(attempt_log, "COPYING_US", LONG_AGO)
    assert await node.lines(kept) == [(1, "mail to per_1")]


async def test_a_worker_cannot_write_the_log_of_another_machine(node):
    run = await node.start()
    piece = {"log": [run, 1], "offset": 0, "data": "AAAA"}
    response = await node.client.post("/api/v1/workers/w1/logs", json={"pieces": [piece]})
    assert (response.json()["data"]["sizes"], node.stored()) == ([-1], set())
