"""Compares a member with a push of a baseline, and changes it, through the member's REST API."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Final, NamedTuple

import msgspec

from app.fleet.calls import Calls, Unread
from app.fleet.pushes import BROUGHT, Push, delivery_of, enforced
from engine.core.ids import new_request_id
from engine.model.kinds import KINDS
from engine.model.resource import Resource
from engine.model.things import JOB
from engine.state.view import View

APPLY_S: Final = 60.0


class Plan(NamedTuple):
    """How a member differs from a push.

    Attributes:
        differing: `created` or `updated`, by the key of each document that must be applied.
        obsolete: the keys of what earlier pushes applied and this one no longer has.
    """

    differing: dict[str, str]
    obsolete: list[str]


class _Result(msgspec.Struct):
    result: str


class _Applied(msgspec.Struct):
    documents: list[_Result]


async def plan(calls: Calls, view: View, cluster: Resource, push: Push) -> Plan:
    """Ask a member what a push would change. Nothing is written.

    Raises:
        Unread: the member does not respond or rejects a document, or another baseline manages
            one of the documents there.
    """
    keys, owners = push.things, _other_owners(view, cluster, push)
    if taken := [f"{key} belongs to the baseline {owners[key]}" for key in keys if key in owners]:
        raise Unread(f"{'; '.join(taken)} (keep each document in one baseline)", 409)
    # A node that is cut off from its leader would otherwise answer from outdated state.
    results = await _post(calls, push, {"dry_run": "true", "consistency": "linearizable"})
    return Plan(
        {key: result for key, result in zip(keys, results, strict=True) if result != "unchanged"},
        sorted(set(delivery_of(cluster, push).things) - set(keys) - owners.keys()),
    )


def _other_owners(view: View, cluster: Resource, push: Push) -> dict[str, str]:
    """The other baseline that manages each resource on a member. Two would undo each other."""
    others = (enforced(view, cluster, name) for name in cluster.own.get(BROUGHT, {}))
    return {
        key: other.baseline
        for other in others
        if other and other.baseline != push.baseline
        for key in delivery_of(cluster, other).things
    }


async def apply(calls: Calls, push: Push) -> None:
    """Create or update the documents of a push on a member.

    Raises:
        Unread: the member does not respond or rejects a document.
    """
    await _post(calls, push, {})


async def _post(calls: Calls, push: Push, params: Mapping[str, str]) -> list[str]:
    """The result of each document."""
    body, key = {"documents": push.documents}, new_request_id()
    answer = await calls.ask(
        "POST", "/api/v1/apply", body, params=params, key=key, silent_s=APPLY_S
    )
    try:
        rows = msgspec.convert(answer, _Applied).documents
    except msgspec.ValidationError as error:
        raise Unread(f"its response is not valid: {error}") from None
    if len(rows) != len(push.documents):
        raise Unread(f"its response has {len(rows)} results for {len(push.documents)} documents")
    return [row.result for row in rows]


async def delete(calls: Calls, keys: list[str]) -> dict[str, Unread]:
    """Delete resources on a member by key, and return the error for each that remains.

    One may refer to another, so refused deletions are repeated while others succeed.
    """
    errors = dict[str, Unread]()
    for key in keys:
        kind, _, name = key.partition("/")
        plural = "jobs" if kind == JOB else KINDS[kind].plural
        try:
            path = f"/api/v1/{plural}/{name.removeprefix('/')}"
            await calls.ask("DELETE", path, key=new_request_id())
        except Unread as error:
            if error.status != 404:
                errors[key] = error
    return await delete(calls, list(errors)) if 0 < len(errors) < len(keys) else errors
