"""What becomes of each thing that another system exports: the same for all systems."""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from itertools import count, islice
from typing import Final, Literal, TypeAlias

from app.importers.again import Again, compared_again
from app.importers.comparing import NEVER, Compared, compared
from app.importers.files import File
from app.importers.importer import ORIGIN, SOURCE, Found, Importer, Options, importers
from app.importers.places import Place
from engine.core.clock import rfc3339
from engine.core.errors import InvalidDocument, Problem
from engine.core.ids import Instant, JobId
from engine.model.document import Defaults, job_document, parse_job
from engine.model.job import Document, Job
from engine.timing.parse import MANUALLY, is_reboot

ITEMS_MAX: Final = 5_000
"""All become jobs in one entry of the log."""
_NOT_IN_NAMES: Final = re.compile(r"[^A-Za-z0-9._-]+")
_NAME_MAX: Final = 120

Outcome: TypeAlias = Literal["equal", "differs", "refused", "known", "changed", "conflict", "gone"]
EQUAL: Final = "equal"
DIFFERS: Final = "differs"
REFUSED: Final = "refused"
KNOWN: Final = "known"
CHANGED: Final = "changed"
CONFLICT: Final = "conflict"
GONE: Final = "gone"


@dataclass(frozen=True, slots=True, kw_only=True)
class Item:
    """One thing, and what becomes of it.

    Attributes:
        found: as the reader found it.
        outcome: `equal` and `differs` become jobs. The others are jobs: `known` as they are,
            `changed` there since, in `conflict` with what people changed here, or `gone` there.
        job: the name of the job within its namespace.
        document: of a job that is to be created.
        times: when it starts here and there.
        differs: how the job behaves otherwise.
        same: the job that was made of it before, and `again` what becomes of that.
    """

    found: Found
    outcome: Outcome
    job: str = ""
    document: Document | None = None
    times: Compared = NEVER
    differs: tuple[str, ...] = ()
    same: Job | None = None
    again: Again = field(default_factory=Again)

    def refused(self, problem: Problem) -> Item:
        """The same as a thing that the cluster does not take."""
        reason = f"{problem.field}: {problem.reason}" if problem.field else problem.reason
        found = replace(self.found, reason=reason, hint=problem.hint)
        return Item(found=found, outcome=REFUSED)


def things_of(importer: Importer, files: Sequence[File], options: Options) -> list[Found]:
    """All things in some files.

    Raises:
        InvalidDocument: a file cannot be read, or there are none, or too many.
    """
    found = list(islice(importer.read(files, options), ITEMS_MAX + 1))
    if len(found) > ITEMS_MAX:
        reason = f"has more than {ITEMS_MAX} {importer.things}"
        raise InvalidDocument([Problem(files[0].name, reason, "divide it")])
    if not found:
        hint = f"export it there: {importer.export[0]}"
        name = files[0].name if files else "file"
        raise InvalidDocument([Problem(name, f"has no {importer.things}", hint)])
    return found


@dataclass(frozen=True, slots=True, kw_only=True)
class Present:
    """What a namespace has before an import.

    Attributes:
        jobs: all of them.
        imported: what was imported of those that were, by their ids; see `imported_as`.
        place: where the things run, if somebody said it.
        has_place: whether nobody need say it any more.
        overwrite: whether the source decides where people changed the same.
        defaults: what a job gets where its document says nothing.
    """

    jobs: Sequence[Job] = ()
    imported: Mapping[JobId, Document] = field(default_factory=dict)
    place: Place | None = None
    has_place: bool = True
    overwrite: bool = False
    defaults: Defaults = field(default_factory=Defaults)

    def before(self, job: Job) -> Document:
        """What was imported of a job; where nobody knows that, what it is."""
        return self.imported.get(job.id) or job_document(job)

    def runs_there(self, job: Job) -> bool | None:
        """Whether a job was imported to run where these things do; None if that is not known."""
        return True if self.place is None else self.place.runs(self.before(job))


def report_of(
    system: str,
    things: Sequence[Found],
    *,
    namespace: str,
    enabled: bool,
    present: Present,
    now: Instant,
) -> list[Item]:
    """What becomes of each thing, and then what is gone.

    Args:
        system: the name of the importer that found them.
        things: in their order.
        namespace: of the jobs.
        enabled: whether these fire at once, where the things did.
        present: what the namespace has already.
        now: from when on fire times are compared.
    """
    importer, known = importers.get(system), defaultdict[str, list[Job]](list)
    for job in present.jobs:
        # An equal line of another machine is another thing.
        if job.spec.tags.get(SOURCE) == system and present.runs_there(job) is not False:
            known[importer.origin(present.before(job))].append(job)
    names = {thing: same[0].name for thing, same in known.items()}
    taken, chosen = {job.name for job in present.jobs}, list[tuple[Found, Job | None]]()
    for one, same in zip(things, _matched(things, known, importer, present), strict=True):
        if one.document is None:
            chosen.append((one, same))
            continue
        name = same.name if same else _free(str(one.document["name"]), taken)
        names[one.name] = name
        needs = tuple(other for other in one.needs if other not in known)
        found = replace(one, document=one.document | {"name": name}, needs=needs)
        chosen.append((found, same))
    items: list[Item] = []
    for found, same in chosen:
        if found.document is None:
            items.append(Item(found=found, outcome=REFUSED))
            continue
        document = {
            "tags": {SOURCE: system, ORIGIN: found.name},
            **_renamed(found.document, names),
            "namespace": namespace,
            "enabled": enabled and not found.is_off,
        }
        if str(document.get("starts_at") or "9") <= str(rfc3339(now)):
            del document["starts_at"]  # it says nothing any more
        if same and importer.stays and found.name == importer.origin(present.before(same)):
            document["description"] = same.spec.description  # only its place there is another
        items.append(_judged(found, document, same, present, now))
    return items + [_gone(name, job) for name, jobs in known.items() for job in jobs]


