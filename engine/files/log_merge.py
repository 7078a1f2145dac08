"""Joins the changes that attempts have made to the logs of a working folder.

An attempt's new lines are always kept, and it removes only the lines that it found. Of two that
remove lines side by side, the state machine accepts both only if they are rotations. The second
then adds just its new lines, because the others are no longer where it found them.
"""

from __future__ import annotations

import hashlib
from collections import Counter, defaultdict
from dataclasses import dataclass, field

from engine.files.folder_layers import Entry, Kind, Layer, Part
from engine.model.runs.working_folder import LogChange


@dataclass(slots=True)
class LogHistory:
    """The changes of a log since it was last absent.

    Attributes:
        versions: those of all changes, and of their results.
        rewrite: the version of the last change that has removed or moved lines.
        appends: the changes whose new lines follow the content of that version.
    """

    versions: list[str] = field(default_factory=list)
    rewrite: str = ""
    appends: list[Entry] = field(default_factory=list)

    def is_missed_by(self, change: Entry) -> bool:
        """Return whether the log has lost lines since the attempt of a change found it."""
        if self.rewrite:
            return self.rewrite not in change.includes
        return bool(change.includes) and change.includes[0] not in self.versions  # it was deleted

    def after_append(self, current: Entry | None, change: Entry) -> Entry | None:
        """Return the log with the new lines of a change."""
        self.appends.append(change)
        result = current
        if not change.log_change.removes_lines and _is_latest(current, change):
            result = change
        elif change.added:
            result = _joined(current, change, (current.parts if current else ()) + change.added)
        self._note(change, result or change)
        return result

    def after_rewrite(self, current: Entry | None, change: Entry) -> Entry:
        """Return the log as a change has left it, with the lines that its attempt did not see."""
        seen = Counter(change.includes)  # parallel attempts that add equal lines have one version
        unseen = []
        for append in () if _is_latest(current, change) else self.appends:
            seen[append.version] -= 1
            if seen[append.version] < 0:
                unseen.append(append)
        self.rewrite, self.appends = change.version, unseen
        added = tuple(part for append in unseen for part in append.added)
        result = _joined(current, change, change.parts + added) if added else change
        self._note(change, result)
        return result

    def _note(self, change: Entry, result: Entry) -> None:
        self.versions += dict.fromkeys((change.version, result.version))


def next_logs(entries: Layer, changes: Layer, histories: defaultdict[str, LogHistory]) -> Layer:
    """Return the logs that one attempt has changed, as they are with its changes."""
    outdated = _outdated_rotations(entries, changes, histories)
    results: Layer = {}
    for path, change in changes.items():
        history, current = histories[path], entries.get(path)
        if change.log_change.removes_lines and path not in outdated:
            results[path] = history.after_rewrite(current, change)
        elif result := history.after_append(current, change):
            results[path] = result
    return results


def _outdated_rotations(
    entries: Layer, changes: Layer, histories: defaultdict[str, LogHistory]
) -> set[str]:
    """Return the logs of a rotation that another has preceded. None of them is renamed."""
    neighbors = defaultdict[str, list[str]](list)
    for path, change in changes.items():
        if change.moved_from:
            neighbors[path].append(change.moved_from)
            neighbors[change.moved_from].append(path)
    unvisited = [
        path
        for path, change in changes.items()
        if change.log_change is LogChange.ROTATED
        and not _is_latest(entries.get(path), change)
        and histories[path].is_missed_by(change)
    ]
    outdated = set[str]()
    while unvisited:
        outdated.add(path := unvisited.pop())
        unvisited += (neighbor for neighbor in neighbors[path] if neighbor not in outdated)
    return outdated


def _is_latest(current: Entry | None, change: Entry) -> bool:
    """Return whether the attempt of a change found the log as it is now."""
    return change.replaces == (current.version if current else "")


def _joined(current: Entry | None, change: Entry, parts: tuple[Part, ...]) -> Entry:
    earlier, size = current or change, sum(part.size for part in parts)
    joined = Entry(
        kind=Kind.FILE,
        mode=change.mode or earlier.mode,
        modified_ns=max(earlier.modified_ns, change.modified_ns),
        size=size,
        digest=hashlib.sha256(f"{earlier.digest} {change.digest} {size}".encode()).hexdigest(),
        code_digest=change.code_digest,
        joined=parts,
    )
    return joined.succeeding(current)
