"""Tests that new files in watched directories start jobs once, when complete."""

from __future__ import annotations

import json
import os
import shutil
import time
from itertools import count
from pathlib import Path
from typing import Any

import httpx
import pytest

from app.config.load import load_config
from app.features.triggers import file_tracker
from app.features.triggers.file_tracker import FileTracker, ScannedFile
from app.features.triggers.new_files import FileWatcher
from app.features.triggers.writes import EventWrites
from app.node.watched_folders import WatchedFolders
from engine.core.clock import SystemClock
from engine.core.containment import RECOVERY_S, ItemFailures, item_failures
from engine.core.system.processes import HAS_PROC
from tests.kit.api_node import ApiNode, scratch_api_node
from tests.kit.cluster import wait_for
from tests.kit.features.triggers import start_due_batches

JOB = {"name": "import", "schedule": "@yearly", "url": "http://127.0.0.1:9/"}


def open_node(data_dir, config=None):
    """Open a node on the system clock, from which files get their times."""
    return scratch_api_node(data_dir, config, SystemClock())


async def create_file_trigger(api_node: ApiNode, client: Any, pattern: Path) -> FileWatcher:
    assert (await client.post("/api/v1/jobs", json=JOB)).is_success
    trigger = {"name": "t", "job": "import", "files": str(pattern)}
    assert (await client.post("/api/v1/triggers", json=trigger)).is_success
    wait_for_file_clock()
    return new_watcher(api_node, pattern.parent)


def wait_for_file_clock():
    """File times lag by up to a kernel tick, so a new file could seem older than its trigger."""
    now_ns, coarse_clock = time.time_ns(), 5  # CLOCK_REALTIME_COARSE
    wait_for(lambda: time.clock_gettime_ns(coarse_clock) > now_ns)


def new_watcher(api_node: ApiNode, folder: Path, now=None) -> FileWatcher:
    """Return a new file watcher, as after a restart. By default, its scans are a minute apart."""
    return FileWatcher(
        "n",
        WatchedFolders([folder]),
        api_node.store.view,
        api_node.gate.writer(EventWrites),
        now or count(0, 60).__next__,
        clock=api_node.clock,
        checkpoints=folder / "seen",
    )


def queued_events(api_node: ApiNode) -> list[str]:
    return [text for batch in api_node.store.view.event_batches() for text in batch.events]


async def test_a_file_is_reported_once_after_it_stops_growing(tmp_path: Path) -> None:
    folder = tmp_path / "in"
    folder.mkdir()
    (folder / "before.csv").write_text("old")
    async with open_node(tmp_path / "node") as (api_node, client):
        looking = await create_file_trigger(api_node, client, folder / "*.csv")
        file = folder / "a.csv"
        file.write_text("1")
        (folder / "a.txt").write_text("1")
        await looking.report_new_files()
        file.write_text("1,2")
        os.utime(file, (1, 1))  # an old mtime, as `cp -p` sets
        await looking.report_new_files()
        assert queued_events(api_node) == []
        await looking.report_new_files()
        assert len(queued_events(api_node)) == 1
        assert str(file) in queued_events(api_node)[0]
        for _ in range(2):
            await looking.report_new_files()
        shutil.rmtree(folder / "seen")
        other = new_watcher(api_node, folder)
        for _ in range(2):
            await other.report_new_files()
        assert len(queued_events(api_node)) == 1


@pytest.mark.parametrize(
    ("pattern", "may"),
    [
        ("/data/in/*.csv", True),
        ("/data/in/a.csv", True),
        ("/data/*/a.csv", True),
        ("/data/[ab]/a.csv", True),
        ("/data/inner/*.csv", False),
        ("/etc/*", False),
    ],
)
def test_a_pattern_may_match_only_inside_watched_folders(pattern: str, may: bool) -> None:
    assert WatchedFolders([Path("/srv"), Path("/data/in")]).may_match("default", pattern) is may
    assert not WatchedFolders([]).may_match("default", pattern)


async def test_a_trigger_outside_the_watched_folders_is_marked_unwatched(tmp_path: Path) -> None:
    async with open_node(tmp_path / "node") as (api_node, client):
        await create_file_trigger(api_node, client, tmp_path / "*.csv")
        trigger = (await client.get("/api/v1/triggers/t")).json()["data"]
        assert trigger["unwatched"]
        updated = await client.put("/api/v1/triggers/t", json=trigger | {"files": ""})
        assert not updated.json()["data"]["unwatched"]


