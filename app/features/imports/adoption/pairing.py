"""Finds the job of each line of an adopted machine, so that an edited line keeps its history."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Hashable, Mapping, Sequence
from typing import Final

from app.features.imports.importers.crontab.job_names import job_name
from app.features.imports.importers.crontab.matching import match_lines
from app.features.imports.importers.crontab.origins import USER_TAG, JobLine, comment_of
from app.features.imports.importers.importer import Scope, SourceJob
from engine.core.ids import JobId
from engine.model.jobs.job import Document

_FURTHER_KEYS: Final[tuple[Callable[[JobLine], Hashable], ...]] = (
    lambda line: line.text,
    lambda line: comment_of(line.job) and (line.origin.file, comment_of(line.job)),
    lambda line: (line.origin.file, job_name(line.run)),
)
"""What is left of a line that has moved to another file, or whose schedule and command changed.

An import does not rely on these, because it may have been given only some of the lines.
"""


def pair_lines(
    items: Sequence[SourceJob], host: str, *groups: Mapping[JobId, Document]
) -> list[tuple[SourceJob, JobId | None]]:
    """Return each line with its job's ID. The jobs of an earlier group are preferred."""
    pairs: list[tuple[SourceJob, JobId | None]] = [(item, None) for item in items]
    for jobs in filter(None, groups):
        indexes = [index for index, (_, job_id) in enumerate(pairs) if job_id is None]
        matches = match_lines([items[index] for index in indexes], jobs, Scope(host=host))
        for index, pair in zip(indexes, matches.items, strict=True):
            pairs[index] = pair
    for jobs in filter(None, groups):
        for key in _FURTHER_KEYS:
            _pair_remaining(pairs, jobs, key)
    return pairs


def _pair_remaining(
    pairs: list[tuple[SourceJob, JobId | None]],
    jobs: Mapping[JobId, Document],
    key: Callable[[JobLine], Hashable],
) -> None:
    """Pair a line with a job of the same user, if no other line or job has their key."""

    def key_with_user(document: Document | None) -> Hashable:
        line = JobLine.of(document) if document else None
        if line is None or not key(line):
            return None
        return line.origin.user, line.job["tags"].get(USER_TAG), key(line)

    new, old = defaultdict[Hashable, list[int]](list), defaultdict[Hashable, list[JobId]](list)
    for index, (item, job_id) in enumerate(pairs):
        if job_id is None:
            new[key_with_user(item.document)].append(index)
    for job_id in jobs.keys() - {job_id for _, job_id in pairs} if new else ():
        old[key_with_user(jobs[job_id])].append(job_id)
    for found, indexes in new.items():
        if found and len(indexes) == len(old[found]) == 1:
            pairs[indexes[0]] = pairs[indexes[0]][0], old[found][0]
