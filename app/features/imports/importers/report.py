"""Plans an import: decides the outcome of each exported item, for any source system."""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from itertools import islice
from typing import Final, Literal

from msgspec import structs

from app.features.imports.importers.crontab.origins import without_copied_edits
from app.features.imports.importers.files import ImportFile
from app.features.imports.importers.importer import (
    ORIGIN,
    ORIGIN_TAGS,
    SOURCE,
    Importer,
    ImportOptions,
    Matches,
    Scope,
    SourceJob,
    importers,
)
from app.features.imports.importers.job_names import JobNames
from app.features.imports.importers.placement import JobPlacement
from app.features.imports.importers.reimport import ReimportPlan, plan_reimport
from app.features.imports.importers.schedule_comparison import (
    NO_FIRE_TIMES,
    ScheduleComparison,
    compare_job,
    upcoming_clock_changes,
)
from app.features.imports.importers.source_defaults import with_source_defaults
from app.features.imports.importers.source_fields import describe_unused
from engine.core import limits
from engine.core.clock import rfc3339
from engine.core.errors import InvalidDocument, Problem
from engine.core.ids import Instant, JobId
from engine.model.jobs.defaults import Defaults
from engine.model.jobs.document import parse_job
from engine.model.jobs.job import Document, Job, JobSpec, unsaved_job
from engine.model.jobs.job_document import job_document
from engine.timing.parse import MANUALLY, depends_on_job_id, is_reboot
from engine.timing.schedule import Schedule

_TIMING_ATTRIBUTES: Final = {
    "schedule": "schedule",
    "timezone": "timezone",
    "dialect": "dialect",
    "dst": "dst",
    "starts_at": "starts_us",
    "ends_at": "ends_us",
}
"""The `JobSpec` attribute for each document field that determines the fire times."""
_ORIGIN_PATHS: Final = {("tags", name) for name in ORIGIN_TAGS}
_TIMES_NEED_ID: Final = "its exact fire times derive from its job ID: see the job after the import"

Outcome = Literal["equal", "differs", "refused", "known", "changed", "conflict", "gone"]
EQUAL: Final = "equal"
DIFFERS: Final = "differs"
REFUSED: Final = "refused"
KNOWN: Final = "known"
CHANGED: Final = "changed"
CONFLICT: Final = "conflict"
GONE: Final = "gone"


@dataclass(frozen=True, slots=True, kw_only=True)
class ImportItem:
    """One item of an export, and the outcome of importing it.

    Attributes:
        source_job: the item as the importer read it.
        outcome: `equal` and `differs` create a job. For an existing job it is `known` (unchanged),
            `changed` (in the source), `conflict` (with edits in Chronos) or `gone` (not in
            this file).
        job: the job's name within its namespace.
        document: the definition of the job to create.
        times: the next fire times in Chronos and in the source system.
        differs: how the job behaves differently from the original.
        existing_job: the job from an earlier import of the item; `reimport` says how it is updated.
    """

    source_job: SourceJob
    outcome: Outcome
    job: str = ""
    document: Document | None = None
    times: ScheduleComparison = NO_FIRE_TIMES
    differs: tuple[str, ...] = ()
    existing_job: Job | None = None
    reimport: ReimportPlan = field(default_factory=ReimportPlan)

    def with_refusal(self, problem: Problem) -> ImportItem:
        """Return a copy of this import item marked as refused because of `problem`."""
        reason = f"{problem.field}: {problem.reason}" if problem.field else problem.reason
        source_job = replace(self.source_job, reason=reason, hint=problem.hint)
        return ImportItem(source_job=source_job, outcome=REFUSED)


def read_source_jobs(
    importer: Importer,
    files: Sequence[ImportFile],
    options: ImportOptions,
    *,
    may_be_empty: bool = False,
) -> list[SourceJob]:
    """Read all scheduled items from the files of an export.

    Raises:
        InvalidDocument: a file cannot be read, or the files have no items or too many.
    """
    source_jobs = list(islice(importer.read(files, options), limits.IMPORT_JOBS.maximum + 1))
    if len(source_jobs) > limits.IMPORT_JOBS.maximum:
        reason = f"has more than {limits.IMPORT_JOBS.maximum} {importer.things}"
        raise InvalidDocument([Problem(files[0].name, reason, "split it into smaller files")])
    if not (source_jobs or may_be_empty):
        raise empty_export_error(importer, files)
    return source_jobs


def empty_export_error(importer: Importer, files: Sequence[ImportFile]) -> InvalidDocument:
    """Return the error for an export in which there is nothing to import."""
    hint = f"create the export with: {importer.export[0]}"
    name = files[0].name if files else "file"
    return InvalidDocument([Problem(name, f"has no {importer.things}", hint)])


