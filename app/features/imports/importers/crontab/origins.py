"""Records where a crontab line came from, and finds its job when it is imported again.

The host, user and file are stored in the job's tags, and the line at the end of its description.
Jobs from releases up to 0.1.2 have no such tags, so their origin is derived from what they run.
"""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Callable, Hashable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from pathlib import PurePosixPath
from typing import Final
from urllib.parse import urlsplit

from app.features.imports.importers.crontab.redaction import without_secrets
from app.features.imports.importers.importer import ORIGIN, Matches, Origin, SourceJob, SourceLine
from engine.model.jobs.job import Document
from engine.model.jobs.programs import program_of

ANY_HOST: Final = "*"
"""The host of a preview for which the user has not yet chosen where commands run."""
STDIN: Final = "-"
USER_TAG: Final = "user"
"""Tag with the user column of a line in a system crontab."""
_TAGS: Final = ("origin-host", "origin-user", ORIGIN)
"""The tags that store the fields of an `Origin`."""
_UNNAMED: Final = (STDIN, "file", "crontab")
_LINE_BYTES_MAX: Final = 1_500
_DESCRIPTION: Final = re.compile(
    r"(?:(?P<comment>.*)\n\n)?(?P<file>.*?):(?P<number>[0-9]+): (?P<line>.+)"
)
_ONCE_LEFT_OUT: Final = ("MAILTO", "MAILFROM", "RANDOM_DELAY", "CRON_TZ", "USER", "LOGNAME")
"""Variables that releases up to 0.1.2 did not pass to commands."""


def host_of(job: Document) -> str:
    """Return the worker, SSH connection or server that does a job's work; "" for the leader."""
    if webhook := job.get("webhook"):
        return urlsplit(str(webhook["url"])).netloc.rpartition("@")[2]
    options = _command_options(job)
    if connection := options.get("connection"):
        return ssh_host(connection, job["namespace"])
    return str((options.get("labels") or {}).get("host", ""))


def ssh_host(connection: str, namespace: str) -> str:
    """Return the host in the origin of lines that run over an SSH connection."""
    return f"ssh/{connection.removeprefix(f'{namespace}/')}"


def origin_fields(line: SourceLine, comment: str) -> Document:
    """Return the description and the tags that record a line and its origin."""
    source = f"{PurePosixPath(line.origin.file).name[:100]}:{line.number}: {normalized(line.text)}"
    tags = {**dict(zip(_TAGS, line.origin, strict=True)), USER_TAG: line.user}
    return {
        "description": f"{without_secrets(comment)}\n\n{source}" if comment else source,
        "tags": {"source": "crontab", **{name: text for name, text in tags.items() if text}},
    }


def normalized(line: str) -> str:
    """Return a crontab line as a job's description stores it: redacted and truncated."""
    redacted = " ".join(without_secrets(line[:_LINE_BYTES_MAX]).split())
    return redacted.encode()[:_LINE_BYTES_MAX].decode(errors="ignore")


def recorded_line(description: str) -> str:
    """Return the crontab line in an imported job's description, or "" if it has none.

    >>> recorded_line("crontab:7: 0 2 * * *  /srv/backup.sh")
    '0 2 * * * /srv/backup.sh'
    """
    match = _DESCRIPTION.fullmatch(description)
    return normalized(match["line"]) if match else ""


@dataclass(frozen=True, slots=True)
class _Line:
    """What identifies a line, whether it was just read or was imported earlier."""

    origin: Origin
    number: int
    text: str
    job: Document

    @property
    def file_name(self) -> str:
        return "crontab" if self.origin.file in _UNNAMED else PurePosixPath(self.origin.file).name

    @property
    def variables(self) -> Hashable:
        env = _command_options(self.job).get("env") or {}
        return frozenset(item for item in env.items() if item[0] not in _ONCE_LEFT_OUT)

    @property
    def command(self) -> str:
        """The line without its schedule, but with its user column."""
        return " ".join(self.text.split(" ")[1 if self.text.startswith("@") else 5 :])

    @property
    def slot(self) -> Hashable:
        """The schedule, user column and program, which survive an edit of the arguments."""
        user = self.job.get("tags", {}).get(USER_TAG)
        return self.text.removesuffix(self.command), user, program_of(self.command)


def _command_options(job: Document) -> Document:
    dispatch = job.get("dispatch") or {}
    return dispatch.get(dispatch.get("type")) or {}


def _imported_line(job: Document) -> _Line | None:
    """Return the line that a job was imported from, or None if the job does not record one."""
    if not (match := _DESCRIPTION.fullmatch(job["description"])):
        return None
    if ORIGIN in job["tags"]:
        origin = Origin(*(job["tags"].get(name, "") for name in _TAGS))
    else:
        origin = Origin(host_of(job), _command_options(job).get("user", ""), match["file"])
    return _Line(origin, int(match["number"]), normalized(match["line"]), job)


def _has_same_owner(new: _Line, old: _Line) -> bool:
    """Return whether two lines belong to the same user on the same host."""
    if ORIGIN in old.job["tags"]:
        return new.origin.host in (ANY_HOST, old.origin.host) and new.origin.user == old.origin.user
    if old.job.get("webhook"):  # it does not say which machine the line came from
        return not new.job.get("webhook") or host_of(new.job) == old.origin.host
    # Those releases could miss the user column, or the user that a file is named after.
    missed_user = not old.origin.user and old.file_name == new.origin.user
    has_column = USER_TAG in new.job.get("tags", {})
    return new.origin.host in (ANY_HOST, old.origin.host) and (
        has_column or missed_user or new.origin.user == old.origin.user
    )


