"""Tests that an erased name is in no table, export, cold storage, draft or state."""

from __future__ import annotations

import asyncio
import re
import threading
from dataclasses import replace

import duckdb
import pytest
from pycrdt import Doc, Text

from app.features.backups.messages import StorageLocation
from app.features.backups.storage import Storage
from app.features.cold_storage.depot import Depot
from app.features.collaboration.draft_file import DraftFile
from app.features.collaboration.erasure import DraftEraser
from app.node.current_jobs import CurrentJobs
from engine.core.clock import DAY_US, SystemClock
from engine.history.retention.policy import ClockStability
from engine.history.storage.schema import AUDIT, STORED
from engine.model.erasure import IDENTIFIERS, OUTPUT, names_people
from engine.proof.check import Checker, check
from engine.state.snapshot import encode_state
from tests.kit.access import ADMIN, bearer, config_with_auth
from tests.kit.api_node import scratch_api_node
from tests.kit.history_hash import content_hash

NAME = "zoenna"  # too long to occur in a random salt by chance
JOB = {"name": "backup", "schedule": "@daily", "webhook": {"url": "http://127.0.0.1:9/x"}}


@pytest.fixture
async def node(tmp_path):
    config = config_with_auth(str(tmp_path))
    async with scratch_api_node(tmp_path, config, SystemClock()) as (api_node, client):
        api_node.history.set_jobs_source(CurrentJobs(api_node.store.view, api_node.clock))

        async def send(method, path, body=None, token=ADMIN, status=None):
            url = f"/api/v1/{path}"
            response = await client.request(method, url, json=body, headers=bearer(token))
            assert response.status_code == status if status else response.is_success, response.text
            return response.json().get("data") if response.content else None

        yield api_node, client, send


def workflow(*approvers):
    nodes = {name: {"type": "approval", "config": {"approvers": approvers}} for name in "ab"}
    return {"name": "release", "nodes": nodes}


def mentions(db, sources):
    rows = (db.execute(f"SELECT r::VARCHAR FROM {source} r").fetchall() for source in sources)
    return [text for result in rows for (text,) in result if NAME in text]


def add_row_to_every_table(db):
    """Name the person in every text column, so that a new column is covered without a change."""
    for table in STORED:
        values = {"raft_index": "1", "raft_pos": "99", "recorded_at": "TIMESTAMP '2020-01-01'"}
        for column in table.columns:
            text = NAME if names_people(column.name) else f"cancelled by {NAME}"
            if column.type == "VARCHAR":
                values[column.name] = "'x'" if column.name in IDENTIFIERS else f"'{text}'"
            elif column.type == "JSON" and column.name not in IDENTIFIERS:
                values[column.name] = f"""'{{"data": {{"changed_by": "{NAME}"}}}}'"""
            if column.name in OUTPUT:  # only a redaction changes it
                values.pop(column.name, None)
        if table is not AUDIT:
            names = ", ".join(f'"{name}"' for name in values)
            db.execute(f"INSERT INTO {table.name} ({names}) VALUES ({', '.join(values.values())})")


@pytest.mark.slow
async def test_erased_name_is_removed_everywhere(node, tmp_path):
    api_node, client, send = node
    history, view = api_node.history, api_node.store.view
    await send("POST", "users", {"name": NAME, "roles": ["admin"], "email": f"{NAME}@example.com"})
    await send("PUT", f"users/{NAME}/-/password", {"password": "some long words"})
    login = await send("POST", "auth/login", {"user": NAME, "password": "some long words"})
    token = login["token"]
    job = (await send("POST", "jobs", JOB, token))["id"]
    await send("POST", "comments", {"about": f"job/{job}", "text": "Mine."}, token)
    await send("POST", "comments", {"about": f"job/{job}", "text": f"Thanks, @{NAME}."})
    await send("POST", "queries", {"name": "q", "sql": "SELECT 1"}, token)
    await send("POST", "pauses", {"scope": "all", "for": "1h"}, token)
    await send("POST", "triggers", {"name": "t", "job": "backup"}, token)
    await send("POST", "teams", {"name": "ops", "members": {NAME: "member"}})
    await send("DELETE", "teams/ops")
    flow = (await send("POST", "workflows", workflow(NAME), token))["id"]
    await send("DELETE", f"users/{NAME}")
    await send("POST", "audit/erase", {"person": NAME}, status=409)
    await send("PUT", f"workflows/{flow}", workflow())

    with history.exclusive_transaction() as db:
        add_row_to_every_table(db)
    assert history.wait_for(api_node.store.index, 60)
    api_node.export()
    exporter = history._exporter
    exporter._index = 0
    exporter.run_once()
    depot = Depot(
        "old",
        history,
        leads=lambda: True,
        clock=api_node.clock,
        settled=ClockStability(tmp_path / "settled.json"),
        ended=threading.Event(),
    )
    (tmp_path / "cold").mkdir()
    depot.storage = Storage(StorageLocation(path=str(tmp_path / "cold")), tmp_path)
    history.cold_storage.fetch = lambda _, name, path: depot.fetch(name, path)
    await asyncio.to_thread(depot.move, api_node.clock.now_us() - 2 * DAY_US)
    for name, text in (("hers", f"approvers:\n- {NAME}\n"), ("other", f"name: {NAME}y")):
        doc = Doc({"text": Text(text)})
        draft = DraftFile(tmp_path / "drafts" / f"{name}.yjs", name)
        draft.append(doc.get_update())
        draft.close()

    def files():
        return [f"read_parquet('{path}')" for path in tmp_path.rglob("*.parquet")]

    with duckdb.connect() as db:
        assert mentions(db, [source for source in files() if "/cold/" in source])

    assert "backups" in (await send("POST", "audit/erase", {"person": NAME}))["remains"][0]
    await asyncio.to_thread(depot.rewrite, view.erased_names(), [])
    for _ in range(2):  # a replaced file is deleted on the second pass
        depot._tidied_us = None
        depot.delete_orphans()
    exporter._jobs_took_us = 0
    exporter.run_once()
    DraftEraser(tmp_path / "drafts", view).apply_erasures()

    with history.cursor() as db:
        tables = db.execute("SELECT table_name FROM duckdb_tables() WHERE database_name = 'h'")
        names = [name for (name,) in tables.fetchall() if name != "audit_blocks"]
        assert mentions(db, names) == []
    with duckdb.connect() as db:
        assert mentions(db, files()) == []
    assert [path.name for path in (tmp_path / "drafts").iterdir()] == ["other.yjs"]
    state = replace(api_node.replica._state, erased={}, erasure_scopes={}, requests={})
    assert NAME.encode() not in b"".join(encode_state(state))
    for form in ("csv", "jsonl", "ocsf", "proof"):
        response = await client.get(f"/api/v1/audit/export?format={form}", headers=bearer(ADMIN))
        assert NAME not in response.text
    assert check(response.content.splitlines(), Checker()).errors == []


