"""The retention policy, pruning, deleting imports, and the repair of exported files."""

import asyncio
import os
import shutil
from dataclasses import replace

import duckdb
import pytest

from engine.core.clock import DAY_US, rfc3339
from engine.core.ids import imported_job_id
from engine.history.export import exporter
from engine.history.export.manifest import FOLDER, live_paths
from engine.history.retention.policy import Retention
from engine.history.retention.pruner import Pruner
from engine.model.finding import FindingState
from engine.state.messages.findings import RecordFindings
from engine.state.messages.imports import PruneHistory
from tests.engine.history.events import make_finding
from tests.kit.api_node import open_api_node

pytestmark = pytest.mark.slow


async def call(client, path, document=None, method="POST"):
    response = await client.request(method, f"/api/v1/{path}", json=document)
    assert response.is_success, response.text
    return response.json()["data"]


async def import_runs(api_node, client, label, count, namespace="shop", error_bytes=0):
    last_us = api_node.clock.now_us() // DAY_US * DAY_US - 1_000 * sum(label.encode())
    ends = (rfc3339(last_us - 1_000_000 * n) for n in range(count))
    runs = [
        {"namespace": namespace, "job_name": "a", "status": "failed", "completed_at": end}
        | {"error": os.urandom(error_bytes).hex()}
        for end in ends
    ]
    return await call(client, "history/import", {"label": label, "executions": runs})


async def count(client, table="executions"):
    """Return a table's number of rows, or None while it is being rebuilt."""
    response = await client.post("/api/v1/sql", json={"sql": f"SELECT count(*) FROM {table}"})
    assert response.status_code in (200, 503), response.text
    return response.json()["data"]["rows"][0][0] if response.is_success else None


@pytest.mark.main_path
async def test_an_import_is_deleted_except_for_held_runs_and_can_be_repeated(api_node, client):
    await import_runs(api_node, client, "wrong", 5)
    await import_runs(api_node, client, "wrong", 2, "billing")
    await import_runs(api_node, client, "right", 3)
    await call(client, "holds", {"name": "case", "namespaces": ["billing"], "reason": "a case"})
    deleted = await call(client, "retention/imports/wrong", method="DELETE")
    assert deleted.pop("namespaces") == {"billing": 2, "shop": 5}
    assert deleted == {"label": "wrong", "finished": True, "deleted": 5, "remaining": 2}
    assert await count(client) == 5
    assert (await import_runs(api_node, client, "wrong", 5))["imported"] == 5
    await call(client, "holds/case", method="DELETE")
    await call(client, "retention/prune")
    assert await count(client) == 8
    assert (await client.delete("/api/v1/retention/imports/wrnog")).status_code == 404


async def test_the_anomalies_of_a_deleted_import_end_and_can_be_found_again(api_node, client):
    findings = {}
    for label, namespace in (("wrong", "shop"), ("wrong", "billing"), ("right", "shop")):
        await import_runs(api_node, client, label, 1, namespace)
        job_id, name = imported_job_id(label, namespace, "a"), f"{label}-{namespace}"
        findings[name] = replace(
            make_finding(), id=name, job_id=job_id, job_name="a", namespace=namespace
        )
    assert await count(client) == 3
    query = "SELECT id FROM executions WHERE node_id = 'import:wrong' AND namespace = 'shop'"
    [[run_id]] = (await call(client, "sql", {"sql": query}))["rows"]
    of_run = replace(findings["wrong-shop"], id="of-run", job_id="job_a", execution_id=run_id)
    api_node.store.apply(RecordFindings(findings=(*findings.values(), of_run)))
    await call(client, "retention/imports/wrong?namespace=shop", method="DELETE")
    assert [each.id for each in api_node.store.view.findings()] == ["wrong-billing", "right-shop"]
    assert await count(client, "anomalies WHERE state = 'open'") == 2
    api_node.store.apply(RecordFindings(findings=(of_run,)))
    assert api_node.store.view.finding("of-run").state is FindingState.OPEN


async def test_prune_applies_a_new_policy_and_shrinks_the_file(api_node, client):
    for batch in range(6):
        await import_runs(api_node, client, f"old-{batch}", 2_500, error_bytes=500)
    await import_runs(api_node, client, "kept", 10, "billing")
    assert await count(client) == 15_010
    with api_node.history.exclusive_transaction() as db:
        db.execute("UPDATE executions SET recorded_at = recorded_at - INTERVAL 5 DAY")
        exporter.request_reexport(db, 1)
    rules = [{"namespace": "billing", "keep": "forever"}]
    other = await client.post("/api/v1/retention_policies", json={"name": "second", "keep": "2d"})
    assert "one retention policy" in other.text
    await call(client, "retention_policies", {"name": "default", "keep": "2d", "rules": rules})
    pruned = await call(client, "retention/prune")
    assert (pruned["finished"], pruned["deleted_rows"]) == (True, 15_000)
    assert pruned["bytes_after"] < pruned["bytes_before"] / 2
    await import_runs(api_node, client, "later", 1)
    assert await count(client) == 11


