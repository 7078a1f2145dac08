"""Request and response types of the Git subprocess, separate so a node need not import it."""

from __future__ import annotations

from typing import Any

import msgspec

from engine.core.errors import Problem


class Checkout(msgspec.Struct, frozen=True, kw_only=True):
    """Request to read the documents of a Git branch.

    `ref` is the branch's full name. With `onto`, the result of merging it into that other branch is
    read. For files whose hash is in `digests`, only the hash is returned. Authentication uses
    `header` over HTTP, and `key` over SSH, where the server must be in `known_hosts`. If `signers`
    is set, one of them must have signed the commit. `ca` holds all trusted certificate authorities,
    as PEM. If `catalogue` names a namespace, only templates are read, and they belong to that.
    """

    url: str
    ref: str
    onto: str = ""
    path: str = ""
    digests: list[str] = []  # a struct copies its default
    header: str = ""
    ca: str = ""
    proxy: str = ""
    key: str = ""
    known_hosts: str = ""
    signers: str = ""
    catalogue: str = ""


class CodeFolder(msgspec.Struct, frozen=True):
    """The folder of a Git tree that a job names as its code, or the `problem` with that path.

    `fingerprint` changes with the folder's files, and with the ignore files above it.
    """

    tree: str
    path: str
    fingerprint: str = ""
    problem: str = ""


class RepositoryEntry(msgspec.Struct, omit_defaults=True):
    """One result of reading a branch: the commit, a document, or a known file's `digest`.

    The commit comes first, on its own. A file that is skipped, wholly or in part, has the reason in
    `ignored`. If it seems meant for Chronos, `hint` says how to correct it, and `names` has the
    names of its skipped documents. An entry with the `problem` of a catalogue's file that cannot be
    read has no other content.
    """

    commit: str = ""
    path: str = ""
    digest: str = ""
    ignored: str = ""
    hint: str = ""
    names: tuple[str, ...] = ()
    problem: Problem | None = None
    document: dict[str, Any] | None = None
    code: CodeFolder | None = None


class PackRequest(msgspec.Struct, frozen=True):
    """Request to pack a fetched folder for some job documents, by key.

    `scratch` is empty. `document_files` are the paths of the files that the sync applies.
    """

    checkout: Checkout
    commit: str
    folder: CodeFolder
    documents: dict[str, dict[str, Any]]
    scratch: str
    document_files: list[str]


class PackedJobs(msgspec.Struct, frozen=True):
    """The path and the hash of some jobs' archive, or else a problem.

    With `needs_lock`, the user has to save a lock of the packages in the folder.
    """

    keys: list[str]
    archive: str = ""
    digest: str = ""
    left_out: dict[str, str] = {}  # a struct copies its default
    problem: Problem | None = None
    needs_lock: bool = False
