"""An upgrade redacts the passwords of commands from the runs that an earlier release recorded."""

from functools import partial

import pytest

from app.features.audit.earlier_passwords import EarlierPasswordRedactor
from app.features.logs.redaction import RedactionApplier
from app.writes import jobs as job_writes
from engine.files.store import Area
from engine.state.messages.cluster import Barrier
from tests.features.audit.command_runs import LEAK, SECRET, Node
from tests.kit import api_node as api_nodes

COMMAND = f"psql postgresql://ann:{SECRET}@db/shop"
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
    context = node.api_node.context
    is_done = await EarlierPasswordRedactor(context).redact()
    for redaction in context.view.redactions():
        await context.get(RedactionApplier).apply(redaction)
    return is_done


async def leak(node, job="shop/load", line=LEAK, command=COMMAND):
    return node.end(await node.start(job, command=command), line)


async def test_present_former_and_deleted_commands_lose_their_passwords(node, monkeypatch):
    present = await leak(node)
    edited = await leak(
        node, "shop/edited", "+ mysqldump -poldpass99 shop", "mysqldump -poldpass99 shop"
    )
    await node.client.patch("/api/v1/jobs/shop/edited", json={"name": "renamed", "command": "x"})
    traced = "+ PGPASSWORD=gonepass99\n+ DB_PASSWORD=unrelated1"
    deleted = await leak(node, "blog/deleted", traced, "set -x; PGPASSWORD=gonepass99 psql")
    assert (await node.client.delete("/api/v1/jobs/blog/deleted")).is_success
    other = await leak(node, "blog/other", LEAK, "true")
    upgrade(node, monkeypatch)

    assert await redact(node)
    assert node.log(present) == REDACTED
    assert node.log(edited) == "+ mysqldump -p*** shop"
    assert node.log(deleted) == "+ PGPASSWORD=***\n+ DB_PASSWORD=unrelated1"
    assert "hunter" not in node.rows(present)
    assert "oldpass" not in node.rows(edited)
    assert node.log(other) == LEAK
    assert not node.api_node.store.view.unredacted_until_us


async def test_no_file_is_deleted(node, monkeypatch):
    run = await leak(node)
    contents = node.api_node.context.dispatch.contents
    dump = contents.add(Area.FILES, "shop", [b"PGDMP\x01" + SECRET.encode()])
    with node.api_node.history.exclusive_transaction() as db:
        db.execute(
            "INSERT INTO run_files BY NAME SELECT raft_index, raft_pos, recorded_at, namespace, "
            "id AS execution_id, 'shop.dump' AS name, ? AS digest FROM executions",
            [dump.digest],
        )
    upgrade(node, monkeypatch)
    assert await redact(node)
    assert node.log(run) == REDACTED
    assert [entry.id.digest for entry in contents.entries(Area.FILES)] == [dump.digest]


async def test_an_open_run_is_redacted_when_it_ends(node, monkeypatch):
    run = await node.start(command=COMMAND)
    upgrade(node, monkeypatch)
    assert await redact(node)
    node.end(run, LEAK)
    await redact(node)
    assert node.log(run) == REDACTED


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
