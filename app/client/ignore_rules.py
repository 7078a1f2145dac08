"""The `.chronosignore` files, which have the last word on what Git has chosen."""

from __future__ import annotations

import os
from pathlib import Path
from typing import NamedTuple

from pathspec import GitIgnoreSpec

from app.client.git_listing import repository_root
from engine.files.names import IGNORE_FILE


class _File(NamedTuple):
    """The patterns of one file, and its folder's path with a final slash."""

    prefix: str
    spec: GitIgnoreSpec


class IgnoreRules(NamedTuple):
    """The files that apply in a folder, from the outermost to the innermost."""

    files: tuple[_File, ...] = ()

    @classmethod
    def above(cls, folder: Path) -> IgnoreRules:
        """Return the rules above a folder in its repository, unless they exclude it as a whole."""
        root, rules = repository_root(folder) or folder, cls()
        for parent in reversed(folder.parents):
            if parent.is_relative_to(root):
                rules = rules.with_those_in(parent)
        return cls() if rules.excludes(f"{folder}/") else rules

    def with_those_in(self, folder: Path) -> IgnoreRules:
        if not os.path.isfile(folder / IGNORE_FILE):
            return self
        lines = decode_loosely((folder / IGNORE_FILE).read_bytes()).splitlines()
        spec = GitIgnoreSpec.from_lines(filter(_is_pattern, lines))
        return IgnoreRules((*self.files, _File(os.path.join(folder, ""), spec)))

    @property
    def can_bring_back(self) -> bool:
        """Whether any pattern starts with `!`."""
        return any(each.include is False for file in self.files for each in file.spec.patterns)

    def excludes(self, path: str) -> bool | None:
        """Return the decision of the innermost file that has a pattern for an absolute path."""
        for prefix, spec in reversed(self.files):
            if (is_excluded := spec.check_file(path.removeprefix(prefix)).include) is not None:
                return is_excluded
        return None


def decode_loosely(data: bytes) -> str:
    """Return the text of a project's file. What cannot be decoded is at most in a comment."""
    is_utf_16 = data.startswith((b"\xff\xfe", b"\xfe\xff"))  # as PowerShell writes it
    return data.decode("utf-16" if is_utf_16 else "utf-8-sig", errors="replace")


def _is_pattern(line: str) -> bool:
    """Return whether a line is valid. As in Git, one that is not has no effect."""
    try:
        GitIgnoreSpec.from_lines([line])
    except ValueError:
        return False
    return True
