"""Redacting a text, or erasing a name, in the output of chosen runs."""

import asyncio
import json
import threading

import duckdb
import pytest

from app.features.backups.messages import StorageLocation
from app.features.backups.storage import Storage
from app.features.cold_storage.depot import Depot
from app.features.cold_storage.logs import ColdLogs
from app.features.logs.redaction import RedactionApplier, open_redactions
from engine.core import limits
from engine.core.clock import DAY_US
from engine.history.retention.cold_archive import delete_local_runs
from engine.history.retention.policy import ClockStability
from engine.logs.reader import LogReader
from engine.logs.store import LogId, cold_names
from engine.model.runs.execution import AttemptOutcome
from engine.model.runs.report import AttemptReport, LogSummary
from tests.features.audit.command_runs import LEAK, SECRET, Node
from tests.kit.steps import advance


@pytest.fixture
def node(api_node, client):
    return Node(api_node, client)


@pytest.mark.main_path
async def test_a_text_is_previewed_and_then_leaves_everything_but_the_audit_record(node):
    run, clean = await node.run(), await node.run("all is well")
    node.open_incident(run, LEAK)
    node.logs.archive_loose()
    before = node.rows()
    preview = await node.redact(jobs=["shop/load"], dry_run=True)
    example = "ERROR: login with *** failed"
    assert preview["jobs"] == [{"job": "shop/load", "runs": 1, "logs": 1, "example": example}]
    assert (node.rows(), node.log(run)) == (before, LEAK)

    entries = []
    node.api_node.store.subscribe(entries.append)
    assert await node.redact(jobs=["shop/load"]) == preview
    assert (node.log(run), node.log(clean)) == (example, "all is well")
    # The masked cause would have kept most of the text, as hunter<n>horse.
    assert "hunter" not in node.rows() + node.state() + repr(entries)
    audit = await node.client.get("/api/v1/audit?action=redact_runs")
    (record,) = audit.json()["data"]["records"]
    assert (record["resource"], record["details"]) == (run, {"count": 1, "values": [run]})
    assert (await node.redact(jobs=["shop/load"]))["runs"] == 0


async def test_only_chosen_finished_runs_without_a_hold_change(node):
    chosen, other = await node.run(), await node.run()
    held, running = await node.run(job="zebra/load"), await node.start()
    await node.post("holds", {"name": "case", "namespaces": ["zebra"]})
    untouched = node.rows(other), node.rows(held)
    done = await node.redact(runs=[chosen, held, running])
    assert (done["runs"], done["held_runs"], done["unfinished_runs"]) == (1, 1, 1)
    assert (node.rows(other), node.rows(held)) == untouched
    assert [SECRET in node.log(run) for run in (chosen, other, held)] == [False, True, True]
    assert (await node.redact(namespaces=["*"], until="2001-01-01T00:00:00Z"))["runs"] == 0


async def test_the_outputs_that_a_dependent_would_receive_are_redacted(node):
    run = await node.start(schedule="@manually")
    dependent = {"name": "next", "namespace": "shop", "schedule": "@yearly", "command": "x"}
    await node.post("jobs", dependent | {"dependencies": ["load"]})
    node.end(run, LEAK, outcome=AttemptOutcome.SUCCESS, error="")
    assert SECRET in node.state()
    await node.redact(runs=[run])
    assert "hunter" not in node.state()


async def test_the_request_that_was_built_from_an_output_is_redacted(node):
    run = await node.run()
    with node.api_node.history.exclusive_transaction() as db:
        db.execute("UPDATE executions SET url = ?", [f"https://example.com/?key={SECRET}"])
        db.execute(
            "INSERT INTO replay_changes BY NAME SELECT raft_index, raft_pos, recorded_at, "
            "id AS execution_id, ? AS change FROM executions",
            [json.dumps({"options": {"env": {"DSN": f"db://app:{SECRET}@host"}}})],
        )
    await node.redact(runs=[run])
    assert "hunter" not in node.rows()


async def test_a_text_that_an_excerpt_cuts_is_redacted(node):
    run = await node.run(response=f"with {SECRET[:9]}\n[ 12 characters left out]\nend")
    await node.redact(runs=[run])
    assert "hunter" not in node.rows()


