"""Tests for the versions and the limit of saved queries."""

import pytest

from engine.state.messages.queries import DeleteQuery, SaveQuery
from engine.state.migrations.saved_queries import SavedQuery
from engine.state.rules import queries
from tests.engine.state.machine import Machine


@pytest.fixture
def machine():
    return Machine(4)


def save(name="q", sql="select 1", **options):
    return SaveQuery(query=SavedQuery(name=name, sql=sql), **options)


@pytest.mark.parametrize(("level", "version"), [(2, 3), (3, 2)])
def test_an_edit_adds_a_version_and_keeps_the_owner(level, version):
    machine = Machine(level)
    assert machine.ok(save(if_version=0)) == 1
    machine.actor = "bob"
    assert machine.ok(save(sql="select 2", if_version=1)) == 2
    assert machine.ok(save(sql="select 2")) == version
    query = machine.state.queries["q"]
    assert (query.owner, query.updated_by) == ("alice", "bob")
    machine.ok(DeleteQuery(name="q"))
    assert machine.state.queries == {}


@pytest.mark.parametrize(
    ("command", "message"),
    [
        (save("Bad name"), "is not a name"),
        (save(if_version=0), "already"),
        (save(if_version=2), "at version 1, not 2"),
        (save("gone", if_version=1), "any more"),
        (DeleteQuery(name="gone"), "no saved query"),
        (DeleteQuery(name="q", if_version=2), "at version 1, not 2"),
    ],
)
def test_an_invalid_or_stale_edit_is_refused(machine, command, message):
    machine.ok(save())
    assert message in machine.refused(command).message


def test_the_limit_blocks_new_queries_but_not_edits(machine, monkeypatch):
    monkeypatch.setattr(queries, "QUERIES_MAX", 1)
    machine.ok(save())
    assert machine.refused(save("second")).code == "CONFLICT"
    assert machine.ok(save(sql="select 2")) == 2
