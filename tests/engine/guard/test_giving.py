"""Whatever somebody changes of people, teams and keys: nobody gets more than the giver has."""

from __future__ import annotations

from typing import Any

from hypothesis import given, settings
from hypothesis import strategies as some

from engine.guard.directory import Directory
from engine.guard.escalation import access_granted_by, first_missing_permission
from engine.model.kinds.key import KeySpec
from engine.model.resource import Resource

ASKED = ("job:read", "job:update", "execution:read", "admin:users")
PEOPLE = ("ann", "bob")

spots = some.sampled_from([[], ["a"], ["b"], ["a", "b"]])
patterns = some.lists(some.sampled_from([*ASKED, "job:*"]), max_size=3, unique=True)
roles = some.fixed_dictionaries({"permissions": patterns, "denied": patterns})
named = some.lists(some.sampled_from(["r0", "r1", "r2", "viewer"]), max_size=2, unique=True)
users = some.fixed_dictionaries({"roles": named, "namespaces": spots, "enabled": some.booleans()})
one_role = some.sampled_from(["r0", "r1", "r2", "viewer"])
teams = some.fixed_dictionaries(
    {"namespaces": spots, "members": some.dictionaries(some.sampled_from(PEOPLE), one_role)}
)
keys = some.fixed_dictionaries(
    {"roles": named, "namespaces": spots, "owner": some.sampled_from(["", *PEOPLE])}
)
changes = some.one_of(
    some.tuples(some.just("user"), some.sampled_from(PEOPLE), users | some.none()),
    some.tuples(some.just("team"), some.just("t"), teams | some.none()),
    some.tuples(some.just("key"), some.just("k"), keys | some.none()),
)


class There:
    """What a cluster has."""

    def __init__(self, things: dict[tuple[str, str], dict[str, Any]]):
        self.things = {
            place: Resource(kind=place[0], namespace="", name=place[1], body=body)
            for place, body in things.items()
        }

    def resource(self, key: str) -> Resource | None:
        kind, _, name = key.split("/")
        return self.things.get((kind, name))

    def resources(self, kind: str) -> list[Resource]:
        return [one for place, one in self.things.items() if place[0] == kind]


@settings(max_examples=250, deadline=None, derandomize=True)
@given(
    some.tuples(roles, roles, roles), some.tuples(users, users), teams, keys | some.none(), changes
)
def test_nobody_gets_more_than_the_giver_has(
    defined: Any, known: Any, team: Any, key: Any, change: Any
) -> None:
    things = {("role", f"r{number}"): role for number, role in enumerate(defined)}
    known[0]["enabled"] = True  # she acts
    things |= {("user", name): user for name, user in zip(PEOPLE, known, strict=True)}
    things[("team", "t")] = team
    if key is not None:
        things[("key", "k")] = key
    there = There(things)
    before = Directory(there.resources, identity={}.get)
    ann = before.access("ann")
    kind, name, body = change
    given_by_it = [one for one in access_granted_by(there, kind, name, body) if one.to != "ann"]
    if any(first_missing_permission(ann, gift.access) for gift in given_by_it):
        return
    things.pop((kind, name), None)
    if body is not None:
        things[(kind, name)] = body
    after = Directory(There(things).resources, identity={}.get)
    for permission in ASKED:
        had = ann.where(permission)
        for person in PEOPLE:
            old, new = (one.access(person).where(permission) for one in (before, after))
            assert not new.except_for(old).except_for(had), f"{person} got {permission}"
        if kind == "key" and body is not None:
            spec = KeySpec.model_validate(body)
            old = before.access_of_key(KeySpec.model_validate(key or {})).where(permission)
            new = after.access_of_key(spec).where(permission)
            assert not new.except_for(old).except_for(had), f"the key got {permission}"
