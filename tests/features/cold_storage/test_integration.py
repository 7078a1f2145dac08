"""Tests that old attempts move to cold storage and remain readable by API and SQL."""

from __future__ import annotations

import json
import shutil
from pathlib import Path

import duckdb
import pytest
from msgspec.structs import replace

from app.features.cold_storage.depot import ORPHAN_GRACE_US
from engine.core.errors import InvalidDocument, NotReady
from engine.guard.namespace_set import NamespaceSet
from engine.guard.visibility import FULL_VISIBILITY
from engine.history.retention.policy import Retention, Rule
from engine.logs.store import LogId, cold_names
from engine.raft.membership import Membership
from tests.kit.features.cold_storage import DAY_US, attempts_in, node_with_depot


@pytest.mark.slow
async def test_archived_attempts_are_read_as_before(tmp_path: Path) -> None:
    async with node_with_depot(tmp_path) as node:
        identity = await node.run("nightly")
        before = await node.read(f"/api/v1/executions/{identity}")
        assert before["attempts_detail"][0]["steps"]
        await node.exported()
        await node.depots.move_due_history()
        state = await node.read("/api/v1/depots/old/-/status")
        assert (state["state"], state["days"], state["attempts"]) == ("kept", 1, 1), state
        assert node.attempts() == 0
        assert await node.read(f"/api/v1/executions/{identity}") == before
        await node.without_files()
        rows = await node.ask("SELECT execution_id, outcome FROM attempts")
        assert rows == [[identity, "success"]]
        rows = await node.ask("SELECT kind FROM steps JOIN executions e ON e.id = execution_id")
        assert rows == [["request"], ["complete"]]
        assert await node.ask("PIVOT attempts ON outcome GROUP BY attempt") == [[1, 1]]
        assert await node.ask("SELECT count FROM (SUMMARIZE main.attempts) LIMIT 1") == [[1]]
        own_scope, other_scope = (
            FULL_VISIBILITY._replace(runs=NamespaceSet(frozenset({name})))
            for name in ("default", "other")
        )
        assert await node.ask("SELECT kind FROM steps", own_scope) == rows
        assert await node.ask("SELECT kind FROM steps", other_scope) == []
        assert await node.ask("FROM attempts WHERE d::VARCHAR::INT > 0", other_scope) == []
        node.api_node.history.cold_storage.bytes_max = 1
        assert await node.ask("FROM attempts WHERE d < DATE '2026-01-01'", own_scope) == []
        with pytest.raises(InvalidDocument) as refused:
            await node.ask("FROM attempts", other_scope)
        assert not any(map(str.isdigit, str(refused.value))), "it names no size and no day"


@pytest.mark.main_path
async def test_retention_also_applies_in_cold_storage(tmp_path: Path) -> None:
    async with node_with_depot(tmp_path) as node:
        short, long = await node.run("short"), await node.run("long")
        rules = (Rule(days=None, job="default/long"),)
        archive = tmp_path / "archive"
        node.api_node.history.node_retention = Retention(days=41, rules=rules, archive=archive)
        await node.depots.move_due_history()
        before = sorted((tmp_path / "depot").rglob("*.parquet"))
        for _ in range(3):
            node.clock.ahead_us += DAY_US
            await node.depots.move_due_history()
        state = await node.read("/api/v1/depots/old/-/status")
        assert state["state"] == "kept", state
        assert attempts_in(tmp_path / "depot", before) == [long]
        assert sorted(attempts_in(archive)) == sorted([short, long])
        assert not any(file.exists() for file in before), "what is in no list goes later"
        detail = await node.read(f"/api/v1/executions/{long}")
        assert len(detail["attempts_detail"]) == 1


async def test_unusable_cold_storage_reports_an_error_and_loses_nothing(tmp_path: Path) -> None:
    async with node_with_depot(tmp_path, place="/srv/elsewhere") as node:
        await node.run("nightly")
        await node.depots.move_due_history()
        state = await node.read("/api/v1/depots/old/-/status")
        assert "cluster.backup_folders" in state["error"]
        assert node.attempts() == 1


@pytest.mark.slow
async def test_a_run_is_shown_without_its_unreadable_attempts(tmp_path: Path) -> None:
    async with node_with_depot(tmp_path) as node:
        identity = await node.run("nightly")
        await node.depots.move_due_history()
        await node.without_files()
        for file in (tmp_path / "depot").rglob("*.parquet"):
            file.write_bytes(b"x")
        detail = await node.read(f"/api/v1/executions/{identity}")
        assert detail["attempts_detail"] == []
        assert "damaged" in detail["attempts_missing"]
        assert await node.ask("SELECT * FROM attempts WHERE d < DATE '2026-01-01'") == []
        with pytest.raises(NotReady, match="damaged"):
            await node.ask("SELECT * FROM attempts")


