"""Finds the job that an earlier import made from each crontab line.

A wrong match overwrites a job that is still needed, whereas a missed one only adds a job and
reports the other. An edited line is therefore matched only if it is known to be in the same
crontab of the same user on the same host.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Hashable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from pathlib import PurePosixPath

from app.features.imports.importers.crontab.file_kinds import read_path
from app.features.imports.importers.crontab.origins import (
    ANY,
    STDIN,
    UNNAMED,
    JobLine,
    comment_of,
    recorded_line,
    url_host,
)
from app.features.imports.importers.importer import ORIGIN_TAGS, Matches, Origin, Scope, SourceJob
from engine.model.credentials.redaction import HIDDEN
from engine.model.jobs.job import Document, Job


def match_lines(
    source_jobs: Sequence[SourceJob], earlier: Mapping[str, Document], scope: Scope
) -> Matches:
    """Return each line's existing job, and the jobs whose lines were removed from the files."""
    lines = [
        JobLine(item.line.origin, item.line.number, item.name, item.document or {})
        for item in source_jobs
        if item.line
    ]
    imported = {
        job_id: line
        for job_id, job in earlier.items()
        if (line := JobLine.of(job)) and _may_be_equal(scope.host, line.origin.host)
    }
    matcher = _Matcher(dict(enumerate(lines)), dict(imported))
    matcher.pair_all()
    left = {job_id: line for job_id, line in matcher.old.items() if line.origin.host == scope.host}
    similar = {key: line for line in left.values() for key in (line.slot, line.command)}

    def result(index: int, item: SourceJob) -> tuple[SourceJob, str | None]:
        line = lines[index]
        if job_id := matcher.matches.get(index):
            old = imported[job_id]
            had_own_zone = "CRON_TZ" in old.variables
            defaults = tuple(
                name for name in item.defaults if name != "timezone" or not had_own_zone
            )
            return replace(
                item, document=_with_record(line, old) or None, defaults=defaults
            ), job_id
        if other := similar.get(line.command) or similar.get(line.slot):
            note = (
                f"the job {other.job['name']} was imported from {other.text!r} in "
                f"{other.origin.file}; if this line replaces that one, delete that job"
            )
            return replace(item, notes=(*item.notes, note)), None
        return item, None

    by_name = defaultdict[str, list[Origin]](list)
    for origin in scope.files:
        by_name[_file_name(origin)].append(origin)
    gone = {
        job_id: line.text
        for job_id, line in left.items()
        if _was_read(line, by_name[_file_name(line.origin)]) or _was_deleted(line.origin, scope)
    }
    return Matches([result(*pair) for pair in enumerate(source_jobs)], gone)


def describe_stray_jobs(jobs: Iterable[Job], namespace: str, scope: Scope) -> Iterator[str]:
    """Yield a warning for each job from these crontabs that the import cannot match to a line."""
    origins = set(scope.files)
    for job in jobs:
        if Origin(*(job.spec.tags.get(name, "") for name in ORIGIN_TAGS)) not in origins:
            continue
        if job.namespace != namespace:
            cause = "is in another namespace"
        elif not recorded_line(job.spec.description):
            cause = "no longer has its line in its description"
        else:
            continue
        yield (
            f"{job.namespace}/{job.name} was imported from the same crontab, but {cause}; if its "
            "line has another job here, delete one of the two"
        )


