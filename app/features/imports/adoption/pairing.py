"""Finds the job of each line of an adopted machine. A line is its user and its command."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Collection, Hashable, Iterable, Mapping, Sequence
from dataclasses import replace

from app.features.imports.importers.crontab.matching import match_lines
from app.features.imports.importers.crontab.origins import JobLine, comment_of
from app.features.imports.importers.importer import Scope, SourceJob
from engine.core.ids import JobId
from engine.model.credentials.command_passwords import hide_passwords
from engine.model.jobs.job import Document

type _Key = Callable[[JobLine], Hashable]


def pair_copied_lines(
    items: Sequence[SourceJob], host: str, jobs: Mapping[JobId, Document]
) -> list[tuple[SourceJob, JobId | None]]:
    """Return each line with the job that a new import would update, or that has its command."""
    pairing = _Pairing(match_lines([*items], jobs, Scope(host=host)).items, switched_off=())
    pairing.pair_by(_identity, _lines_of(jobs))
    return pairing.pairs


def pair_followed_lines(
    items: Sequence[SourceJob],
    active: Mapping[JobId, Document],
    retired: Mapping[JobId, Document],
    *,
    switched_off: Collection[JobId],
    takes_over: bool,
) -> list[tuple[SourceJob, JobId | None]]:
    """Return each line with the job that has its user and command, if there is one.

    The schedule, file, variables and comment only tell lines with the same command apart.

    Args:
        items: the machine's lines.
        active: the jobs that had a line at the previous sync. They are preferred.
        retired: the jobs that had none.
        switched_off: the jobs that a user has disabled or paused.
        takes_over: whether users may have edited the commands of the jobs in Chronos.
    """
    pairing = _Pairing([(item, None) for item in items], switched_off)
    groups = _lines_of(active), _lines_of(retired)
    for keys in ((_whole_line, _schedule_and_file, _schedule), (_file, _identity)):
        for jobs in groups:
            for key in keys:
                pairing.pair_by(key, jobs)
    if takes_over:
        pairing.pair_by(_recorded_command, groups[0] | groups[1])
    return pairing.pairs


def _lines_of[Id](documents: Mapping[Id, Document]) -> dict[Id, JobLine]:
    return {key: line for key, job in documents.items() if (line := JobLine.of(job))}


def _options(line: JobLine) -> Document:
    options: Document = line.job.get("dispatch", {}).get("command", {})
    return options


def _identity(line: JobLine) -> Hashable:
    """Return the user, the command and its input. Other blanks or a new password change nothing."""
    options = _options(line)
    return options.get("user"), *line.run.split(), hide_passwords(options.get("input") or "")


def _file(line: JobLine) -> Hashable:
    return _identity(line), line.origin.file


def _schedule(line: JobLine) -> Hashable:
    return _identity(line), line.job["schedule"]


def _schedule_and_file(line: JobLine) -> Hashable:
    return _schedule(line), line.origin.file


def _whole_line(line: JobLine) -> Hashable:
    return _schedule_and_file(line), frozenset(line.variables.items()), comment_of(line.job)


def _recorded_command(line: JobLine) -> Hashable:
    return line.origin, line.command


class _Pairing:
    def __init__(
        self, pairs: Iterable[tuple[SourceJob, JobId | None]], switched_off: Collection[JobId]
    ):
        self.pairs, self._switched_off = [*pairs], switched_off
        self._taken = {job_id for _, job_id in self.pairs}
        self._unpaired = _lines_of(
            {
                index: item.document
                for index, (item, job_id) in enumerate(self.pairs)
                if item.document and not job_id
            }
        )

    def pair_by(self, key: _Key, jobs: Mapping[JobId, JobLine]) -> None:
        """Pair the remaining lines and jobs that have the same key, in the order of their files."""
        free = {job_id: line for job_id, line in jobs.items() if job_id not in self._taken}
        if not (free and self._unpaired):
            return
        job_groups = _by_key(free, key)
        for value, indexes in _by_key(self._unpaired, key).items():
            job_ids = job_groups.get(value, [])
            # Either of the jobs may have lost its line, so neither may pass on its switch.
            if len(job_ids) > len(indexes) and self._have_different_switches(job_ids):
                continue
            for index, job_id in zip(indexes, job_ids, strict=False):
                line, item = self._unpaired.pop(index), self.pairs[index][0]
                self.pairs[index] = _with_former_number(item, line, jobs[job_id]), job_id
                self._taken.add(job_id)

    def _have_different_switches(self, job_ids: Iterable[JobId]) -> bool:
        return {job_id in self._switched_off for job_id in job_ids} == {True, False}


def _by_key[Id](lines: Mapping[Id, JobLine], key: _Key) -> dict[Hashable, list[Id]]:
    groups = defaultdict[Hashable, list[Id]](list)
    for name, line in sorted(lines.items(), key=lambda item: (item[1].origin, item[1].number)):
        groups[key(line)].append(name)
    return groups


def _with_former_number(item: SourceJob, new: JobLine, old: JobLine) -> SourceJob:
    """Keep the description of a line that has only moved within its file, to save a version."""
    if (new.origin, new.text, comment_of(new.job)) != (old.origin, old.text, comment_of(old.job)):
        return item
    return replace(item, document=new.job | {"description": old.job["description"]})