@pytest.mark.parametrize("way", ["elsewhere", "link"])
async def test_files_outside_the_watched_folders_are_ignored(tmp_path: Path, way: str) -> None:
    folder, secret = tmp_path / "in", tmp_path / "secret"
    folder.mkdir()
    secret.mkdir()
    async with open_node(tmp_path / "node") as (api_node, client):
        directory = secret if way == "elsewhere" else folder / "link"
        await create_file_trigger(api_node, client, directory / "*")
        if way == "link":
            directory.symlink_to(secret)
        (secret / "key").write_text("1")
        looking = new_watcher(api_node, folder)
        for _ in range(3):
            await looking.report_new_files()
        assert queued_events(api_node) == []


async def test_a_file_name_that_is_not_utf8_is_skipped_and_listed(tmp_path: Path) -> None:
    async with open_node(tmp_path / "node") as (api_node, client):
        watcher = await create_file_trigger(api_node, client, tmp_path / "*.csv")
        (tmp_path / os.fsdecode(b"M\xfcller.csv")).write_text("1")
        (tmp_path / "good.csv").write_text("1")
        for _ in range(4):
            await watcher.report_new_files()
        assert [json.loads(text)["subject"] for text in queued_events(api_node)] == ["good.csv"]
        assert api_node.history.wait_for(api_node.store.index, 60)
        listed = (await client.get("/api/v1/triggers/t/-/events")).text
        assert listed.count("its path is not valid UTF-8") == 1
        assert r"M\\xfcller.csv" in listed


async def test_a_symlink_loop_does_not_hide_other_files(tmp_path: Path) -> None:
    async with open_node(tmp_path / "node") as (api_node, client):
        watcher = await create_file_trigger(api_node, client, tmp_path / "*.csv")
        (tmp_path / "loop.csv").symlink_to(tmp_path / "loop.csv")
        (tmp_path / "good.csv").write_text("1")
        for _ in range(2):
            await watcher.report_new_files()
        assert [json.loads(text)["subject"] for text in queued_events(api_node)] == ["good.csv"]


async def test_a_folder_of_one_namespace_is_hidden_from_the_others(tmp_path):
    inbox = tmp_path / "in"
    for folder in ("alpha", "public"):
        (inbox / folder).mkdir(parents=True)
    shared, assigned = [str(inbox)], {"alpha": [str(inbox / "alpha")]}
    settings = {"scheduler": {"watched_folders": shared, "namespace_folders": assigned}}
    async with open_node(tmp_path / "node", load_config(None, settings)) as (api_node, client):
        for namespace in ("alpha", "beta"):
            job = JOB | {"name": "a"}
            assert (
                await client.post("/api/v1/jobs", json=job | {"namespace": namespace})
            ).is_success
        for namespace, name, pattern, is_unwatched in (
            ("alpha", "own", "alpha/*", False),
            ("beta", "foreign", "alpha/*", True),
            ("beta", "all", "*/*", False),
        ):
            trigger = {
                "namespace": namespace,
                "name": name,
                "job": "a",
                "files": f"{inbox}/{pattern}",
            }
            saved = await client.post("/api/v1/triggers", json=trigger)
            assert saved.json()["data"]["unwatched"] is is_unwatched
        wait_for_file_clock()
        for path in (inbox / "alpha" / "private.csv", inbox / "public" / "shared.csv"):
            path.touch()
        (inbox / "public" / "link.csv").symlink_to(inbox / "alpha" / "private.csv")
        folders = WatchedFolders([inbox], {"alpha": [inbox / "alpha"]})
        watcher = FileWatcher(
            "n",
            folders,
            api_node.store.view,
            api_node.gate.writer(EventWrites),
            count(0, 60).__next__,
            clock=api_node.clock,
            checkpoints=tmp_path / "seen",
        )
        for _ in range(2):
            await watcher.report_new_files()
        events = sorted(json.loads(text)["subject"] for text in queued_events(api_node))
        assert events == ["private.csv", "shared.csv"]


