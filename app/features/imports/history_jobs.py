"""Finds the job that an imported run belongs to, by its name or by the job's recorded origin.

A job import renames jobs and puts them in one namespace, whereas a history file has the names of
the source system. The tags `source` and `origin` connect the two.
"""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator, Mapping
from typing import Final, Literal, NamedTuple

from app.client.source_names import SourceName
from app.features.imports.importers.importer import ORIGIN, SOURCE
from engine.core.errors import Problem
from engine.model.jobs.job import Job

_ANY: Final = "*"
"""Stands for a namespace that the origin does not record, such as a Rundeck project."""
_SCHEDULE_NUMBER: Final = re.compile(r" \(\d+\)$")
"""The suffix of an origin if the item has several schedules, and so became several jobs."""
_CANDIDATES_SHOWN: Final = 5


class JobMatch(NamedTuple):
    """The job that a name stands for, and how it was found. A `problem` refuses the name's runs."""

    job: Job | None
    match: Literal["name", "origin", "mapping", "unknown", "ambiguous"]
    problem: Problem | None = None


def source_names_of(job: Job) -> Iterator[SourceName]:
    """Yield the names that an imported job's runs can have in the history of its source system."""
    system, origin = job.spec.tags.get(SOURCE), job.spec.tags.get(ORIGIN)
    if not system or not origin or system == "crontab":
        return
    if system in ("airflow", "github-actions", "systemd"):
        origin = _SCHEDULE_NUMBER.sub("", origin)
    parent, _, last = origin.rpartition("/")
    names = [origin]
    match system:
        case "kubernetes" | "eventbridge":
            yield SourceName(parent, last)
            return
        case "rundeck":
            yield SourceName(_ANY, last, parent)
        case "github-actions":  # the description is the workflow's name
            names += [job.spec.description, f".github/workflows/{origin}"]
        case "cronicle":  # the origin is the event's ID, and the description begins with its title
            title = job.spec.description.removesuffix(": from Cronicle")
            names.append(title.partition(": ")[0] if title == job.spec.description else title)
        case "systemd":
            stem = last.removesuffix(".timer")
            names += [stem, f"{stem}.service"]
        case "cloud-scheduler":
            names.append(last)
    yield from (SourceName(_ANY, name) for name in names)


class JobResolver:
    """Matches the job names of one import to jobs. It never chooses among several candidates.

    Args:
        jobs: the jobs that the caller may see.
        lookup: returns a job by its ID or `namespace/name`.
        namespace: if set, only the jobs in this namespace match.
        mapping: the job that the user chose for a name.
    """

    def __init__(
        self,
        jobs: Iterable[Job],
        lookup: Callable[[str], Job | None],
        namespace: str,
        mapping: Mapping[str, str],
    ):
        self._lookup, self.namespace, self._mapping = lookup, namespace, mapping
        self._by_origin = defaultdict[str, list[tuple[SourceName, Job]]](list)
        for job in jobs:
            if namespace in ("", job.namespace):
                for name in source_names_of(job):
                    self._by_origin[name.name].append((name, job))

    def resolve(self, source: SourceName) -> JobMatch:
        """Return the job for a name in a history file."""
        chosen = next((self._mapping[key] for key in source.keys if key in self._mapping), "")
        if chosen or source.is_id:
            return self._resolve_reference(chosen or source.name, is_mapped=bool(chosen))
        candidates = {job.id: job for job in self._with_origin(source)}
        named = self._with_name(source)
        if named:
            candidates[named.id] = named
        # Of the copies of a job in several namespaces, the row's own namespace selects one.
        jobs = [job for job in candidates.values() if job.namespace == source.namespace]
        match jobs or [*candidates.values()]:
            case []:
                return JobMatch(None, "unknown")
            case [job]:
                return JobMatch(job, "name" if job is named else "origin")
            case several:
                names = ", ".join(f"{j.namespace}/{j.name}" for j in several[:_CANDIDATES_SHOWN])
                reason = f"{source} matches {len(several)} jobs: {names}"
                hint = f"choose one with --map-job '{source}=JOB'"
                return JobMatch(None, "ambiguous", Problem("job_name", reason, hint))

    def _resolve_reference(self, reference: str, *, is_mapped: bool) -> JobMatch:
        job = self._lookup(reference)
        if job is None and is_mapped:
            job = self._lookup(f"{self.namespace or 'default'}/{reference}")
        if job and self.namespace in ("", job.namespace):
            return JobMatch(job, "mapping" if is_mapped else "name")
        reason = f"there is no job {reference[:80]!r}"
        reason += f" in the namespace {self.namespace}" if self.namespace else ""
        problem = Problem("job_id", reason, "or use job_name")
        if is_mapped:
            problem = Problem("job_name", reason, "map the name to an existing NAMESPACE/JOB")
        return JobMatch(None, "unknown", problem)

    def _with_origin(self, source: SourceName) -> Iterator[Job]:
        # A slash is part of the name in a Rundeck group, but follows a Kubernetes namespace.
        split = source.qualified
        for origin, job in self._by_origin.get(split.name, ()):
            if origin.namespace == split.namespace:
                yield job
        has_namespace = source.namespace not in ("", self.namespace)
        for origin, job in self._by_origin.get(source.name, ()):
            is_same_group = source.group in (None, origin.group or "")
            # Only Rundeck has namespaces that the origin does not record.
            fits = origin.group is not None or (
                origin.namespace == _ANY and source.namespace == job.namespace
            )
            if is_same_group and (fits or not has_namespace):
                yield job

    def _with_name(self, source: SourceName) -> Job | None:
        """Return the job with the source's name, unless it was imported from a different item."""
        namespace, name = source.qualified[:2]
        job = self._lookup(f"{self.namespace or namespace or 'default'}/{name}")
        origin = next(source_names_of(job), None) if job else None
        if job is None or origin is None:
            return job
        is_moved = namespace not in ("", job.namespace)
        if is_moved and origin.namespace not in (_ANY, namespace):
            return None
        return None if source.group and origin.group not in (None, source.group) else job