@dataclass(frozen=True, slots=True, kw_only=True)
class ExistingJobs:
    """The contents of the target namespace before an import, and the import's settings.

    Attributes:
        jobs: all jobs in the namespace.
        imported: the last imported definition of each imported job, by ID; see
            `imported_baselines`.
        placement: where the imported jobs run, if the user specified it.
        has_placement: whether the location is settled, so that the user need not specify it.
        overwrite: whether the source wins when users changed the same field.
        defaults: the values for fields that a job document leaves out.
        scope: the crontabs that the import covers.
    """

    jobs: Sequence[Job] = ()
    imported: Mapping[JobId, Document] = field(default_factory=dict)
    placement: JobPlacement | None = None
    has_placement: bool = True
    overwrite: bool = False
    defaults: Defaults = field(default_factory=Defaults)
    scope: Scope = field(default_factory=Scope)

    def before(self, job: Job) -> Document:
        """Return a job's last imported definition, or its current one if that is unknown."""
        return self.imported.get(job.id) or job_document(job)

    def has_same_placement(self, job: Job) -> bool | None:
        """Return whether a job was imported to run where this import's jobs do; None if unknown."""
        return True if self.placement is None else self.placement.runs(self.before(job))


def plan_import(
    system: str,
    source_jobs: Sequence[SourceJob],
    *,
    namespace: str,
    enabled: bool,
    present: ExistingJobs,
    now: Instant,
) -> list[ImportItem]:
    """Return the outcome of each exported item, followed by jobs no longer in the export.

    Args:
        system: the name of the importer that read the items.
        source_jobs: the items, in order.
        namespace: the namespace for the jobs.
        enabled: whether to enable the jobs that are enabled in the source system.
        present: the current contents of the namespace.
        now: the instant from which fire times are compared.
    """
    importer = importers.get(system)
    earlier = {job.id: job for job in present.jobs if job.spec.tags.get(SOURCE) == system}
    if importer.match:
        baselines = {job.id: present.before(job) for job in earlier.values()}
        matches = importer.match(source_jobs, baselines, present.scope)
    else:
        matches = _match_by_name(source_jobs, earlier.values(), importer, present)
    names = {name: earlier[job_id].name for job_id, name in matches.gone.items()}
    names |= {item.name: earlier[job_id].name for item, job_id in matches.items if job_id}
    imported_names = set(names)
    new_names = JobNames(job.name for job in present.jobs)
    chosen: list[tuple[SourceJob, Job | None]] = []
    for original, job_id in matches.items:
        same = earlier[job_id] if job_id else None
        if original.document is None:
            chosen.append((original, same))
            continue
        name = same.name if same else new_names.allocate(original.document, original.other_name)
        names[original.name] = name
        needs = tuple(
            dependency for dependency in original.needs if dependency not in imported_names
        )
        source_job = replace(original, document=original.document | {"name": name}, needs=needs)
        chosen.append((source_job, same))
    items: dict[int, ImportItem] = {}
    timings: dict[str, Document] = {}
    # A job that follows another job's fire times is planned after that job.
    for index in sorted(range(len(chosen)), key=lambda index: bool(chosen[index][0].timing_from)):
        source_job, same = chosen[index]
        if source_job.document is None:
            notes = [f"check the job {same.name} from an earlier import"] if same else []
            items[index] = ImportItem(source_job=_with_notes(source_job, notes), outcome=REFUSED)
            if same:
                timings[source_job.name] = _shared_timing(same.spec)
            continue
        document = {
            "tags": {SOURCE: system, ORIGIN: source_job.name},
            **with_source_defaults(_with_job_names(source_job.document, names)),
            **timings.get(source_job.timing_from, {}),
            "namespace": namespace,
            "enabled": enabled and not source_job.is_off,
        }
        if str(document.get("starts_at") or "9") <= str(rfc3339(now)):
            del document["starts_at"]  # a start time in the past has no effect
        if same and importer.stays and source_job.name == importer.origin(present.before(same)):
            # only its position in the file has changed
            document["description"] = same.spec.description
        source_job, document = _completed(
            source_job, document, present.before(same) if same else None
        )
        item = items[index] = _classify(source_job, document, same, present, now)
        if same:
            changes = {change.field: change.incoming for change in item.reimport.changes}
            timings[source_job.name] = {
                name: changes.get(name, value) for name, value in _shared_timing(same.spec).items()
            }
    gone = [earlier[job_id] for job_id in matches.gone]
    parents = _imported_parents(gone, present)
    timings_by_job = {same.name: timings[source_job.name] for source_job, same in chosen if same}
    return [items[index] for index in range(len(chosen))] + [
        _removed_item(matches.gone[job.id], job, _timing_differences(job, parents, timings_by_job))
        for job in gone
    ]