def _is_same_file(new: _Line, old: _Line) -> bool:
    """Return whether two lines with the same file name are in the same file.

    One path may be the end of the other, since an upload has only a name.
    """
    if new.origin.file in _UNNAMED and old.origin.file in _UNNAMED:
        return True
    shorter, longer = sorted((f"/{line.origin.file.lstrip('/')}" for line in (new, old)), key=len)
    return longer.endswith(shorter)


def _may_be_copy(new: _Line, old: _Line) -> bool:
    """Return whether two lines may be in copies of one file."""
    return new.file_name == old.file_name or bool({new.origin.file, old.origin.file} & {*_UNNAMED})


def _may_be_edit(new: _Line, old: _Line) -> bool:
    """Return whether a line may replace a different one."""
    has_host = ORIGIN in old.job["tags"] or not old.job.get("webhook")
    return bool(new.job) and has_host and _is_same_file(new, old)


@dataclass(slots=True)
class _Matcher:
    """Pairs new lines, by index, with imported ones, by job ID. Paired lines are removed."""

    new: dict[int, _Line]
    old: dict[str, _Line]
    matches: dict[int, str] = field(default_factory=dict)

    def pair(
        self, key: Callable[[_Line], Hashable], accepts: Callable[[_Line, _Line], bool]
    ) -> None:
        """Pair the lines that have the same key and owner, in the order of their files."""
        candidates = defaultdict[Hashable, list[str]](list)
        for job_id, line in sorted(self.old.items(), key=lambda item: item[1].number):
            candidates[key(line)].append(job_id)
        groups = defaultdict[Hashable, list[int]](list)
        for index, line in self.new.items():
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
            if accepts is _may_be_edit and len(job_ids) != len(indexes):
                continue  # which line replaces which is unknown
            for index, job_id in zip(indexes, job_ids, strict=False):
                self.matches[index] = job_id
                del self.new[index], self.old[job_id]

    def pair_all(self) -> None:
        """Pair unchanged lines first, then those with new variables, and then edited ones."""
        self.pair(lambda line: (line.origin.file, line.text, line.variables), lambda *_: True)
        self.pair(lambda line: (line.file_name, line.text, line.variables), _is_same_file)
        self.pair(lambda line: (line.file_name, line.text), _is_same_file)
        self.pair(lambda line: (line.text, line.variables), _may_be_copy)
        # Standard input has no name, so only its other lines show which crontab it is.
        is_unnamed = any(line.origin.file == STDIN for line in self.new.values())
        new, old = ({line.command for line in side.values()} for side in (self.new, self.old))
        if not is_unnamed or self.matches or len(new & old) > 1:
            self.pair(lambda line: (line.file_name, line.command), _may_be_edit)
            self.pair(lambda line: (line.file_name, line.slot), _may_be_edit)


def match_lines(source_jobs: Sequence[SourceJob], earlier: Mapping[str, Document]) -> Matches:
    """Find the job that an earlier import made from each line.

    An edited line is recognized only within the same file of the same user on the same host.
    """
    new = {
        index: _Line(item.line.origin, item.line.number, item.name, item.document or {})
        for index, item in enumerate(source_jobs)
        if item.line
    }
    hosts = {line.origin.host for line in new.values()}
    files = {(line.origin.user, line.file_name) for line in new.values()}
    old = {
        job_id: line
        for job_id, job in earlier.items()
        if (line := _imported_line(job))
        and (hosts & {ANY_HOST, line.origin.host} or ORIGIN not in job["tags"])
    }
    matcher = _Matcher(new, old)
    matcher.pair_all()
    left = {job_id: line for job_id, line in old.items() if line.origin.host in hosts}
    similar = {key: line for line in left.values() for key in (line.slot, line.command)}

    def result(index: int, item: SourceJob) -> tuple[SourceJob, str | None]:
        if job_id := matcher.matches.get(index):
            return _with_recorded_origin(item, earlier[job_id]), job_id
        if other := similar.get(new[index].command) or similar.get(new[index].slot):
            return replace(item, notes=(*item.notes, _describe_similar(other))), None
        return item, None

    gone = {
        job_id: line.text
        for job_id, line in left.items()
        if len(files) > 1 or (line.origin.user, line.file_name) in files
    }
    return Matches([result(*pair) for pair in enumerate(source_jobs)], gone)


def _describe_similar(line: _Line) -> str:
    return (
        f"the job {line.job['name']} was imported from {line.text!r} in {line.origin.file}; if "
        "this line replaces that one, delete that job"
    )


def _with_recorded_origin(item: SourceJob, before: Document) -> SourceJob:
    """Keep a job's description and origin if its line has only moved, or was read from a copy."""
    old = _DESCRIPTION.fullmatch(before["description"])
    if item.document is None or old is None or normalized(old["line"]) != item.name:
        return item
    new = _DESCRIPTION.fullmatch(item.document["description"])
    has_new_comment = new and new["comment"] != old["comment"] and ORIGIN in before["tags"]
    tags = {name: text for name, text in item.document["tags"].items() if name not in _TAGS}
    tags |= {name: text for name, text in before["tags"].items() if name in _TAGS}
    description = (item.document if has_new_comment else before)["description"]
    return replace(item, document=item.document | {"description": description, "tags": tags})