@pytest.mark.parametrize("change", ["creation", "deletion"])
async def test_an_earlier_request_to_prune_does_not_apply_a_later_change(api_node, client, change):
    await import_runs(api_node, client, "old", 3)
    assert await count(client) == 3
    with api_node.history.exclusive_transaction() as db:
        db.execute("UPDATE executions SET recorded_at = recorded_at - INTERVAL 5 DAY")
    pruner = Pruner(
        api_node.history, api_node.clock, lambda: None
    )  # of a node that is down meanwhile
    api_node.history._exporter.stop()
    if change == "deletion":
        api_node.history.node_retention = Retention(days=2)
        await call(client, "retention_policies", {"name": "default", "keep": "90d"})
    api_node.store.apply(PruneHistory())
    if change == "deletion":
        await call(client, "retention_policies/default", method="DELETE")
    else:
        await call(client, "retention_policies", {"name": "default", "keep": "2d"})
    assert api_node.history.wait_for(api_node.store.index, 60)
    await asyncio.to_thread(pruner.run_if_due, api_node.store.index)
    assert (pruner.handled > 0, api_node.history.removed) == (True, 0)


async def test_a_rule_with_a_pattern_is_refused(client):
    policy = {"name": "default", "rules": [{"namespace": "pay-*", "keep": "forever"}]}
    assert "no pattern" in (await client.post("/api/v1/retention_policies", json=policy)).text


def test_the_commands_report_their_result(run, tmp_path):
    (tmp_path / "old.csv").write_text("job,status,completed_at\na,success,2026-01-01T00:00:00Z\n")
    assert run("import", "history", str(tmp_path / "old.csv"), "--label", "old").exit_code == 0
    assert "1 run deleted" in run("cluster", "history", "delete-import", "old").output
    assert "0 rows deleted" in run("cluster", "history", "prune").output


def delete_day(path):
    shutil.rmtree(path.parent)


def delete_export(path):
    shutil.rmtree(path.parents[2])


def delete_export_and_manifests(path):
    delete_export(path)
    shutil.rmtree(path.parents[3] / FOLDER)


def damage_manifest(path):
    (path.parents[3] / FOLDER / "executions.json").write_text("[{")


def drop_rows(path):
    duckdb.execute(f"COPY (FROM '{path}' LIMIT 1) TO '{path}.new' (FORMAT parquet)")
    os.replace(f"{path}.new", path)


@pytest.mark.parametrize(
    "damage", [delete_day, delete_export, delete_export_and_manifests, damage_manifest, drop_rows]
)
async def test_a_damaged_export_fails_queries_until_it_is_rebuilt(
    api_node, client, monkeypatch, damage
):
    monkeypatch.setattr(exporter, "CHECK_EVERY_US", 0)
    await import_runs(api_node, client, "old", 20)
    assert await count(client) == 20
    api_node.export()
    damage(live_paths(api_node.history.export_dir, "executions")[0])
    with pytest.raises(Exception, match="missing or altered"):
        await asyncio.to_thread(api_node.sandbox.query, "SELECT count(*) FROM runs", 1)
    api_node.history._exporter.run_once()
    assert await count(client) == 20


@pytest.mark.parametrize("has_manifest", [True, False])
async def test_audit_files_that_were_altered_while_the_node_was_stopped_are_rebuilt(
    tmp_path, has_manifest
):
    async with open_api_node(tmp_path) as (api_node, client):
        await import_runs(api_node, client, "old", 2)
        assert await count(client, "audit") == 1
    (path,) = live_paths(tmp_path / "export", "audit")
    forged = (
        f"SELECT * REPLACE ('bob' AS actor) FROM read_parquet('{path}', hive_partitioning=false)"
    )
    duckdb.execute(f"COPY ({forged}) TO '{path}.new' (FORMAT parquet)")
    os.replace(f"{path}.new", path)
    if not has_manifest:
        shutil.rmtree(tmp_path / FOLDER)
    async with open_api_node(tmp_path) as (api_node, client):
        api_node.export()
        assert await count(client, "audit WHERE actor = 'bob'") == 0
        assert await count(client, "audit") == 1
