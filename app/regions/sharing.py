"""What regions share of this cluster: which things, and what they tell each other of one."""

from __future__ import annotations

from collections.abc import Mapping
from fnmatch import fnmatchcase
from typing import Any, Final
from zlib import crc32

import msgspec
from msgspec import structs

from engine.core.errors import ChronosError, InvalidDocument
from engine.federation.placing import Placements, Placing, choose
from engine.model.asked import shown_options
from engine.model.calendar import Calendar
from engine.model.document import job_document, parse_job
from engine.model.job import Document, Job, JobSpec
from engine.model.kinds import KINDS
from engine.model.redaction import redacted_body
from engine.model.resource import CONNECTION, PLACEMENT, SECRET, Resource, as_written
from engine.state.replicas import CALENDAR, JOB, SHARED, Thing
from engine.state.view import View

OF_ITS_OWN: Final = (CONNECTION, SECRET, "exception")
"""Kinds that each region has for itself: where it reaches things, and what is allowed there."""
TIMES: Final = (
    *("schedule", "timezone", "dialect", "dst", "starts_at", "ends_at", "calendar", "on_closed"),
)
"""What says when a job fires."""
HERE: Final = frozenset(
    {"version", "created_at", "updated_at", "updated_by", "next_run", "last_run"}
)
"""What of a job's document differs between regions."""
UNSHOWN: Final = ("id", "written", "ping")
"""What of a job's document people neither read nor write."""
SETTINGS: Final = Placing()
"""How everything else is shared."""
EACH: Final = "all_clusters"
_PARTS: Final = 1 << 20


class HoldsSecret(ChronosError):
    """A document has a secret in its text, and stays in its region."""


class Sharing:
    """Which things of this cluster regions share; as placements are at one time.

    Args:
        view: where they are known, and what regions agreed on, by which it is known whose one is.
    """

    def __init__(self, view: View):
        self._where = view.whereabouts
        self.here = self._where.region
        self._members = view.register.value.members
        placements = view.resources(PLACEMENT)
        self._placements = Placements(placements)
        self._namespaces = [one.body.get("namespaces", ("*",)) for one in placements]
        self.is_any = bool(self.here and placements)
        self.scope = self.here, {one.name: one.body for one in placements}
        """Changes whenever other resources may have become shared."""

    def rule(self, key: str, tags: Mapping[str, str] | None = None) -> Placing | None:
        """How regions share a thing, if they do; `tags` are those of a job."""
        kind, namespace, _ = key.split("/", 2)
        if not self.here:
            return None
        if kind == JOB:
            spec = JobSpec(name="-", schedule="-", namespace=namespace, tags=dict(tags or {}))
            return self._placements.placing_of(spec)
        if kind == PLACEMENT or (kind == CALENDAR and self.is_any):
            return SETTINGS
        known = KINDS.get(kind)
        if known is None or known.is_global or known.guard or kind in OF_ITS_OWN:
            return None
        is_shared = any(
            fnmatchcase(namespace, pattern) for patterns in self._namespaces for pattern in patterns
        )
        return SETTINGS if is_shared else None

    def wants_copy(self, rule: Placing) -> bool:
        """Whether this region takes a copy of a job that it does not have yet."""
        return not rule.regions or any(fnmatchcase(self.here, name) for name in rule.regions)

    def part(self, rule: Placing) -> int:
        """What the generation of a job has of this region, where each runs it.

        So the run of a fire time has another id in each of them.
        """
        return (crc32(self.here.encode()) % _PARTS + 1) * SHARED if rule.runs == EACH else 0

    def is_owner(self, key: str, thing: Thing | None, rule: Placing) -> bool:
        """Whether a job is this region's; of one that is gone, by what its placement says."""
        choice = self._where.choice(thing) if isinstance(thing, Job) else None
        choice = choice or choose(rule, key.partition("/")[2], self._members)
        return choice.owner == self.here


def tags_of(thing: Thing | None) -> Mapping[str, str]:
    """Those of a job."""
    return thing.spec.tags if isinstance(thing, Job) else {}


def generation_of(thing: Thing | None) -> int:
    """That which a job has in all regions."""
    return thing.generation % SHARED if isinstance(thing, Job) else 0


def body_of(thing: Thing) -> Document:
    """The document of a thing without what differs between regions, as JSON gives it back.

    Raises:
        HoldsSecret: there is a secret in it.
    """
    if isinstance(thing, Job):
        body = job_document(thing)
        _check_secrets(thing, body)
        body = {name: value for name, value in body.items() if name not in HERE}
        if thing.spec.written:
            body["written"] = thing.spec.written
        if thing.ping_key:  # under the name of a read-only field, which earlier releases ignore
            body["ping"] = thing.ping_key
    elif isinstance(thing, Resource):
        if thing.sealed:
            raise HoldsSecret(f"holds a secret: {', '.join(thing.sealed)}")
        body = as_written(thing)
    else:
        body = msgspec.to_builtins(thing)
        for name in ("version", "updated_at", "updated_by"):
            del body[name]
    found: Document = msgspec.json.decode(msgspec.json.encode(body))
    return found


def _check_secrets(job: Job, document: Document) -> None:
    """Refuse a job of which not all is in its document, since something is hidden there.

    Raises:
        HoldsSecret: so it is.
    """
    try:
        spec, _ = parse_job(document)
    except InvalidDocument as error:
        raise HoldsSecret(f"holds a secret: {error.problems[0].field}") from None
    if structs.replace(spec, written=job.spec.written) != job.spec:
        raise HoldsSecret("holds a secret in its URL or headers")
    for part in job.spec.parts:
        if redacted_body(part.webhook.body) != part.webhook.body:
            raise HoldsSecret("holds a secret in its body")
        options = part.target.options if part.target else {}
        if shown_options(options) != options:
            raise HoldsSecret(f"holds a secret in its {part.protocol}")


def public(body: Document | None) -> Document | None:
    """A document without what only regions tell each other."""
    return body and {name: value for name, value in body.items() if name not in UNSHOWN}


def calendar_in(body: Document) -> Calendar:
    """The calendar that another region told of."""
    return msgspec.convert(body, Calendar)


def job_in(body: Document) -> tuple[Document, tuple[str, ...]]:
    """The document of a job that another region told of, and what of it somebody wrote."""
    document: dict[str, Any] = {name: one for name, one in body.items() if name != "written"}
    return document, tuple(body.get("written", ()))


def is_named(key: str, body: Document | None) -> bool:
    """Whether a document is of the thing as which it was told: only that is known to be shared."""
    if body is None:
        return True
    kind = key.partition("/")[0]
    return key == f"{kind}/{body.get('namespace') or ''}/{body.get('name')}"


def differs_in_time(one: Document, other: Document) -> bool:
    """Whether jobs of two documents fire at other times."""
    return any(one.get(name) != other.get(name) for name in TIMES)