async def test_a_symlink_loop_marks_only_its_own_trigger(tmp_path):
    (tmp_path / "loop").symlink_to("loop")
    config = load_config(None, {"scheduler": {"watched_folders": [str(tmp_path)]}})
    async with open_node(tmp_path / "node", config) as (api_node, client):
        await create_file_trigger(api_node, client, tmp_path / "loop" / "*.csv")
        trigger = {"name": "u", "job": "import", "files": f"{tmp_path}/*.csv"}
        assert (await client.post("/api/v1/triggers", json=trigger)).is_success
        listed = (await client.get("/api/v1/triggers")).json()["data"]["triggers"]
        assert {item["name"]: item["unwatched"] for item in listed} == {"t": True, "u": False}
        assert (await client.delete("/api/v1/triggers/t")).is_success
        invalid = {"files": "/in/a\0b/*.txt"}
        assert (await client.patch("/api/v1/triggers/u", json=invalid)).status_code == 400
    assert not WatchedFolders([Path("/in")]).may_match("default", invalid["files"])


async def test_a_failing_derived_field_breaks_neither_list_nor_deletion(tmp_path, monkeypatch):
    async with open_node(tmp_path / "node") as (api_node, client):
        await create_file_trigger(api_node, client, tmp_path / "*.csv")
        monkeypatch.setattr(WatchedFolders, "may_match", lambda *_: 1 / 0)
        # The responses lack the derived field, so they are not validated against their models.
        transport = httpx.ASGITransport(app=api_node.app)
        async with httpx.AsyncClient(transport=transport, base_url=client.base_url) as plain:
            assert (await plain.get("/api/v1/triggers")).json()["data"]["total"] == 1
            assert (await plain.delete("/api/v1/triggers/t")).is_success


async def test_the_alarm_for_a_file_name_resolves_once_the_file_is_gone(tmp_path):
    now = 0.0
    failures = ItemFailures("files", lambda: now)
    async with open_node(tmp_path / "node") as (api_node, client):
        item_failures.set(failures)
        watcher = await create_file_trigger(api_node, client, tmp_path / "*.csv")
        file = tmp_path / os.fsdecode(b"\xff.csv")
        file.write_text("1")
        for _ in range(3):
            await watcher.report_new_files()
        now += 2 * RECOVERY_S
        assert len(failures.current()) == 1
        file.unlink()
        await watcher.report_new_files()
        now += 2 * RECOVERY_S
        assert not failures.current()


async def scan(watcher, times=2):
    for _ in range(times):
        await watcher.report_new_files()


def wait_for_a_later_ctime(folder):
    """Wait until new files get a later ctime; it advances in steps of milliseconds."""
    probe, now_ns = folder / "probe", time.time_ns()
    probe.touch()
    wait_for(lambda: probe.touch() or probe.stat().st_ctime_ns > now_ns)


async def test_old_files_do_not_hide_new_ones(tmp_path, size):
    (tmp_path / "old").touch()
    for number in range(size(quick=200, full=12_000)):
        os.link(tmp_path / "old", tmp_path / f"old-{number}.csv")
    async with open_node(tmp_path / "node") as (api_node, client):
        watcher = await create_file_trigger(api_node, client, tmp_path / "*.csv")
        wait_for_a_later_ctime(tmp_path)
        for number in range(100):
            (tmp_path / f"new-{number}.csv").touch()
        await scan(watcher)
        assert len(queued_events(api_node)) == 100


async def test_too_many_files_raise_an_alarm(tmp_path, set_limit):
    set_limit("WATCHED_FILES", 2)
    failures = ItemFailures("files")
    async with open_node(tmp_path / "node") as (api_node, client):
        item_failures.set(failures)
        watcher = await create_file_trigger(api_node, client, tmp_path / "*.csv")
        for name in "abc":
            assert not failures.current()
            (tmp_path / f"{name}.csv").touch()
            await scan(watcher)
        assert [item.name for item in failures.current()] == ["default/t"]