@pytest.mark.slow
async def test_a_restored_copy_writes_only_after_its_release_and_a_take_over(tmp_path):
    async with node_with_depot(tmp_path) as node:
        history, raft = node.api_node.history, node.api_node.context.replication.raft
        vars(node.api_node.config.cluster).update(backup_folders=(tmp_path,), data_dir=tmp_path)
        run = await node.run("nightly")
        history.is_standby = lambda: True
        await node.depots.move_due_history()
        assert not history.cold_storage.alarms()
        history.is_standby, raft.membership = lambda: False, Membership().successor()
        await node.depots.move_due_history()
        assert history.cold_storage.alarms()[0].message.endswith("cold-storage take-over old")
        assert not (tmp_path / "depot").exists()

        assert (await node.client.post("/api/v1/depots/old/-/take-over", json={})).is_success
        await node.depots.move_due_history()
        assert (node.attempts(), history.cold_storage.alarms()) == (0, [])
        raft.membership = raft.membership.successor()
        await node.depots.move_due_history()
        assert (await node.read(f"/api/v1/executions/{run}"))["attempts_detail"]

        async with node_with_depot(tmp_path, "stranger") as stranger:
            await stranger.depots.move_due_history()
            status = await stranger.read("/api/v1/depots/old/-/status")
            assert (status["state"], status["days"]) == ("failing", 0)


async def test_the_original_does_not_replace_a_day_in_the_location_of_a_copy(tmp_path):
    async with node_with_depot(tmp_path) as original, node_with_depot(tmp_path, "copy") as copy:
        await original.run("nightly")
        await original.depots.move_due_history()
        raft = copy.api_node.context.replication.raft
        restored = original.api_node.context.replication.raft.membership.successor()
        now_us = copy.api_node.clock.now_us()
        diverged = dict.fromkeys(restored.predecessors, now_us)
        raft.membership = replace(restored, restored_us=now_us, predecessors=diverged)
        own = {"name": "own", "place": str(tmp_path / "own")}
        assert (await copy.client.post("/api/v1/depots", json=own)).is_success
        run = await copy.run("other")
        await copy.depots.move_due_history()
        (manifest,) = (tmp_path / "depot/days").iterdir()
        emptied = json.loads(manifest.read_text()) | {"edition": 2, "pieces": [], "attempts": 0}
        manifest.with_name(manifest.name.replace(".1.", ".2.")).write_text(json.dumps(emptied))
        await copy.depots.move_due_history()
        assert [day.depot for day in copy.api_node.history.cold_storage.days().values()] == ["own"]
        assert (await copy.read(f"/api/v1/executions/{run}"))["attempts_detail"]


async def test_a_second_resource_for_one_location_deletes_nothing(tmp_path):
    async with node_with_depot(tmp_path) as node:
        await node.run("nightly")
        await node.depots.move_due_history()
        files = sorted((tmp_path / "depot").rglob("*.*"))
        again = {"name": "renamed", "place": str(tmp_path / "depot")}
        assert (await node.client.post("/api/v1/depots", json=again)).is_success
        for _ in range(3):
            await node.depots.move_due_history()
            node.clock.ahead_us += ORPHAN_GRACE_US
        assert sorted((tmp_path / "depot").rglob("*.*")) == files


async def test_a_location_with_the_only_copy_of_a_day_is_deleted_only_once_it_is_lost(
    tmp_path, monkeypatch
):
    async with node_with_depot(tmp_path) as node:
        monkeypatch.setitem(vars(node.api_node.config.cluster), "backup_folders", (tmp_path,))
        await node.run("nightly")
        await node.depots.move_due_history()
        refusal = await node.client.delete("/api/v1/depots/old")
        assert "has the only copy of 1 day of history" in refusal.text

        shutil.rmtree(tmp_path / "depot")
        assert "cannot be read" in (await node.client.delete("/api/v1/depots/old")).text
        disabled = {"name": "old", "place": str(tmp_path / "depot"), "enabled": False}
        assert (await node.client.put("/api/v1/depots/old", json=disabled)).is_success
        assert (await node.client.delete("/api/v1/depots/old")).is_success


async def test_a_move_to_a_location_that_cannot_be_read_is_refused_for_that_reason(
    tmp_path, monkeypatch
):
    async with node_with_depot(tmp_path) as node:
        monkeypatch.setitem(vars(node.api_node.config.cluster), "backup_folders", (tmp_path,))
        await node.run("nightly")
        await node.depots.move_due_history()
        (tmp_path / "new").write_text("a file instead of a folder")
        moved = {"name": "old", "place": str(tmp_path / "new")}
        refusal = await node.client.put("/api/v1/depots/old", json=moved)
        assert "the new location cannot be read" in refusal.text


