"""Compares the files and the locked packages of two runs."""

from __future__ import annotations

import ast
import re
from collections.abc import Iterator
from contextlib import ExitStack
from fnmatch import fnmatch
from pathlib import Path, PurePosixPath
from typing import Final

from app.features.changes.ranking import (
    IN_ERROR,
    NEAR_ERROR,
    Change,
    Failure,
    Findings,
    Weight,
    words_of,
)
from app.features.changes.wording import abridged, quoted
from app.features.files.code_changes import (
    COMPARED_BYTES_MAX,
    file_changes,
    package_changes,
    packages_of,
)
from app.features.files.schemas import FileChange, PackageChange
from engine.core.english import counted
from engine.files.code_archive import CodeArchive, open_archive

DIFF_CHARS_MAX: Final = 10_000
_NOT_RUN: Final = (
    "*.md",
    "*.rst",
    "docs/*",
    "tests/*",
    "test_*.py",
    ".git*",
    "readme*",
    "license*",
)
_PACKAGE_LISTS: Final = ("uv.lock", "pyproject.toml", "requirements*.txt")
_DEFINITIONS: Final = (ast.Module, ast.ClassDef, ast.FunctionDef, ast.AsyncFunctionDef)
_HUNK: Final = re.compile(r"@@ -\S+ \+(\d+)")
_COMMENT: Final = re.compile(r"\s*(?:#|--\s|//|$)")


def compare_code(before: Path | None, after: Path | None, failure: Failure) -> Findings:
    """Compare two archives of code. A run without code has None. It blocks."""
    findings = Findings()
    with ExitStack() as stack:
        old, new = (
            stack.enter_context(open_archive(path)) if path else None for path in (before, after)
        )
        files = [*file_changes(old, new)] if before != after else []
        packages = package_changes(old, new)
        same_code = f"code ({after.name[:4]})" if after and before == after else "code"
        findings.add(_file_changes(files, old, new, failure), otherwise=same_code)
        count = len(packages_of(new))
    findings.add(
        _package_changes(packages, failure), otherwise=counted(count, "package") if count else ""
    )
    return findings


def _file_changes(
    files: list[FileChange], old: CodeArchive | None, new: CodeArchive | None, failure: Failure
) -> Iterator[Change]:
    """Yield a change for each file that may matter, and one for all the others."""
    harmless = []
    for file in files:
        name, diff = file["name"], file["diff"][:DIFF_CHARS_MAX]
        if not _may_matter(file, old, new):
            harmless.append(file)
            continue
        removed, added, numbers = _changed_lines(file["diff"])
        text, evidence = f"{quoted(name)} was {file['change']}.", 0
        path = PurePosixPath(name)
        names = {path.stem}
        if file["change"] == "changed":
            text = f"{quoted(name)} was changed{_place(numbers) or f'; {diff}'}."
            evidence = (
                _evidence(name, numbers, failure)
                if numbers
                else NEAR_ERROR * (path.name in failure.text)
            )
            names = words_of(*removed) ^ words_of(*added)
        # A new file does nothing unless another file or the command has changed too.
        weight = Weight.SYMPTOM if file["change"] == "added" else Weight.CAUSE - 0.5
        yield Change("code", text, weight, names, evidence, diff)
    if harmless:
        names_text = abridged([quoted(file["name"]) for file in harmless])
        text = f"Comments, documents, tests or lists of packages were changed in {names_text}."
        diffs = "\n".join(file["diff"] for file in harmless if not file["name"].endswith(".lock"))
        yield Change("code", text, Weight.HARMLESS, diff=diffs[:DIFF_CHARS_MAX])


def _may_matter(file: FileChange, old: CodeArchive | None, new: CodeArchive | None) -> bool:
    """Return whether a file's change can alter what runs. Packages are compared on their own."""
    name = file["name"]
    if any(fnmatch(name.lower(), pattern) for pattern in (*_NOT_RUN, *_PACKAGE_LISTS)):
        return False
    if not (old and new and file["change"] == "changed" and file["diff"].startswith("--- ")):
        return True
    if name.endswith(".py") and new.members[name].size <= COMPARED_BYTES_MAX:
        return _program(old.read(name)) != _program(new.read(name))
    removed, added, _ = _changed_lines(file["diff"])
    return bool(removed or added)


def _program(source: bytes) -> str | bytes:
    """Return a Python file without its comments, docstrings and layout. Nothing is executed."""
    try:
        tree = ast.parse(source)
        for node in ast.walk(tree):
            if isinstance(node, _DEFINITIONS) and ast.get_docstring(node) is not None:
                del node.body[0]
        return ast.dump(tree)
    except SyntaxError, ValueError, RecursionError, MemoryError:
        return source


def _changed_lines(diff: str) -> tuple[list[str], list[str], list[int]]:
    """Return a diff's removed and added lines other than comments, and their new line numbers."""
    removed, added, numbers, number = list[str](), list[str](), list[int](), 0
    for line in diff.splitlines()[2:]:
        is_comment = _COMMENT.match(line[1:]) and not line[1:].startswith("#!")
        if hunk := _HUNK.match(line):
            number = int(hunk[1])
            continue
        if line[:1] in "+-" and not is_comment:
            (added if line[0] == "+" else removed).append(line[1:])
            numbers.append(max(1, number))
        number += line[:1] != "-"
    return removed, added, sorted({*numbers})


def _place(numbers: list[int]) -> str:
    if len(numbers) == 1:
        return f" in line {numbers[0]}"
    return f" in {counted(len(numbers), 'line')}" if numbers else ""


def _evidence(name: str, numbers: list[int], failure: Failure) -> int:
    """Return the weight of a change that is in a line that failed, or earlier in its function."""
    frames = [frame for frame in failure.frames if frame.file == name]
    quoted_lines = re.findall(
        rf'{re.escape(PurePosixPath(name).name)}"?[:,] ?(?:line )?(\d+)', failure.text
    )
    if {*numbers} & {*(frame.line for frame in frames), *map(int, quoted_lines)}:
        return IN_ERROR
    for frame in frames:
        if any(frame.function_line <= number <= frame.line for number in numbers):
            return NEAR_ERROR
    return 0


def _package_changes(packages: list[PackageChange], failure: Failure) -> Iterator[Change]:
    """Yield a change for each package that the failure mentions, and one for all the others."""
    others = []
    for package in packages:
        name = package["name"]
        module = re.sub(r"^py(?:thon)?-?|-binary$", "", name).replace("-", "_")
        change = Change(
            "packages",
            f"{_package_words(package)}.",
            _weight(package),
            [name.replace("-", "_"), module],
        )
        if failure.evidence_for(change):
            yield change
        else:
            others.append(package)
    if others:
        others.sort(key=_weight, reverse=True)
        text = f"{abridged([*map(_package_words, others)])}."
        diff = "\n".join(_package_words(package).replace("`", "") for package in others)
        yield Change("packages", text, _weight(others[0]), diff=diff * (len(others) > 1))


def _weight(package: PackageChange) -> float:
    """A removal or a new major version breaks more often than an edit, and a patch less often."""
    before, after = package["before"], package["after"]
    if before is None:
        return Weight.SYMPTOM
    is_major = after is None or before.split(".")[0] != after.split(".")[0]
    return Weight.CAUSE - 0.4 if is_major else Weight.DAMAGE


def _package_words(package: PackageChange) -> str:
    name, before, after = quoted(package["name"]), package["before"], package["after"]
    if before is None or after is None:
        return f"{name} was {'added' if before is None else 'removed'}"
    return f"{name} went from {quoted(before)} to {quoted(after)}"