async def test_a_file_is_complete_after_its_settle_time(tmp_path):
    now = 0.0
    async with open_node(tmp_path / "node") as (api_node, client):
        await create_file_trigger(api_node, client, tmp_path / "*.csv")
        assert (await client.patch("/api/v1/triggers/t", json={"settle": "5s"})).is_success
        wait_for_a_later_ctime(tmp_path)
        watcher = new_watcher(api_node, tmp_path, lambda: now)
        for text in ("1", "1,2", "1,2,3"):
            (tmp_path / "a.csv").write_text(text)
            await watcher.report_new_files()
            now += 3.5
            await watcher.report_new_files()
        assert queued_events(api_node) == []
        now += 2
        await watcher.report_new_files()
        assert [json.loads(text)["data"]["size"] for text in queued_events(api_node)] == [5]


def queued_sizes(api_node):
    return [json.loads(text)["data"]["size"] for text in queued_events(api_node)]


async def test_an_upload_that_stalls_starts_one_run_on_the_whole_file(tmp_path):
    now = 0.0
    async with open_node(tmp_path / "node") as (api_node, client):
        await create_file_trigger(api_node, client, tmp_path / "*.csv")
        watcher = new_watcher(api_node, tmp_path, lambda: now)
        for rows, stall_s in ((500, 7), (800, 59), (1000, 60)):
            assert queued_sizes(api_node) == []
            (tmp_path / "a.csv").write_text("\n" * rows)
            await watcher.report_new_files()
            now += stall_s
            await watcher.report_new_files()
        assert queued_sizes(api_node) == [1000]


@pytest.mark.skipif(not HAS_PROC, reason="only Linux lists the open files")
@pytest.mark.parametrize("name", ["a.csv", "a.part", "target"])
async def test_a_file_waits_for_its_writer_but_not_for_a_reader(tmp_path, name):
    async with open_node(tmp_path / "node") as (api_node, client):
        watcher = await create_file_trigger(api_node, client, tmp_path / "*.csv")
        with (tmp_path / name).open("wb", buffering=0) as upload:
            upload.write(b"half")
            if name == "target":
                (tmp_path / "a.csv").symlink_to(name)
            else:
                (tmp_path / name).rename(tmp_path / "a.csv")
            (tmp_path / "other.csv").write_text("1")
            await scan(watcher, 4)
            assert queued_sizes(api_node) == [1]
            upload.write(b"rest")
            await scan(watcher, 4)
        with (tmp_path / "a.csv").open():
            await scan(watcher, 4)
        assert queued_sizes(api_node) == [1, 8]


async def test_files_wait_while_their_job_is_disabled(tmp_path):
    async with open_node(tmp_path / "node") as (api_node, client):
        watcher = await create_file_trigger(api_node, client, tmp_path / "*.csv")
        (tmp_path / "queued.csv").write_text("1")
        await scan(watcher)
        assert (await client.post("/api/v1/jobs/default/import/disable")).is_success
        for name, text in (("a.csv", "12"), ("a.csv", "123"), ("removed.csv", "1234")):
            (tmp_path / name).write_text(text)
            await scan(watcher)
        (tmp_path / "removed.csv").unlink()
        start_due_batches(api_node)
        assert api_node.store.view.open_executions() == []

        assert (await client.post("/api/v1/jobs/default/import/enable")).is_success
        await scan(watcher)
        assert queued_sizes(api_node) == [1, 3]
        start_due_batches(api_node)
        assert len(api_node.store.view.open_executions()) == 1


@pytest.mark.parametrize("schedule", ["@manually", "@daily"])
async def test_other_events_wait_for_a_disabled_job_too(tmp_path, schedule):
    async with open_node(tmp_path / "node") as (api_node, client):
        job = {"name": "send", "schedule": schedule, "url": "http://127.0.0.1:9/", "enabled": False}
        await client.post("/api/v1/jobs", json=job)
        await client.post("/api/v1/triggers", json={"name": "t", "job": "send"})
        sent = await client.post("/api/v1/events", json={"order": 7})
        assert api_node.store.view.event_batches(), sent.text
        start_due_batches(api_node)
        assert api_node.store.view.open_executions() == []
        await client.post("/api/v1/jobs/default/send/enable")
        start_due_batches(api_node)
        assert len(api_node.store.view.open_executions()) == 1