async def test_resources_with_the_same_name_are_unchanged(node):
    api_node, _, send = node
    webhook = {"url": "http://127.0.0.1:9/backup", "method": "POST", "body": "sort by backup"}
    job = await send("POST", "jobs", JOB | {"webhook": webhook, "tags": {"owner": "backup"}})
    await send("POST", "keys", {"name": "backup", "roles": ["viewer"]})
    await send("POST", "teams", {"name": "backup"})
    await send("POST", "namespaces", {"name": "shop", "owner": "backup"})
    assert api_node.history.wait_for(api_node.store.index, 60)
    index, resources = api_node.store.index, api_node.store.view.resources("namespace")
    before = content_hash(api_node.history, index)
    await send("POST", "audit/erase", {"person": "backup"})
    assert await send("GET", f"jobs/{job['id']}") == job
    assert api_node.store.view.resources("namespace") == resources
    assert content_hash(api_node.history, index) == before


@pytest.mark.slow
async def test_holds_and_other_peoples_grants_remain_auditable(node):
    api_node, client, send = node
    documents = [
        {"kind": "user", "name": NAME, "title": "Her Full Name"},
        {"kind": "user", "name": "bob", "roles": ["viewer"]},
        {"kind": "key", "name": "her-ci", "owner": NAME},
        {"kind": "team", "name": "ops", "members": {NAME: "member", "bob": "admin"}},
    ]
    await send("POST", "apply", {"documents": documents})
    await send("POST", "holds", {"name": "case", "people": [NAME]})
    for path in ("teams/ops", "keys/her-ci", f"users/{NAME}", "users/bob"):
        await send("DELETE", path)
    await send("POST", "audit/erase", {"person": NAME}, status=409)
    await api_node.attempts.flush()
    (refusal,) = (await send("GET", "audit?action=erase_person"))["records"]
    assert (refusal["user_id"], refusal["error"]) == ("root", "CONFLICT")
    await send("DELETE", "holds/case")

    async def changes(query):
        records = (await send("GET", f"audit?q={query}"))["records"]
        return [tuple(change.values()) for record in records for change in record["changes"]]

    erased = await send("POST", "audit/erase", {"person": NAME})
    assert (erased["matched_records"], erased["matched_keys"]) == (7, ["key:her-ci"])
    person = erased["person"]
    holds = [("hold case", "people", [person], None), ("hold case", "people", None, [person])]
    assert await changes("case") == holds
    assert ("team ops", "members.bob", None, "admin") in await changes("members.bob")

    bob_alias = (await send("POST", "audit/erase", {"person": "bob"}))["person"]
    assert await changes("case") == holds
    assert ("team ops", f"members.{bob_alias}", None, "admin") in await changes("members")
    proof = await client.get("/api/v1/audit/export?format=proof", headers=bearer(ADMIN))
    text = re.sub(r"[A-Za-z0-9+/]{40,}", "", proof.text)  # a hash in Base64 can contain "bob"
    assert [word for word in (NAME, "bob", "her-ci", "Full Name") if word in text] == []
    assert check(proof.content.splitlines(), Checker()).errors == []
    assert (await send("POST", "audit/erase", {"person": "nobody"}))["matched_records"] == 0


@pytest.mark.slow
async def test_an_erasure_of_an_earlier_release_is_unknown_until_it_is_accepted(node):
    api_node, _, send = node
    await send("POST", "users", {"name": NAME})
    await send("DELETE", f"users/{NAME}")
    await send("POST", "audit/erase", {"person": NAME})
    with api_node.history.cursor() as db:  # as that release wrote it, before hashing
        db.execute(
            "UPDATE audit SET detail = json_object('value', detail->>'value') "
            "WHERE action = 'erase_person'"
        )
    await api_node.audit_verifier.verify()
    assert (await send("GET", "audit/status"))["verified"] is None
    body = {"reason": "reviewed", "accept_old_erasures": True}
    assert (await send("POST", "audit/resolve", body))["verified"] is True
    await send("POST", "audit/resolve", body, status=409)
