"""No change to users, teams or keys grants more permissions than its author has."""

from __future__ import annotations

from typing import Any

import pytest
from hypothesis import given
from hypothesis import strategies as some

from engine.guard.directory import Directory
from engine.guard.escalation import access_granted_by, first_missing_permission
from engine.model.kinds.key import KeySpec
from engine.model.resource import Resource

PERMISSIONS = ("job:read", "job:update", "execution:read", "admin:users")
PEOPLE = ("ann", "bob")

spots = some.sampled_from([[], ["a"], ["b"], ["a", "b"]])
patterns = some.lists(some.sampled_from([*PERMISSIONS, "job:*"]), max_size=3, unique=True)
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


class FakeView:
    """An in-memory set of resources."""

    def __init__(self, bodies: dict[tuple[str, str], dict[str, Any]]):
        self.things = {
            key: Resource(kind=key[0], namespace="", name=key[1], body=body)
            for key, body in bodies.items()
        }

    def resource(self, key: str) -> Resource | None:
        kind, _, name = key.split("/")
        return self.things.get((kind, name))

    def resources(self, kind: str) -> list[Resource]:
        return [resource for key, resource in self.things.items() if key[0] == kind]


@given(
    some.tuples(roles, roles, roles), some.tuples(users, users), teams, keys | some.none(), changes
)
def test_no_change_grants_more_than_its_author_has(
    defined: Any, known: Any, team: Any, key: Any, change: Any
) -> None:
    bodies = {("role", f"r{number}"): role for number, role in enumerate(defined)}
    known[0]["enabled"] = True  # Ann makes the change
    bodies |= {("user", name): user for name, user in zip(PEOPLE, known, strict=True)}
    bodies[("team", "t")] = team
    if key is not None:
        bodies[("key", "k")] = key
    view = FakeView(bodies)
    before = Directory(view.resources, identity={}.get)
    ann = before.access("ann")
    kind, name, body = change
    given_by_it = [
        grant for grant in access_granted_by(view, kind, name, body) if grant.grantee != "ann"
    ]
    if any(first_missing_permission(ann, gift.access) for gift in given_by_it):
        return
    bodies.pop((kind, name), None)
    if body is not None:
        bodies[(kind, name)] = body
    after = Directory(FakeView(bodies).resources, identity={}.get)
    for permission in PERMISSIONS:
        author_scope = ann.namespaces_with(permission)
        for person in PEOPLE:
            old, new = (
                directory.access(person).namespaces_with(permission)
                for directory in (before, after)
            )
            assert not new.except_for(old).except_for(author_scope), f"{person} got {permission}"
        if kind == "key" and body is not None:
            spec = KeySpec.model_validate(body)
            old = before.access_of_key(KeySpec.model_validate(key or {})).namespaces_with(
                permission
            )
            new = after.access_of_key(spec).namespaces_with(permission)
            assert not new.except_for(old).except_for(author_scope), f"the key got {permission}"


@pytest.mark.parametrize(
    ("before", "after"),
    [({}, {"bob": "viewer", "eve": "blind"}), ({"bob": "blind"}, {"eve": "blind"})],
    ids=["a role is given", "a denial is lifted"],
)
def test_a_denial_for_one_member_does_not_hide_what_another_gains(before, after):
    view = FakeView(
        {
            ("role", "blind"): {"denied": ["job:read"]},
            ("team", "t"): {"namespaces": ["a"], "members": before},
        }
    )
    grants = access_granted_by(view, "team", "t", {"namespaces": ["a"], "members": after})
    assert any(grant.access.namespaces_with("job:read") for grant in grants)
