"""Reads documents from Git repositories in a separate process, never running their content."""

from __future__ import annotations

import os
from collections.abc import Iterator
from itertools import chain
from pathlib import Path
from typing import Any

from app.features.gitops.code_folders import attach_code_folders, is_within
from app.features.gitops.documents import (
    PART_OF_CODE,
    SYMLINK,
    TEMPLATE,
    flatten,
    is_template,
    may_have_documents,
    may_have_template,
    may_name_code,
    reason_to_ignore,
)
from app.features.gitops.git import Git, open_repository
from app.features.gitops.messages import Checkout, RepositoryEntry
from app.formats.document import AmbiguousValuesError, parse
from app.formats.pipeline_documents import pipeline_documents
from app.formats.pipeline_source import PIPELINE_SUFFIX
from app.formats.text import decode
from engine.core.errors import InvalidDocument, Problem


def head_of(folder: Path, checkout: Checkout) -> str:
    """Return the latest commit of a branch.

    Raises:
        InvalidDocument: the branch cannot be read.
    """
    with open_repository(folder, checkout) as git:
        return git.head()


def read(folder: Path, asked: Checkout) -> Iterator[RepositoryEntry]:
    """Yield a branch's latest commit, followed by its documents.

    Raises:
        InvalidDocument: the branch cannot be read, or contains an invalid document.
    """
    with open_repository(folder, asked) as git:
        commit = git.head()
        yield RepositoryEntry(commit=commit)
        documents = _catalogue if asked.catalogue else _documents
        if asked.onto:
            yield from documents(git, git.merge_tree(), asked)
            return
        git.fetch()
        if asked.signers:
            git.check_signature(commit)
        yield from documents(git, commit, asked)


def _documents(git: Git, tree: str, checkout: Checkout) -> Iterator[RepositoryEntry]:
    listing = git.files(tree, checkout.path, with_code=True)
    files, known_digests = listing.files, {*checkout.digests}
    fresh = {path: digest for path, digest in files.items() if digest not in known_digests}
    contents, problems = dict(git.contents(fresh)), list[Problem]()

    def entries_of(path: str) -> list[RepositoryEntry]:
        try:
            return [*_documents_of(_printable(path), fresh[path], contents[path])]
        except InvalidDocument as error:
            problems.extend(error.problems)
            return []

    # The jobs with code come first, because their folders may have files of other programs.
    with_code = [
        path
        for path, data in contents.items()
        if path.endswith(PIPELINE_SUFFIX) or may_name_code(data)
    ]
    listing.check_limits(with_code)
    parsed = {path: entries_of(path) for path in with_code}
    folders = attach_code_folders(git, tree, chain.from_iterable(parsed.values()))
    foreign = {
        path
        for path, data in contents.items()
        if path not in parsed and is_within(path, folders) and not may_have_documents(data)
    }
    listing.check_limits(files.keys() - foreign)
    for path in listing.links:
        if is_within(path, folders):
            yield RepositoryEntry(path=path, ignored=SYMLINK)
        else:
            yield RepositoryEntry(path=path, ignored=SYMLINK, hint="commit the file itself")
    yield from (RepositoryEntry(path=path, ignored=why) for path, why in listing.ignored.items())
    for path, digest in files.items():
        if digest in known_digests:
            yield RepositoryEntry(path=_printable(path), digest=digest)
    for path in fresh:
        if path in foreign:
            yield RepositoryEntry(path=_printable(path), ignored=PART_OF_CODE)
        else:
            yield from parsed[path] if path in parsed else entries_of(path)
    InvalidDocument.raise_if_any(problems)


def _catalogue(git: Git, tree: str, checkout: Checkout) -> Iterator[RepositoryEntry]:
    """Yield the templates of any repository. A file that cannot be read affects no other."""
    listing = git.files(tree, checkout.path, with_code=True)
    files = {
        path: blob for path, blob in listing.files.items() if not path.endswith(PIPELINE_SUFFIX)
    }
    contents = {path: data for path, data in git.contents(files) if may_have_template(data)}
    listing.check_limits(contents)
    entries = []
    for path, data in contents.items():
        name = _printable(path)
        try:
            documents = filter(is_template, parse(decode(data, name), name))
        except InvalidDocument as error:
            yield RepositoryEntry(problem=error.problems[0])
            continue
        own = {"kind": TEMPLATE, "namespace": checkout.catalogue}
        entries += [RepositoryEntry(path=name, document=document | own) for document in documents]
    attach_code_folders(git, tree, entries)
    yield from entries
    yield from (RepositoryEntry(path=path, ignored=why) for path, why in listing.ignored.items())
    yield from (RepositoryEntry(path=path, ignored=SYMLINK) for path in listing.links)


def _documents_of(path: str, digest: str, data: bytes) -> Iterator[RepositoryEntry]:
    mistakes, names = [], list[str]()
    documents = _parse(decode(data, path), path)
    for index, document in enumerate(documents):
        skipped = reason_to_ignore(document, path)
        if skipped is None:
            yield RepositoryEntry(path=path, digest=f"{digest}.{index}", document=document)
        elif skipped.hint:
            mistakes.append(skipped)
            parts = (document, document.get("metadata"))
            names += [str(part.get("name", "")) for part in parts if isinstance(part, dict)]
        else:
            yield RepositoryEntry(path=path, ignored=skipped.reason)
    if mistakes:  # only a file's last reason is stored, and it must change with each new mistake
        first, *others = mistakes
        reason = first.reason + (f" (and {len(others)} more)" if others else "")
        yield RepositoryEntry(path=path, ignored=reason, hint=first.hint, names=tuple(names))


def _parse(text: str, path: str) -> list[Any]:
    """Return a file's documents. Other programs' files may have ambiguous values."""
    if path.endswith(PIPELINE_SUFFIX):
        return pipeline_documents(text, Path(path), path)
    try:
        return flatten(parse(text, path))
    except AmbiguousValuesError:
        documents = flatten(parse(text, path, allow_ambiguous=True))
        if _any_applied(documents, path):
            raise
        return documents


def _any_applied(documents: list[Any], path: str) -> bool:
    return not all(reason_to_ignore(document, path) for document in documents)


def _printable(path: str) -> str:
    """Return a form of a path that can be encoded as JSON even if it is not valid UTF-8."""
    return os.fsencode(path).decode(errors="backslashreplace")