def _completed(
    source_job: SourceJob, document: Document, before: Document | None
) -> tuple[SourceJob, Document]:
    """Return an item and its definition, with the values that an existing job keeps."""
    if source_job.finish:
        document = source_job.finish(document, before)
    kept = {name: before[name] for name in source_job.defaults} if before else {}
    if (zone := kept.get("timezone")) and zone != document["timezone"]:
        note = f"keeps its time zone {zone}; to change it, set the time zone of the import"
        source_job = _with_notes(source_job, [note])
    return source_job, document | kept


def _shared_timing(spec: JobSpec) -> Document:
    """Return the fields that a dependent job copies, so that both jobs fire at the same times."""
    return {name: str(getattr(spec, name)) for name in ("schedule", "timezone", "dialect", "dst")}


def _imported_parents(jobs: Iterable[Job], present: ExistingJobs) -> dict[str, str]:
    """Return the job whose timing each dependent job copied when it was imported, by job name."""
    return {
        job.name: parent
        for job in jobs
        if job.spec.depends_on
        for parent in (present.before(job).get("dependencies") or {}).get("depends_on", ())
        if f"{job.namespace}/{parent}" in job.spec.depends_on
    }


def _timing_differences(
    job: Job, parents: Mapping[str, str], timings: Mapping[str, Document]
) -> tuple[str, ...]:
    """Report a dependent job that is not in the file and no longer fires with its ancestor.

    Args:
        job: a job from an earlier import.
        parents: the parent of each dependent job that is not in the file.
        timings: the timing that each job in the file has after the import, by job name.
    """
    ancestor = job.name
    while ancestor in parents:  # dependencies have no cycles
        ancestor = parents[ancestor]
    own = _shared_timing(job.spec)
    theirs = {name: text for name, text in timings.get(ancestor, {}).items() if text != own[name]}
    if not theirs:
        return ()
    kept = " and ".join(f"the {name} {own[name]}" for name in theirs)
    changed = " and ".join(f"whose {name} is {text}" for name, text in theirs.items())
    return (f"keeps {kept}, but depends on {ancestor}, {changed}: import them together",)


def _match_by_name(
    source_jobs: Sequence[SourceJob],
    earlier: Iterable[Job],
    importer: Importer,
    present: ExistingJobs,
) -> Matches:
    """Find the existing job of each exported item by its name in the source system.

    A job that does not specify where it runs may come from another machine, so it only matches an
    identical item.
    """
    jobs_by_origin = defaultdict[str, list[Job]](list)
    for job in earlier:
        if present.has_same_placement(job) is not False:
            jobs_by_origin[importer.origin(present.before(job))].append(job)
    matches = [
        jobs_by_origin[source_job.name].pop(0) if jobs_by_origin.get(source_job.name) else None
        for source_job in source_jobs
    ]
    for stays in importer.stays:
        alike = defaultdict[str, list[tuple[str, Job]]](list)
        for name, jobs in jobs_by_origin.items():
            alike[stays(name)] += [(name, job) for job in jobs if present.has_same_placement(job)]
        for index, source_job in enumerate(source_jobs):
            if (
                matches[index] is None
                and source_job.document
                and (same := alike.get(stays(source_job.name)))
            ):
                name, job = same.pop(0)
                jobs_by_origin[name].remove(job)
                matches[index] = job
    return Matches(
        [(item, job.id if job else None) for item, job in zip(source_jobs, matches, strict=True)],
        {job.id: name for name, jobs in jobs_by_origin.items() for job in jobs},
    )


def _removed_item(name: str, job: Job, differs: tuple[str, ...]) -> ImportItem:
    """Report a job that is not in the file, which may be only one part of the export."""
    source_job = SourceJob(
        name=name,
        schedule=job.spec.schedule,
        reason="was imported earlier, but is not in this file",
        hint="this is expected if you import in parts; otherwise check whether it is still needed",
    )
    return ImportItem(source_job=source_job, outcome=GONE, job=job.name, differs=differs)


def _with_notes(source_job: SourceJob, notes: Iterable[str]) -> SourceJob:
    return replace(source_job, notes=(*source_job.notes, *notes))


def refuse_unmet_dependencies(items: Sequence[ImportItem]) -> list[ImportItem]:
    """Return the import's items, refusing those that depend on one that is not imported."""
    result = list(items)
    available = Counter(item.source_job.name for item in result if item.job)
    dependents = defaultdict[str, list[int]](list)
    for index, item in enumerate(result):
        for name in item.source_job.needs:
            dependents[name].append(index)
    missing = [name for name in dependents if not available[name]]
    while missing:
        name = missing.pop()
        for index in dependents.pop(name, ()):
            if (item := result[index]).document:
                reason = f"depends on {name}, which is not imported"
                result[index] = item.with_refusal(Problem("", reason, "fix that item first"))
                available[item.source_job.name] -= 1
                if not available[item.source_job.name]:
                    missing.append(item.source_job.name)
    return result


