"""An upgrade redacts the credentials of jobs from the runs that an earlier release recorded."""

import json
import re
from functools import partial

import pytest

from app.features.audit.earlier_passwords import EarlierPasswordRedactor
from app.features.logs.redaction import RedactionApplier
from app.features.secrets.stored_jobs import StoredJobSealer
from app.writes import jobs as job_writes
from engine.core.errors import NotReady
from engine.files.store import Area
from engine.history.migrations.passwords import hide_stored_passwords
from engine.history.readable import fetch_all
from engine.model.runs.execution import AttemptOutcome
from engine.state.messages.cluster import Barrier
from tests.features.audit.command_runs import LEAK, SECRET, Node
from tests.kit import api_node as api_nodes
from tests.kit.steps import advance

COMMAND = f"psql postgresql://ann:{SECRET}@db/shop"
APPROVAL = {"type": "approval", "config": {"message": "Go on?"}}
REDACTED = "ERROR: login with *** failed"


@pytest.fixture
def node(api_node, client, monkeypatch):
    """A node that writes at level 7 and accepts passwords, until the test calls `upgrade`."""
    monkeypatch.setattr(api_nodes, "Entry", partial(api_nodes.Entry, level=7))
    monkeypatch.setattr(job_writes, "check_command_passwords", lambda *_: None)
    return Node(api_node, client)


def upgrade(node, monkeypatch):
    monkeypatch.setattr(api_nodes, "Entry", api_nodes.Entry.func)
    node.api_node.store.apply(Barrier())
    assert node.api_node.store.view.unredacted_until_us


async def redact(node):
    is_done = await EarlierPasswordRedactor(node.api_node.context).redact()
    await apply_redactions(node)
    return is_done


async def apply_redactions(node):
    context = node.api_node.context
    for redaction in context.view.redactions():
        await context.get(RedactionApplier).apply(redaction)


async def leak(node, job="shop/load", line=LEAK, command=COMMAND):
    return node.end(await node.start(job, command=command), line)


async def test_present_former_and_deleted_commands_lose_their_passwords(node, monkeypatch):
    present = await leak(node)
    edited = await leak(node, "shop/edited", "with oldpass99", "true")
    deleted = await leak(node, "blog/deleted", "with gonepass99", "true")
    other = await leak(node, "shop/other", LEAK, "mysqldump -panother99")
    await node.client.patch("/api/v1/jobs/shop/edited", json={"name": "renamed", "command": "x"})
    assert (await node.client.delete("/api/v1/jobs/blog/deleted")).is_success
    record_former_command(node, "edited", "mysqldump -poldpass99 shop")
    record_former_command(node, "deleted", "PGPASSWORD=gonepass99 psql")
    upgrade(node, monkeypatch)

    assert await redact(node)
    assert [*map(node.log, (present, edited, deleted))] == [REDACTED, "with ***", "with ***"]
    assert "hunter" not in node.rows(present)
    assert "oldpass" not in node.rows()
    assert node.log(other) == LEAK
    assert not node.api_node.store.view.unredacted_until_us
    assert not fetch_all(node.api_node.history, "FROM former_passwords")


def record_former_command(node, name, command):
    """Give a job's versions a command as an earlier release stored it, and migrate them."""
    assert node.api_node.history.wait_for(node.api_node.store.index, 60)
    with node.api_node.history.exclusive_transaction() as db:
        db.execute(
            "UPDATE job_versions SET config = replace(config, '\"true\"', ?) WHERE job_name = ?",
            [json.dumps(command), name],
        )
        hide_stored_passwords(db)


async def test_a_number_in_the_data_is_not_taken_for_the_password(node, monkeypatch):
    line = "+ DB_PASSWORD=123456, last order A91234567, db://ann:123456@host"
    run = await leak(node, line=line, command="DB_PASSWORD=123456 load")
    upgrade(node, monkeypatch)
    assert await redact(node)
    assert node.log(run) == "+ DB_PA***, last order A91234567, db://ann***host"


def store_files(node, files):
    """Give the only finished run some files, each with a column that is named like its content."""
    contents = node.api_node.context.dispatch.contents
    with node.api_node.history.exclusive_transaction() as db:
        for name, content in files.items():
            digest = contents.add(Area.FILES, "shop", [content]).digest
            columns = json.dumps([{"name": content.decode(), "type": "VARCHAR", "missing": 0}])
            db.execute(
                "INSERT INTO run_files BY NAME SELECT raft_index, raft_pos, recorded_at, "
                "namespace, id AS execution_id, 1 AS attempt, ? AS name, ? AS digest, "
                "? AS size_bytes, ? AS columns FROM executions",
                [name, digest, len(content), columns],
            )