async def test_a_move_is_refused_until_the_logs_are_copied_too(tmp_path, monkeypatch):
    async with node_with_depot(tmp_path) as node:
        monkeypatch.setitem(vars(node.api_node.config.cluster), "backup_folders", (tmp_path,))
        old, new = tmp_path / "depot", tmp_path / "new"
        run = await node.run("nightly")
        await node.depots.move_due_history()
        shutil.copytree(old, new)
        (name, _), (expired, _) = (cold_names(LogId(each, 1)) for each in (run, "exe_expired"))
        for path in (old / name, old / expired):
            path.parent.mkdir(parents=True)
            path.write_bytes(b"a moved log")

        moved = {"name": "old", "place": str(new)}
        refusal = await node.client.put("/api/v1/depots/old", json=moved)
        assert "has the only copy of 1 log" in refusal.text
        shutil.copytree((old / name).parent, (new / name).parent)
        assert (await node.client.put("/api/v1/depots/old", json=moved)).is_success


async def test_a_follower_archives_attempts_before_the_leader_deletes_them(tmp_path: Path) -> None:
    async with node_with_depot(tmp_path) as node:
        identity = await node.run("nightly")
        history, archive = node.api_node.history, tmp_path / "archive"
        await node.depots.move_due_history()
        node.leads, history.node_retention = False, Retention(archive=archive)
        await node.depots.move_due_history()
        node.leads, history.node_retention = True, Retention(days=2)
        for _ in range(3):
            node.clock.ahead_us += DAY_US
            await node.depots.move_due_history()
        assert (await node.read("/api/v1/depots/old/-/status"))["attempts"] == 0
        assert attempts_in(archive) == [identity]


@pytest.mark.slow
async def test_nodes_keep_a_window_and_results_say_so(tmp_path: Path) -> None:
    async with node_with_depot(tmp_path) as node:
        moved, held = await node.run("nightly"), await node.run("disputed")
        hold = {"name": "case", "jobs": ["default/disputed"], "reason": "a case"}
        for path, document in (
            ("holds", hold),
            ("retention_policies", {"name": "default", "keep_on_nodes": "35d"}),
        ):
            assert (await node.client.post(f"/api/v1/{path}", json=document)).is_success
        old = {"job_name": "wire", "status": "success", "completed_at": "2026-01-01T00:00:00Z"}
        await node.client.post("/api/v1/history/import", json={"label": "a", "executions": [old]})
        assert node.api_node.history.wait_for(node.api_node.store.index, 60)
        await node.depots.move_due_history()
        assert len((await node.read("/api/v1/executions"))["executions"]) == 3, "not for a day"
        node.clock.ahead_us += DAY_US
        await node.depots.move_due_history()
        assert (await node.read("/api/v1/depots/old/-/status"))["state"] == "kept"
        assert [
            run["job_name"] for run in (await node.read("/api/v1/executions"))["executions"]
        ] == ["disputed", "wire"]
        files = tmp_path / "depot/executions/*/*.parquet"
        assert {*duckdb.execute(f"SELECT id FROM '{files}'").fetchall()} > {(moved,), (held,)}
        result = await node.client.post("/api/v1/sql", json={"sql": "FROM runs"})
        notices = [
            result.json()["data"]["notice"],
            (await node.client.get("/api/v1/sql/tables/runs.csv")).headers["X-Chronos-Notice"],
            (await node.read("/api/v1/reports/failures"))["summary"],
            (await node.client.get("/api/v1/reports/failures?format=csv")).headers[
                "X-Chronos-Notice"
            ],
            (await node.read("/api/v1/jobs/default/nightly/statistics"))["notice"],
            (await node.read("/api/v1/cost/chargeback"))["notice"],
            (await node.read("/api/v1/overview"))["notice"],
            (await node.read("/api/v1/cost/summary"))["notice"],
        ]
        assert all("earlier ones are in cold storage" in notice for notice in notices)

        node.api_node.history.node_retention = Retention(archive=tmp_path / "archive")
        await node.depots.move_due_history()
        archived = tmp_path / "archive/executions/*/*.parquet"
        assert duckdb.execute(f"SELECT id FROM '{archived}'").fetchall() == [(moved,)]


async def test_a_deleted_import_also_leaves_cold_storage(tmp_path: Path) -> None:
    async with node_with_depot(tmp_path) as node:
        run = {"job_name": "a", "status": "success"}
        for hour, label in enumerate(("wrong", "right")):
            run["completed_at"] = f"2026-01-01T0{hour}:00:00Z"
            await node.client.post(
                "/api/v1/history/import", json={"label": label, "executions": [run]}
            )
        assert node.api_node.history.wait_for(node.api_node.store.index, 60)
        await node.depots.move_due_history()
        assert (await node.client.delete("/api/v1/retention/imports/wrong")).is_success
        await node.depots.move_due_history()
        ((piece,),) = (day.pieces for day in node.api_node.history.cold_storage.days().values())
        rows = duckdb.execute(f"SELECT node_id FROM '{tmp_path}/depot/{piece.name}'").fetchall()
        assert rows == [("import:right",)]
