"""Finds the job of each line of an adopted machine, so that an edited line keeps its history."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Hashable, Iterator, Mapping, Sequence
from difflib import SequenceMatcher
from itertools import product
from typing import Final

from app.features.imports.importers.crontab.job_names import job_name
from app.features.imports.importers.crontab.matching import match_lines
from app.features.imports.importers.crontab.origins import USER_TAG, JobLine, comment_of
from app.features.imports.importers.importer import Scope, SourceJob
from engine.core.ids import JobId
from engine.model.jobs.job import Document

COMPARISONS_MAX: Final = 400
"""Beyond this many combinations, lines with the same key are paired in the order of their file."""


def pair_lines(
    items: Sequence[SourceJob],
    host: str,
    active: Mapping[JobId, Document],
    retired: Mapping[JobId, Document],
) -> list[tuple[SourceJob, JobId | None]]:
    """Return each line with its job's ID, if it has one.

    The lines of `active` jobs were there a moment ago, so a similar line is an edit. A `retired`
    job is revived only by its own command, because a new line may just use the same program.
    """
    pairing = _Pairing(items)
    active_texts = {_text(line) for line in map(JobLine.of, active.values()) if line}
    pairing.pair_by(lambda line: line.text not in active_texts and line.text, retired)
    pairing.pair_as_an_import(host, active)
    for key in (_text, _command):
        pairing.pair_by(key, active)
        pairing.pair_by(key, retired)
    pairing.pair_by(_comment, active)
    pairing.pair_by(_program, active)
    return pairing.pairs


def _text(line: JobLine) -> Hashable:
    return line.text


def _command(line: JobLine) -> Hashable:
    return line.origin.file, line.run


def _comment(line: JobLine) -> Hashable:
    return comment_of(line.job) and (line.origin.file, comment_of(line.job))


def _program(line: JobLine) -> Hashable:
    return line.origin.file, job_name(line.run)


class _Pairing:
    def __init__(self, items: Sequence[SourceJob]):
        self.pairs: list[tuple[SourceJob, JobId | None]] = [(item, None) for item in items]

    def _unpaired(self) -> dict[int, SourceJob]:
        return {index: item for index, (item, job_id) in enumerate(self.pairs) if job_id is None}

    def pair_as_an_import(self, host: str, jobs: Mapping[JobId, Document]) -> None:
        unpaired = self._unpaired()
        matches = match_lines([*unpaired.values()], jobs, Scope(host=host))
        for index, pair in zip(unpaired, matches.items, strict=True):
            self.pairs[index] = pair

    def pair_by(self, key: Callable[[JobLine], Hashable], jobs: Mapping[JobId, Document]) -> None:
        """Pair the remaining lines and jobs that have the same user, and a key in common."""
        if not (jobs and (unpaired := self._unpaired())):
            return
        taken = {job_id for _, job_id in self.pairs}
        new = _by_key({index: item.document or {} for index, item in unpaired.items()}, key)
        old = _by_key({job_id: jobs[job_id] for job_id in jobs if job_id not in taken}, key)
        for shared in new.keys() & old.keys():
            for index, job_id in _most_similar(new[shared], old[shared]):
                self.pairs[index] = unpaired[index], job_id


def _by_key[Id](
    documents: Mapping[Id, Document], key: Callable[[JobLine], Hashable]
) -> dict[Hashable, dict[Id, JobLine]]:
    groups = defaultdict[Hashable, dict[Id, JobLine]](dict)
    for identity, document in documents.items():
        if (line := JobLine.of(document)) and (value := key(line)):
            groups[line.origin.user, line.job["tags"].get(USER_TAG), value][identity] = line
    return groups


def _most_similar(
    new: Mapping[int, JobLine], old: Mapping[JobId, JobLine]
) -> Iterator[tuple[int, JobId]]:
    """Yield pairs of a line's index and a job's ID, beginning with the most similar."""
    if len(new) * len(old) > COMPARISONS_MAX:
        yield from zip(new, sorted(old, key=lambda job_id: old[job_id].number), strict=False)
        return

    def similarity(pair: tuple[int, JobId]) -> float:
        return SequenceMatcher(None, new[pair[0]].text.split(), old[pair[1]].text.split()).ratio()

    paired = set[int | JobId]()
    for pair in sorted(product(new, old), key=similarity, reverse=True):
        if paired.isdisjoint(pair):
            paired.update(pair)
            yield pair
