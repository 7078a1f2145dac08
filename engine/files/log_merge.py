"""Joins the changes that attempts have made to one log of a working folder.

Appended lines are always kept, and an edit removes only the lines that its attempt found. The state
machine accepts no two edits side by side.
"""

from __future__ import annotations

import hashlib
from collections import Counter
from dataclasses import dataclass, field

from engine.files.folder_layers import Entry, Kind, Part
from engine.model.runs.working_folder import LogChange


@dataclass(slots=True)
class LogHistory:
    """The changes of a log since it was last absent.

    Attributes:
        versions: those of all changes, and of their results.
        appends: the changes whose lines follow what the last edit has left.
    """

    versions: list[str] = field(default_factory=list)
    appends: list[Entry] = field(default_factory=list)

    def apply(self, current: Entry | None, change: Entry) -> Entry | None:
        """Return the log after a change."""
        is_edit = change.log_change is LogChange.EDITED
        result = self._edited(current, change) if is_edit else self._appended(current, change)
        self.versions += dict.fromkeys((change.version, (result or change).version))
        return result

    def _appended(self, current: Entry | None, change: Entry) -> Entry | None:
        self.appends.append(change)
        if _is_latest(current, change):
            return change
        if not change.added:
            return current
        return _joined(current, change, (current.parts if current else ()) + change.added)

    def _edited(self, current: Entry | None, change: Entry) -> Entry:
        seen = Counter(change.includes)  # parallel attempts that add equal lines have one version
        unseen = []
        for append in () if _is_latest(current, change) else self.appends:
            seen[append.version] -= 1
            if seen[append.version] < 0:
                unseen.append(append)
        self.appends = unseen
        added = tuple(part for append in unseen for part in append.added)
        return _joined(current, change, change.parts + added) if added else change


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
        has_grown=change.has_grown,
        joined=parts,
    )
    return joined.succeeding(current)
