"""Tests for API key usage, revoked sessions and single sign-on identities."""

import pytest

from engine.model.kinds.user import Identity
from engine.state.messages.callers import EndSession, NoteUses, RecordIdentity
from engine.state.rules import callers
from tests.engine.state.machine import NOW
from tests.kit.jobs import DAY


def bind(machine, name, **fields):
    machine.ok(
        RecordIdentity(name=name, identity=Identity(**fields), previous=machine.view.identity(name))
    )


def test_only_a_later_use_of_an_existing_key_is_recorded(machine):
    machine.save("key//ci")
    assert machine.ok(NoteUses(used={"key//ci": NOW + 5, "key//gone": NOW})) == 1
    assert machine.ok(NoteUses(used={"key//ci": NOW})) == 0
    assert machine.state.last_uses == {"key//ci": NOW}
    machine.delete("key//ci")
    assert machine.view.last_use("key//ci") is None


def test_a_revoked_session_is_stored_until_it_expires(machine):
    for session, ends_us in (("short", NOW + 1), ("long", NOW + 2), ("expired", NOW)):
        machine.ok(EndSession(session=session, ends_us=ends_us))
    assert [*machine.state.ended_sessions] == ["short", "long"]
    machine.now += 1
    machine.ok(EndSession(session="new", ends_us=DAY))
    assert machine.state.ended_sessions == {"long": NOW + 2, "new": DAY}


def test_only_one_of_two_first_logins_gets_a_name(machine):
    bind(machine, "ann", subject="1")
    assert (
        machine.refused(RecordIdentity(name="ann", identity=Identity(subject="2"))).field
        == "previous"
    )


def test_a_new_identity_evicts_the_oldest_without_a_role(machine, monkeypatch):
    monkeypatch.setattr(callers, "IDENTITIES_MAX", 6)
    machine.save("user//user")
    machine.save("team//ops", members=["member"])
    bind(machine, "grouped", groups=("g",))
    bind(machine, "client", alias="user")
    for name in ("user", "member", "old", "recent", "recent"):
        bind(machine, name)
    assert len(machine.view.identities()) == 6
    bind(machine, "new")
    assert [*machine.view.identities()] == ["grouped", "client", "user", "member", "recent", "new"]


@pytest.mark.parametrize(
    ("edit", "stays"),
    [
        ({"title": "x"}, True),
        ({"sso_subject": "1"}, True),
        ({"sso_subject": "2"}, False),
        ({"sso_binding_version": 2}, False),
    ],
)
def test_an_edit_of_a_user_drops_a_binding_that_it_contradicts(machine, edit, stays):
    machine.save("user//ann", sso_subject="0")
    machine.save("user//ann", sso_binding_version=1)
    bind(machine, "ann", subject="1")
    machine.save("user//ann", **{"sso_binding_version": 1} | edit)
    assert (machine.view.identity("ann") is not None) == stays


def test_deleting_a_user_drops_their_binding_and_aliases(machine):
    machine.save("user//ann")
    bind(machine, "ann")
    bind(machine, "one", alias="ann")
    bind(machine, "two", alias="bob")
    machine.delete("user//ann")
    assert machine.view.identities() == {"one": Identity(), "two": Identity(alias="bob")}