@dataclass(slots=True)
class _Matcher:
    """Pairs new lines, by index, with imported ones, by job ID. Paired lines are removed.

    Attributes:
        recognized: the new and old origins whose lines show that they are one crontab.
    """

    new: dict[int, JobLine]
    old: dict[str, JobLine]
    matches: dict[int, str] = field(default_factory=dict)
    recognized: set[tuple[Origin, Origin]] = field(default_factory=set)

    def pair_all(self) -> None:
        """Pair unchanged lines first, then those with new variables, and then edited ones."""
        self._pair(lambda line: (line.origin.file, line.work()), lambda *_: True)
        self._pair(JobLine.work, _may_be_copy)
        self._recognize_rescheduled()
        self._pair(lambda line: (_file_name(line.origin), line.text), self._has_new_variables)
        self._pair(lambda line: line.text, _is_request_of_unknown_host)
        self._pair(
            lambda line: (_file_name(line.origin), line.command), self._is_edit, needs_all=True
        )
        self._pair(
            lambda line: (_file_name(line.origin), line.slot),
            self._has_new_arguments,
            needs_all=True,
        )
        self._pair(
            lambda line: (_file_name(line.origin), line.program_slot),
            self._has_new_arguments,
            needs_all=True,
        )

    def _pair(
        self,
        key: Callable[[JobLine], Hashable],
        accepts: Callable[[JobLine, JobLine], bool],
        *,
        needs_all: bool = False,
    ) -> None:
        """Pair the lines that have the same key and owner, in the order of their files.

        With `needs_all`, lines stay unpaired unless both sides have equally many with their key.
        """
        candidates = defaultdict[Hashable, list[str]](list)
        for job_id, line in sorted(self.old.items(), key=lambda item: item[1].number):
            candidates[key(line)].append(job_id)
        groups = defaultdict[Hashable, list[int]](list)
        for index, line in self.new.items() if candidates else ():
            groups[key(line), line.origin, bool(line.job)].append(index)
        for indexes in groups.values():
            line = self.new[indexes[0]]
            job_ids = [
                job_id
                for job_id in candidates[key(line)]
                if (old := self.old.get(job_id))
                and _has_same_owner(line, old)
                and accepts(line, old)
            ]
            if needs_all and len(job_ids) != len(indexes):
                continue
            for index, job_id in zip(indexes, job_ids, strict=False):
                self.matches[index] = job_id
                self.recognized.add((self.new.pop(index).origin, self.old.pop(job_id).origin))

    def _recognize_rescheduled(self) -> None:
        """Recognize the crontabs that have several commands in common, with other schedules."""
        origins = {line.run: line.origin for line in self.old.values() if line.run}
        shared = defaultdict[tuple[Origin, Origin], set[str]](set)
        for line in self.new.values():
            if line.run in origins:
                shared[line.origin, origins[line.run]].add(line.run)
        self.recognized |= {pair for pair, commands in shared.items() if len(commands) > 1}

    def _is_same_crontab(self, new: JobLine, old: JobLine) -> bool:
        """Return whether two lines are known to be in one crontab, by its path or its lines."""
        return _may_be_same_file(new.origin, old.origin) and (
            _has_same_name({new.origin.file, old.origin.file})
            or (new.origin, old.origin) in self.recognized
            or read_path(new.origin.file).kind is not None
        )

    def _has_new_variables(self, new: JobLine, old: JobLine) -> bool:
        is_piped = new.origin.file == old.origin.file == STDIN
        return self._is_same_crontab(new, old) or (is_piped and new.run in ("", old.run))

    def _is_edit(self, new: JobLine, old: JobLine) -> bool:
        return bool(new.job) and old.origin.host != ANY and self._is_same_crontab(new, old)

    def _has_new_arguments(self, new: JobLine, old: JobLine) -> bool:
        """Require a file's name, because two crontabs can share all lines but this one."""
        files = {new.origin.file, old.origin.file}
        is_known = read_path(new.origin.file).kind or (len(files) == 1 and "/" in new.origin.file)
        # Uploads from different folders can have the same name.
        is_likely = _has_same_name(files) and new.program_path == old.program_path
        return bool(is_known or is_likely) and self._is_edit(new, old)


def _has_same_name(files: set[str]) -> bool:
    return STDIN not in files and (len(files) == 1 or files <= {*UNNAMED})


def _may_be_equal(first: str, second: str) -> bool:
    return first == second or ANY in (first, second)


def _has_same_owner(new: JobLine, old: JobLine) -> bool:
    """Return whether two lines on the import's host belong to the same user."""
    if old.origin.host == ANY and old.is_request and new.is_request:  # only the URLs tell
        return url_host(new.job["webhook"]["url"]) == url_host(old.job["webhook"]["url"])
    return old.origin.user in (ANY, new.origin.user)


def _file_name(origin: Origin) -> str:
    return "crontab" if origin.file in UNNAMED else PurePosixPath(origin.file).name


def _may_be_same_file(first: Origin, second: Origin) -> bool:
    """Return whether one path is the end of the other, as the name of an upload can be."""
    if first.file in UNNAMED and second.file in UNNAMED:
        return True
    shorter, longer = sorted((f"/{origin.file.lstrip('/')}" for origin in (first, second)), key=len)
    return longer.endswith(shorter)


def _may_be_copy(new: JobLine, old: JobLine) -> bool:
    """Return whether two lines that do the same may be in copies of one file."""
    is_unnamed = new.origin.file in UNNAMED or old.origin.file in UNNAMED
    has_hidden_part = HIDDEN in new.text and not new.run
    return (is_unnamed or _file_name(new.origin) == _file_name(old.origin)) and not has_hidden_part


def _is_request_of_unknown_host(new: JobLine, old: JobLine) -> bool:
    is_related = _may_be_same_file(new.origin, old.origin) or _may_be_copy(new, old)
    return old.origin.host == ANY and is_related


def _was_read(line: JobLine, files: Sequence[Origin]) -> bool:
    """Return whether an imported line's crontab is one of the files."""
    return any(
        _may_be_same_file(file, line.origin) and line.origin.user in (ANY, file.user)
        for file in files
    )


def _was_deleted(origin: Origin, scope: Scope) -> bool:
    """Return whether a crontab would be in the import if it still existed."""
    folder = origin._replace(file=str(PurePosixPath(origin.file).parent))
    is_in_folder = not scope.folders.isdisjoint((folder, folder._replace(user=ANY)))
    is_on_machine = scope.root is not None and origin.file.startswith(scope.root)
    return (is_in_folder or is_on_machine) and _file_name(origin) not in scope.unread


def _with_record(new: JobLine, old: JobLine) -> Document:
    """Return a line's job, with the record of its origin unchanged if the line has only moved."""
    if not new.job or new.text != old.text:
        return new.job
    job = dict(new.job)
    if comment_of(job) == comment_of(old.job):
        job["description"] = old.job["description"]
    has_better_origin = ANY in old.origin or (
        old.origin.file in UNNAMED and read_path(new.origin.file).kind
    )
    if new.origin.host == ANY or not has_better_origin:
        job["tags"] = {name: text for name, text in job["tags"].items() if name not in ORIGIN_TAGS}
        job["tags"] |= {name: text for name, text in old.job["tags"].items() if name in ORIGIN_TAGS}
    return job