async def test_the_workflow_run_that_quotes_a_step_is_redacted_with_it(node):
    step = {"type": "job", "config": {"job": "shop/load"}}
    await node.run("first")
    await node.post("workflows", {"name": "flow", "namespace": "shop", "nodes": {"a": step}})
    for selection in ("jobs", "runs"):
        flow = (await node.post("jobs/shop/flow/trigger"))["id"]
        advance(node.api_node)
        (inner,) = [run.id for run in node.api_node.store.view.open_executions() if run.part]
        node.end(inner, LEAK)
        advance(node.api_node)
        assert node.api_node.store.view.execution(flow) is None
        chosen = {"jobs": ["shop/load"]} if selection == "jobs" else {"runs": [flow]}
        assert (await node.redact(**chosen))["runs"] == 2
        assert "hunter" not in node.rows() + node.state() + node.log(inner)


async def test_a_log_that_arrives_later_is_redacted(node):
    run = await node.run(response="", report=AttemptReport(log=LogSummary(size_bytes=9)))
    piece = node.logs.piece(LogId(run, 1), 0, 1000)
    node.logs.delete(piece.log)
    assert (await node.redact(runs=[run]))["unread_logs"] == 1
    node.logs.receive(piece)
    await node.api_node.context.get(RedactionApplier).apply(*node.api_node.store.view.redactions())
    assert SECRET not in node.log(run)


async def test_runs_that_are_only_in_cold_storage_are_redacted(node, tmp_path):
    run, context, history = await node.run(), node.api_node.context, node.api_node.history
    storage = Storage(StorageLocation(path=str(tmp_path / "cold")), tmp_path)
    depot = Depot(
        "old",
        history,
        leads=lambda: True,
        clock=context.clock,
        settled=ClockStability(tmp_path / "settled.json"),
        ended=threading.Event(),
    )
    depot.storage = storage
    history.cold_storage.fetch = lambda _, name, path: depot.fetch(name, path)

    def maintain():
        depot.move(context.clock.now_us() + DAY_US)
        depot.rewrite({}, open_redactions(context))
        context.get(ColdLogs).maintain(storage, 1 << 60)
        for day in history.cold_storage.days().values():
            delete_local_runs(history, day)
        for _ in range(2):  # a replaced file is deleted on the second pass
            depot._tidied_us = None
            depot.delete_orphans()
        with duckdb.connect() as db:
            files = map(str, (tmp_path / "cold").rglob("*.parquet"))
            rows = [db.execute("FROM read_parquet(?)", [file]).fetchall() for file in files]
        with LogReader((tmp_path / "cold" / cold_names(LogId(run, 1))[0]).open("rb")) as reader:
            return ["hunter" in str(found) for found in (*rows, [*reader.read(0, 100)])]

    assert await asyncio.to_thread(maintain) == [True] * 3
    assert (await node.redact(runs=[run]))["runs"] == 1
    assert await asyncio.to_thread(maintain) == [False] * 3


@pytest.mark.parametrize(
    ("fields", "status"),
    [
        ({}, 400),
        ({"runs": ["exe_unknown"]}, 404),
        ({"jobs": ["shop/unknown"]}, 404),
        ({"namespaces": ["unknown"]}, 404),
        ({"jobs": ["shop/load"], "since": "soon"}, 400),
        ({"jobs": ["shop/load"], "text": " ab "}, 400),
        ({"jobs": ["shop/load"], "text": [SECRET]}, 400),
        ({"jobs": ["shop/load"], "text": SECRET * 2000}, 400),
    ],
)
async def test_a_refusal_does_not_quote_the_text(node, fields, status):
    await node.run()
    assert SECRET not in await node.post("audit/redact", {"text": SECRET} | fields, status)


async def test_too_many_runs_are_refused(node, monkeypatch):
    runs = [await node.run(), await node.run()]
    monkeypatch.setattr(limits, "REDACTED_RUNS", limits.REDACTED_RUNS._replace(maximum=1))
    await node.post("audit/redact", {"text": SECRET, "jobs": ["shop/load"]}, 400)
    assert [*map(node.log, runs)] == [LEAK, LEAK]


async def test_a_running_run_is_left_out_until_it_has_ended(node):
    run = await node.start()
    assert (await node.redact(jobs=["shop/load"]))["unfinished_runs"] == 1
    assert node.api_node.store.view.redactions() == ()
    node.end(run, LEAK)
    assert (await node.redact(jobs=["shop/load"]))["runs"] == 1
