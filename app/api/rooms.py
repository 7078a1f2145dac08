"""The names of rooms: what each is about, who may come in, and who may write there."""

from __future__ import annotations

import re
from typing import Final, NamedTuple

from app.api.problems import invalid, not_found
from app.api.resources import find_resource
from app.api.routes.executions import find_execution
from app.gate.refused import forbidden
from app.services import Services
from app.visible.capabilities import may_ping
from engine.guard.caller import Caller, access_of
from engine.guard.need import Need
from engine.model.kinds import KINDS

JOB: Final = "job"
RUN: Final = "run"
PAGE: Final = "page"
NEW: Final = "new"
OWN: Final = {JOB: JOB, "workflow": "workflow"}
"""What has documents and is no kind, by its permissions."""
_TOKEN: Final = re.compile(r"[A-Za-z0-9_-]{16,64}")
NAME_MAX: Final = 300


class Seat(NamedTuple):
    """Of somebody in a room.

    Attributes:
        room: its name, however they called it.
        writes: whether edits of theirs count.
    """

    room: str
    writes: bool


def has_draft(name: str) -> bool:
    """Whether a document is edited in a room; in others people only see each other.

    What has secrets is written by each alone: they would be read before they are sealed.
    """
    about, _, rest = name.partition("/")
    kind = KINDS.get(rest.partition("/")[0] if about == NEW else about)
    return about in (JOB, NEW) if kind is None else not kind.secret_fields


async def seat_of(services: Services, caller: Caller, name: str) -> Seat:
    """Where somebody sits in a room: `job/ID`, `run/ID`, `KIND/NAME`, `new/KIND/TOKEN`, `page/...`.

    Raises:
        Refusal: there is no such thing, or they may not see it.
        Refused: they may not make what would be new, or may not ping a heartbeat job.
        InvalidDocument: it is the name of no room.
    """
    about, _, ref = name.partition("/")
    access = access_of(caller)
    if len(name) > NAME_MAX or not ref:
        raise invalid("room", f"{name[:60]!r} is no room", "job/ID, run/ID, KIND/NAME or page/NAME")
    if about == PAGE:
        return Seat(name, writes=False)
    if about in (JOB, RUN):
        if about == RUN:
            return Seat(f"{RUN}/{(await find_execution(services, ref))['id']}", writes=False)
        job = services.view.job(ref)
        if job is None:
            raise not_found(about, ref, "the id of one that you may see")
        if job.spec.runs_elsewhere and not may_ping(access, job):  # its draft may hold its key
            raise forbidden(caller, Need("job:trigger", job.namespace))
        noun = "workflow" if job.spec.is_workflow else JOB
        return Seat(f"{JOB}/{job.id}", job.namespace in access.where(f"{noun}:update"))
    if about == NEW:
        noun, _, token = ref.partition("/")
        known = KINDS.get(noun)
        if not _TOKEN.fullmatch(token) or not (known or noun in OWN):
            raise invalid("room", f"{name[:60]!r} is no room", "new/KIND/ and 16 letters or more")
        permission = known.permission("create") if known else f"{noun}:create"
        if not access.where(permission):
            raise forbidden(caller, Need(permission), anywhere=True)
        return Seat(name, writes=True)
    kind = KINDS.get(about)
    if kind is None:
        raise invalid("room", f"there is no kind {about[:40]!r}", "GET /api/v1/kinds has them")
    found = find_resource(services, kind, ref)
    places = access.where(kind.permission("update"))
    writes = found.namespace in places if found.namespace else places.is_everywhere
    return Seat("/".join(filter(None, (kind.name, found.namespace, found.name))), writes)
