"""Readers do not get the passwords in audit records of earlier log levels, which still verify."""

import json
from functools import partial

import pytest

from engine.history.audit.passwords import hidden_changes
from engine.history.export.files import REWRITE_MARKER_PREFIX
from engine.history.migrations.passwords import hide_stored_passwords
from engine.proof.check import Checker, check
from engine.state.messages.jobs import CreateJobs
from tests.kit import api_node as api_nodes
from tests.kit.jobs import new_job

AUDIT = "/api/v1/audit"
PASSWORD = "hunter2canary"
LINE = f"mysqldump -p{PASSWORD} shop"


def query(api_node, sql):
    with api_node.history.cursor() as db:
        return db.execute(sql).fetchall()


@pytest.fixture
def old_salt(api_node, monkeypatch):
    """Create two jobs at level 7, and return the salt of the record that has a password."""
    with monkeypatch.context() as patch:
        patch.setattr(api_nodes, "Entry", partial(api_nodes.Entry, level=7))
        for name, run in (("dump", LINE), ("plain", "echo shop")):
            command = {"type": "command", "command": {"run": run}}
            job = new_job(name, None, webhook=None, dispatch=command)
            api_node.store.apply(CreateJobs(jobs=(job,)))
    assert api_node.history.wait_for(api_node.store.index, 120)
    ((salt,),) = query(api_node, f"SELECT what_salt FROM audit WHERE changes LIKE '%{PASSWORD}%'")
    return salt


async def proof(client):
    return (await client.get(f"{AUDIT}/export", params={"format": "proof"})).text


def verified(text):
    return check(text.encode().splitlines(), Checker())


@pytest.mark.parametrize("path", ["", *(f"/export?format={x}" for x in ("jsonl", "csv", "ocsf"))])
async def test_a_record_is_shown_without_its_password(client, old_salt, path):
    text = (await client.get(AUDIT + path)).text
    assert "mysqldump -p*** shop" in text
    assert PASSWORD not in text


@pytest.mark.parametrize(("words", "total"), [("-phunter", 0), ("mysqldump", 1), ("shop", 2)])
async def test_a_search_does_not_confirm_a_guess(client, old_salt, words, total):
    assert (await client.get(AUDIT, params={"q": words})).json()["data"]["total"] == total
    exported = await client.get(f"{AUDIT}/export", params={"q": words})
    assert len(exported.text.splitlines()) == total


async def test_sql_has_neither_the_password_nor_the_salt_to_guess_it(api_node, client, old_salt):
    api_node.export()
    text = (await client.post("/api/v1/sql", json={"sql": "SELECT * FROM audit"})).text
    assert "mysqldump -p*** shop" in text
    assert PASSWORD not in text
    assert old_salt not in text


def test_an_upgrade_rewrites_the_files_that_sql_reads(api_node, old_salt):
    with api_node.history.cursor() as db:
        hide_stored_passwords(db)
    assert (f"{REWRITE_MARKER_PREFIX}audit",) in query(api_node, "SELECT name FROM derived")


async def test_a_proof_verifies_and_names_the_record_that_it_withholds(client, old_salt):
    text = await proof(client)
    assert PASSWORD not in text
    assert old_salt not in text
    assert "echo shop" in text
    checker = verified(text)
    assert (checker.errors, checker.erased) == ([], 0)
    assert any("1 record" in note and "password" in note for note in checker.unverified)
    status = await client.get(f"{AUDIT}/status", params={"thorough": True})
    assert status.json()["data"]["verified"] is not False


async def test_a_change_of_a_withheld_record_is_still_found(api_node, client, old_salt):
    forged = (await proof(client)).replace('"{}","[]"]', '"{}","[1]"]')
    assert "has new contents" in str(verified(forged).errors)
    query(api_node, "UPDATE audit SET changes = replace(changes, 'canary', 'other')")
    (error,) = verified(await proof(client)).errors
    assert "was changed" in error


@pytest.mark.parametrize(
    "value",
    [
        LINE.split(),
        f'["mysqldump","-p{PASSWORD}","sho…',
        f"mysqldump -p'{PASSWORD}…",
        f'PGPASSWORD="{PASSWORD}…',
        f"psql postgresql://ann:{PASSWORD}…",
        f"""curl -d '{{"password": "{PASSWORD}…""",
    ],
)
def test_a_password_is_hidden_in_a_list_and_in_a_truncated_value(value):
    change = {"field": "dispatch.workflow.nodes.a.config.command", "before": value, "after": None}
    hidden = hidden_changes(json.dumps([change]))
    assert "***" in hidden
    assert PASSWORD not in hidden
