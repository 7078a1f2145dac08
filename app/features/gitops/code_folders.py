"""Finds the folders that a commit's jobs name as their code, without reading their files."""

from __future__ import annotations

import posixpath
from collections.abc import Collection, Iterable
from hashlib import sha256
from pathlib import PurePosixPath

from app.features.gitops.documents import TEMPLATE
from app.features.gitops.git import Git
from app.features.gitops.messages import CodeFolder, RepositoryEntry
from engine.files.names import IGNORE_FILE, name_problem


def outer_ignore_files(path: str) -> list[str]:
    """Return the paths of the `.chronosignore` files that may apply to a folder from above."""
    return [str(parent / IGNORE_FILE) for parent in PurePosixPath(path).parents]


def is_within(path: str, folders: Collection[str]) -> bool:
    """Return whether a path is in one of some folders. The repository's root is ""."""
    parents = PurePosixPath(path).parents if folders else ()
    return any("/".join(parent.parts) in folders for parent in parents)


def attach_code_folders(git: Git, tree: str, entries: Iterable[RepositoryEntry]) -> set[str]:
    """Set `code` in the entry of each job that names a folder, and return those that exist."""
    named = [(entry, path) for entry in entries if (path := _folder_of(entry)) is not None]
    inputs = {path: [path, *outer_ignore_files(path)] for _, path in named if _is_inside(path)}
    objects = git.objects(tree, {name for names in inputs.values() for name in names})
    existing = {path for path in inputs if objects.get(path, "").startswith("tree ")}
    for entry, path in named:
        if path in existing:
            hashes = repr([(name, objects.get(name)) for name in inputs[path]])
            entry.code = CodeFolder(tree, path, sha256(hashes.encode()).hexdigest()[:16])
        else:
            problem = "is not a folder" if path in inputs else "leads out of the repository"
            entry.code = CodeFolder(tree, path, problem=f"{path:.200} {problem}")
    return existing


def _folder_of(entry: RepositoryEntry) -> str | None:
    document = entry.document or {}
    can_have_code = document.get("kind") in ("job", "workflow", TEMPLATE)
    if not can_have_code or not isinstance(document.get("code"), str):
        return None
    path = posixpath.normpath(posixpath.join(posixpath.dirname(entry.path), document["code"]))
    return "" if path == "." else path


def _is_inside(path: str) -> bool:
    return not (path and name_problem(path))
