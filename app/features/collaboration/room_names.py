"""Resolves collaboration room names and decides who may join and edit in each room."""

from __future__ import annotations

import re
from typing import Final, NamedTuple

from app.api.job_lookup import find_job
from app.api.problems import invalid
from app.api.resources import find_resource
from app.auth.scoped.capabilities import may_ping
from app.features.executions.queries import find_execution
from app.node.services import Services
from app.writes.refused import forbidden
from engine.guard.caller import Caller, access_of
from engine.guard.need import Need
from engine.model.kinds import KINDS

JOB: Final = "job"
RUN: Final = "run"
PAGE: Final = "page"
NEW: Final = "new"
NON_KIND_DOCUMENTS: Final = {JOB: JOB, "workflow": "workflow"}
"""Document types that are not resource kinds, with the noun used in their permissions."""
_TOKEN: Final = re.compile(r"[A-Za-z0-9_-]{16,64}")
NAME_MAX: Final = 300


class RoomAccess(NamedTuple):
    """A user's access to a collaboration room.

    Attributes:
        room: the room's canonical name.
        writes: whether the user's edits are accepted.
    """

    room: str
    writes: bool


def has_draft(name: str) -> bool:
    """Return whether a collaboration room has a shared draft, or only shows who is present.

    Documents with secrets have no shared draft, because others could read the secrets before they
    are encrypted.
    """
    about, _, ref = name.partition("/")
    kind = KINDS.get(ref.partition("/")[0] if about == NEW else about)
    return about in (JOB, NEW) if kind is None else not kind.secret_fields


async def room_access(services: Services, caller: Caller, name: str) -> RoomAccess:
    """Return a caller's access to a collaboration room.

    Room names are `job/ID`, `run/ID`, `KIND/NAME`, `new/KIND/TOKEN` and `page/...`.

    Raises:
        Refusal: the resource does not exist, or the caller may not see it.
        Refused: the caller may not create the new resource, or may not ping a heartbeat job.
        InvalidDocument: the name is not a valid room name.
    """
    about, _, ref = name.partition("/")
    access = access_of(caller)
    if len(name) > NAME_MAX or not ref:
        raise invalid(
            "room",
            f"{name[:60]!r} is not a valid room name",
            "job/ID, run/ID, KIND/NAME or page/NAME",
        )
    if about == PAGE:
        return RoomAccess(name, writes=False)
    if about in (JOB, RUN):
        if about == RUN:
            return RoomAccess(f"{RUN}/{(await find_execution(services, ref))['id']}", writes=False)
        job = find_job(services, ref)
        # its draft may contain its ping key
        if job.spec.runs_elsewhere and not may_ping(access, job):
            raise forbidden(caller, Need("job:trigger", job.namespace))
        noun = "workflow" if job.spec.is_workflow else JOB
        return RoomAccess(
            f"{JOB}/{job.id}", job.namespace in access.namespaces_with(f"{noun}:update")
        )
    if about == NEW:
        noun, _, token = ref.partition("/")
        new_kind = KINDS.get(noun)
        if not _TOKEN.fullmatch(token) or not (new_kind or noun in NON_KIND_DOCUMENTS):
            raise invalid(
                "room",
                f"{name[:60]!r} is not a valid room name",
                "use new/KIND/ followed by at least 16 letters or digits",
            )
        permission = new_kind.permission("create") if new_kind else f"{noun}:create"
        if not access.namespaces_with(permission):
            raise forbidden(caller, Need(permission), anywhere=True)
        return RoomAccess(name, writes=True)
    kind = KINDS.get(about)
    if kind is None:
        raise invalid(
            "room",
            f"there is no resource kind {about[:40]!r}",
            "use a kind listed by GET /api/v1/kinds",
        )
    resource = find_resource(services, kind, ref)
    namespaces = access.namespaces_with(kind.permission("update"))
    writes = resource.namespace in namespaces if resource.namespace else namespaces.is_everywhere
    return RoomAccess(
        "/".join(filter(None, (kind.name, resource.namespace, resource.name))), writes
    )