def _matched(
    things: Sequence[Found], known: dict[str, list[Job]], importer: Importer, present: Present
) -> list[Job | None]:
    """The job that was made of each thing, which is no more among the `known` ones then.

    One that does not say where it runs may be of another machine, and only an equal thing is it.
    """
    found = [known[one.name].pop(0) if known.get(one.name) else None for one in things]
    for stays in importer.stays:
        alike = defaultdict[str, list[tuple[str, Job]]](list)
        for name, jobs in known.items():
            alike[stays(name)] += [(name, job) for job in jobs if present.runs_there(job)]
        for at, one in enumerate(things):
            if found[at] is None and one.document and (same := alike.get(stays(one.name))):
                name, job = same.pop(0)
                known[name].remove(job)
                found[at] = job
    return found


def _gone(name: str, job: Job) -> Item:
    found = Found(
        name=name,
        schedule=job.spec.schedule,
        reason="is a job, and the export has it no more",
        hint=f"if it is over: chronosctl job delete {job.namespace}/{job.name}",
    )
    return Item(found=found, outcome=GONE, job=job.name)


def settled(items: Sequence[Item]) -> list[Item]:
    """The same, with what needs a thing that is not carried over refused, too."""
    left = list(items)
    while True:
        there = {item.found.name for item in left if item.job}
        lost = {
            place: lacking
            for place, item in enumerate(left)
            if item.document and (lacking := [*{*item.found.needs}.difference(there)])
        }
        if not lost:
            return left
        for place, lacking in lost.items():
            reason = f"needs {lacking[0]}, which is not carried over"
            left[place] = left[place].refused(Problem("", reason, "mend that first"))


def _renamed(document: Document, names: Mapping[str, str]) -> Document:
    """A document whose dependencies and steps name jobs, and not the things that they were."""
    given = dict(document)
    if waits := given.get("dependencies"):
        given["dependencies"] = [names.get(one, one) for one in waits]
    steps = (given.get("dispatch") or {}).get("workflow")
    for node in steps["nodes"].values() if steps else ():
        if node["type"] == "job":
            node["config"]["job"] = names.get(node["config"]["job"], node["config"]["job"])
    return given


def _free(wanted: str, taken: set[str]) -> str:
    """A name for a job, with a number behind it where it is taken; it is taken from here on."""
    name = _NOT_IN_NAMES.sub("-", wanted).strip("-._")[:_NAME_MAX] or "job"
    names = (name if number == 1 else f"{name}-{number}" for number in count(1))
    chosen = next(one for one in names if one not in taken)
    taken.add(chosen)
    return chosen


def _judged(
    found: Found, document: Document, job: Job | None, present: Present, now: Instant
) -> Item:
    """Compare what a thing did with what its job will do."""
    try:
        spec, _ = parse_job(document, defaults=present.defaults)
        schedule = spec.fires("", None)
    except InvalidDocument as error:
        return Item(found=found, outcome=REFUSED).refused(error.problems[0])
    times = compared(schedule, found.fires, spec.timezone, now)
    if not times.here and spec.schedule != MANUALLY and not is_reboot(spec.schedule):
        over = Problem("", "is over: it does not start any more", "nothing is to be done")
        return Item(found=found, outcome=REFUSED).refused(over)
    if job is not None:
        again = compared_again(
            job,
            present.imported.get(job.id),
            document,
            spec,
            now=now,
            overwrite=present.overwrite,
            has_place=present.has_place,
        )
        outcome: Outcome = CONFLICT if again.conflicts else CHANGED if again.changes else KNOWN
        kept = f"was changed here, and stays: {', '.join(again.kept)}" if again.kept else ""
        return Item(
            found=found,
            outcome=outcome,
            job=job.name,
            times=times,
            differs=(kept,) if kept else (),
            same=job,
            again=again,
        )
    differs = (times.how, *found.differs) if times.how else found.differs
    return Item(
        found=found,
        outcome=DIFFERS if differs else EQUAL,
        job=document["name"],
        document=document,
        times=times,
        differs=differs,
    )


def counts_of(items: Iterable[Mapping[str, str]]) -> dict[str, int]:
    """How many have each outcome, in the order in which people read them."""
    found = dict.fromkeys((EQUAL, DIFFERS, REFUSED, KNOWN, CHANGED, CONFLICT, GONE), 0)
    for item in items:
        found[item["outcome"]] += 1
    return found