async def test_files_start_a_workflow_that_has_no_schedule(tmp_path):
    async with open_node(tmp_path / "node") as (api_node, client):
        step = {"type": "http", "config": {"url": "http://127.0.0.1:9/"}}
        await client.post("/api/v1/workflows", json={"name": "flow", "nodes": {"load": step}})
        trigger = {"name": "t", "job": "flow", "files": f"{tmp_path}/*.csv"}
        assert (await client.post("/api/v1/triggers", json=trigger)).is_success
        wait_for_file_clock()
        (tmp_path / "a.csv").write_text("1")
        await scan(new_watcher(api_node, tmp_path))
        start_due_batches(api_node)
        assert len(api_node.store.view.open_executions()) == 1


async def test_files_that_arrive_during_a_pause_count_once_and_in_order(tmp_path):
    async with open_node(tmp_path / "node") as (api_node, client):
        watcher = await create_file_trigger(api_node, client, tmp_path / "*.csv")
        pause = {"scope": "job:default/import", "for": "1h"}
        assert (await client.post("/api/v1/pauses", json=pause)).is_success
        for second, (name, text) in enumerate([("b", "1"), ("b", "123"), ("a", "12")]):
            (tmp_path / f"{name}.csv").write_text(text)
            os.utime(tmp_path / f"{name}.csv", (second, second))
            await scan(watcher)
        (stored,) = api_node.store.view.pauses_for(api_node.store.view.job("default/import"))
        assert (await client.delete(f"/api/v1/pauses/{stored.id}")).is_success
        await scan(watcher)
        assert queued_sizes(api_node) == [3, 2]


async def test_chmod_is_not_a_delivery_but_copying_a_file_back_is(tmp_path):
    file, original = tmp_path / "a.csv", tmp_path / "original"
    original.write_text("1")
    shutil.copy2(original, file)
    async with open_node(tmp_path / "node") as (api_node, client):
        watcher = await create_file_trigger(api_node, client, tmp_path / "*.csv")
        await scan(watcher)
        for deliveries in range(3):
            wait_for_a_later_ctime(tmp_path)
            file.chmod(0o600)
            await scan(watcher)
            assert len(queued_events(api_node)) == deliveries
            file.unlink()
            await watcher.report_new_files()
            wait_for_a_later_ctime(tmp_path)
            shutil.copy2(original, file)
            await scan(watcher)
            assert len(queued_events(api_node)) == deliveries + 1
        await scan(new_watcher(api_node, tmp_path))
        assert len(queued_events(api_node)) == 3


async def test_chmod_and_redelivery_are_recognized_across_a_restart(tmp_path):
    file, original = tmp_path / "a.csv", tmp_path / "original"
    original.write_text("1")
    shutil.copy2(original, file)
    async with open_node(tmp_path / "node") as (api_node, client):
        await scan(await create_file_trigger(api_node, client, tmp_path / "*.csv"))
        for deliveries in range(2):
            wait_for_a_later_ctime(tmp_path)
            file.chmod(0o600)
            await scan(new_watcher(api_node, tmp_path))
            assert len(queued_events(api_node)) == deliveries
            file.rename(tmp_path / f"processed-{deliveries}")
            shutil.copy2(original, file)
            await scan(new_watcher(api_node, tmp_path))
            assert len(queued_events(api_node)) == deliveries + 1

        (checkpoint,) = (tmp_path / "seen").iterdir()
        checkpoint.write_text("damaged")
        watcher = new_watcher(api_node, tmp_path)
        (tmp_path / "b.csv").touch()
        await scan(watcher)
        assert len(queued_events(api_node)) == 3
        assert (await client.delete("/api/v1/triggers/t")).is_success
        await watcher.report_new_files()
        assert not checkpoint.exists()


def test_a_file_that_is_replaced_between_two_scans_is_a_redelivery(tmp_path):
    path = tmp_path / "a.csv"
    path.touch()
    tracker, first = FileTracker(0), ScannedFile(str(path), 1, 1, changed_ns=1, inode=1)
    tracker.update([first], 0, 0)
    tracker.mark_reported(tracker.update([first], 0, 0))
    for files in ([], [first], [first]):  # an unmounted disk comes back
        assert not tracker.update(files, 0, 0)
    # The inode number may be reused wherever birth times are available to tell the files apart.
    second = first._replace(changed_ns=2, inode=1 if file_tracker.birth_ns(str(path)) else 2)
    tracker.update([second], 0, 0)
    assert [tracked.is_redelivery for tracked in tracker.update([second], 0, 0)] == [True]