async def test_a_file_of_an_open_workflow_s_step_is_withheld(node, monkeypatch):
    steps = {"a": {"type": "script", "config": {"run": COMMAND}}, "b": APPROVAL}
    document = {"name": "flow", "namespace": "shop", "nodes": steps, "edges": ["a -> b"]}
    await node.post("workflows", document)
    run = (await node.post("jobs/shop/flow/trigger"))["id"]
    advance(node.api_node)
    (step,) = (each.id for each in node.api_node.store.view.open_executions() if each.part)
    node.end(step, "", outcome=AttemptOutcome.SUCCESS, error="")
    store_files(node, {"env.txt": SECRET.encode()})
    upgrade(node, monkeypatch)
    await redact(node)
    assert node.api_node.store.view.execution(run)
    refusal = await node.client.get(f"/api/v1/executions/{step}/files/download?name=env.txt")
    assert "its job's credential" in refusal.text


async def test_a_file_with_a_password_is_withheld_and_none_is_deleted(node, monkeypatch):
    run = await leak(node, line="all is well")
    files = {"env.txt": f"PGPASSWORD={SECRET}".encode(), "shop.dump": b"PGDMP\x01unsearchable"}
    store_files(node, files)
    upgrade(node, monkeypatch)
    assert await redact(node)

    assert SECRET not in node.rows(run)
    download = f"/api/v1/executions/{run}/files/download?name="
    assert (await node.client.get(f"{download}shop.dump")).content == files["shop.dump"]
    refusal = await node.client.get(f"{download}env.txt")
    assert refusal.status_code == 404
    path = re.search(r"\S+/stored/shop/\w+", refusal.text)[0]
    assert (node.api_node.context.data_dir / path).read_bytes() == files["env.txt"]


async def test_an_open_run_is_redacted_when_it_ends(node, monkeypatch):
    run = await node.start(command=COMMAND)
    upgrade(node, monkeypatch)
    assert not await redact(node)
    node.end(run, LEAK)
    await apply_redactions(node)
    assert node.log(run) == REDACTED
    store_files(node, {"env.txt": SECRET.encode()})
    assert await redact(node)
    refusal = await node.client.get(f"/api/v1/executions/{run}/files/download?name=env.txt")
    assert "its job's credential" in refusal.text


async def test_a_file_that_cannot_be_fetched_delays_nothing_else(node, monkeypatch):
    def unavailable(content):
        raise NotReady("cold storage does not respond")

    run = await leak(node)
    store_files(node, {"env.txt": SECRET.encode()})
    upgrade(node, monkeypatch)
    monkeypatch.setattr(node.api_node.context.hooks, "fetch_content", unavailable)
    with pytest.raises(NotReady):
        await redact(node)
    await apply_redactions(node)
    assert node.log(run) == REDACTED
    assert node.api_node.store.view.unredacted_until_us


async def test_a_held_run_waits_until_its_hold_is_lifted(node, monkeypatch):
    run = await leak(node)
    upgrade(node, monkeypatch)
    await node.post("holds", {"name": "case", "namespaces": ["shop"]})
    assert not await redact(node)
    assert node.log(run) == LEAK
    assert (await node.client.delete("/api/v1/holds/case")).is_success
    assert await redact(node)
    assert node.log(run) == REDACTED


async def test_a_new_cluster_has_nothing_to_redact(api_node, client):
    await Node(api_node, client).run()
    assert not api_node.store.view.unredacted_until_us


@pytest.mark.parametrize("is_sealed", [False, True])
async def test_an_echoed_token_of_a_request_is_redacted(node, monkeypatch, is_sealed):
    url = "http://127.0.0.1:9/run?token=heron7url&key=orders.csv"
    webhook = {"url": url, "headers": {"Authorization": "Bearer heron7header"}}
    started = await node.start(command=None, webhook=webhook)
    echo = "got heron7url and heron7header for orders.csv"
    run = node.end(started, echo, outcome=AttemptOutcome.SUCCESS, error="")
    upgrade(node, monkeypatch)
    if is_sealed:
        node.api_node.store.view.cipher = node.api_node.keyring
        await StoredJobSealer(node.api_node.context).run()
    assert bool(node.api_node.store.view.job_ciphertexts()) is is_sealed
    assert await redact(node)
    assert "heron7" not in node.rows(run)
    assert "got *** and *** for orders.csv" in node.rows(run)
