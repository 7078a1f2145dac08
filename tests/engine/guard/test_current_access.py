"""A caller's permissions, looked up by name without a token."""

from __future__ import annotations

import pytest

from engine.guard.directory import Directory
from engine.guard.need import Need
from engine.model.kinds.user import Identity
from engine.model.resource import Resource

TEAM = {"namespaces": ["web"], "members": {"member": "operator"}, "groups": {"ops": "operator"}}
RESOURCES = [
    Resource(kind="team", namespace="", name="web", body=TEAM),
    Resource(kind="user", namespace="", name="user", body={"roles": ["operator"]}),
    Resource(kind="user", namespace="", name="locked", body={"enabled": False}),
    Resource(kind="user", namespace="", name="local", body={}, own={"password": "sealed"}),
]
IDENTITIES = {
    **dict.fromkeys(("grouped", "locked", "local", "client:grouped"), Identity(groups=("ops",))),
    "client:aliased": Identity(alias="member"),
    "client:locked": Identity(groups=("ops",), alias="locked"),
}


@pytest.mark.parametrize(
    ("name", "is_allowed"),
    [
        *((name, True) for name in ("user", "member", "grouped")),
        *((name, True) for name in ("client:deploy", "client:grouped", "client:aliased")),
        *((name, False) for name in ("unknown", "ops", "locked", "local")),
        *((name, False) for name in ("client:unknown", "client:locked")),
    ],
)
def test_current_access_combines_user_teams_and_last_known_groups(
    name: str, is_allowed: bool
) -> None:
    directory = Directory(
        lambda kind: [resource for resource in RESOURCES if resource.kind == kind],
        [("client:deploy", "operator")],
        identity=IDENTITIES.get,
    )
    assert directory.current_access(name).permits(Need("job:trigger", "web")) is is_allowed