def _with_job_names(document: Document, names: Mapping[str, str]) -> Document:
    """Replace the source system's names in an imported job's dependencies and steps.

    They become the names of the jobs in Chronos.
    """
    updated = dict(document)
    if waits := updated.get("dependencies"):
        updated["dependencies"] = [names.get(dependency, dependency) for dependency in waits]
    steps = (updated.get("dispatch") or {}).get("workflow")
    for node in steps["nodes"].values() if steps else ():
        if node["type"] == "job":
            node["config"]["job"] = names.get(node["config"]["job"], node["config"]["job"])
    return updated


def _classify(
    source_job: SourceJob, document: Document, job: Job | None, present: ExistingJobs, now: Instant
) -> ImportItem:
    """Decide an import's outcome by comparing the original's behaviour with the new job's."""
    try:
        spec, _ = parse_job(document, defaults=present.defaults)
        schedule = spec.fires("", None)
    except InvalidDocument as error:
        return ImportItem(source_job=source_job, outcome=REFUSED).with_refusal(error.problems[0])
    if (
        schedule.next_after(now) is None
        and spec.schedule != MANUALLY
        and not is_reboot(spec.schedule)
    ):
        over = Problem("", "the schedule has no future fire times", "no action is needed")
        return ImportItem(source_job=source_job, outcome=REFUSED).with_refusal(over)
    source_job = _with_clock_change_remarks(source_job, schedule, now)
    differs = tuple(filter(None, (*source_job.differs, describe_unused(source_job.sources))))
    if job is not None:
        # Only --overwrite turns the HTTP job of a crontab line into a command, or the reverse.
        is_converted = source_job.line and job.spec.calls_a_url != spec.calls_a_url
        base = None if is_converted else present.imported.get(job.id)
        if base and source_job.line:
            base = without_copied_edits(base, job_document(unsaved_job(spec)))
        reimport = plan_reimport(
            job,
            base,
            document,
            spec,
            now=now,
            overwrite=present.overwrite,
            has_place=present.has_placement,
        )
        # Completing the record of a job's origin is not a change in the source.
        paths = {change.path for change in reimport.changes}
        is_changed = paths - {*_ORIGIN_PATHS, ("description",)} if paths & _ORIGIN_PATHS else paths
        outcome: Outcome = CONFLICT if reimport.conflicts else CHANGED if is_changed else KNOWN
        kept_note = (
            f"these edits made in Chronos are kept: {', '.join(reimport.local_changes)}"
            if reimport.local_changes
            else ""
        )
        return ImportItem(
            source_job=_with_notes(source_job, differs),
            outcome=outcome,
            job=job.name,
            times=compare_job(_with_new_timing(job, spec, reimport), job.id, source_job.fires, now),
            differs=(kept_note,) if kept_note else (),
            existing_job=job,
            reimport=reimport,
        )
    times = compare_job(spec, None, source_job.fires, now)
    if times.difference:
        differs = (times.difference, *differs)
    if depends_on_job_id(spec.schedule):
        source_job = _with_notes(source_job, [_TIMES_NEED_ID])
    return ImportItem(
        source_job=source_job,
        outcome=DIFFERS if differs else EQUAL,
        job=document["name"],
        document=document,
        times=times,
        differs=differs,
    )


def _with_clock_change_remarks(
    source_job: SourceJob, schedule: Schedule, now: Instant
) -> SourceJob:
    """Add the remarks about clock changes that affect the job's fire times."""
    skipped, repeated = source_job.skipped_time_remark, source_job.repeated_time_remark
    if not (skipped or repeated):
        return source_job
    remarks = (
        skipped if change.after_s > change.before_s else repeated
        for change in upcoming_clock_changes(schedule, now)
        if change.times
    )
    return replace(source_job, remarks=(*source_job.remarks, *filter(None, remarks)))


def _with_new_timing(job: Job, imported: JobSpec, reimport: ReimportPlan) -> JobSpec:
    """Return an existing job's spec with the timing changes that the import applies."""
    changed = filter(None, (_TIMING_ATTRIBUTES.get(change.field) for change in reimport.changes))
    return structs.replace(job.spec, **{name: getattr(imported, name) for name in changed})


def remarks_of(items: Iterable[ImportItem]) -> list[str]:
    """Return the distinct remarks about the items that are, or will become, jobs."""
    remarks = (remark for item in items if item.job for remark in item.source_job.remarks)
    return list(dict.fromkeys(remarks))


def counts_of(items: Iterable[ImportItem]) -> dict[str, int]:
    """Count the import items with each outcome, in display order."""
    counts = dict.fromkeys((EQUAL, DIFFERS, REFUSED, KNOWN, CHANGED, CONFLICT, GONE), 0)
    for item in items:
        counts[item.outcome] += 1
    return counts
