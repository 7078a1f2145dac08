"""What the process that runs Git is asked and answers; apart, so that a node need not load it."""

from __future__ import annotations

from typing import Any

import msgspec


class Checkout(msgspec.Struct, frozen=True, kw_only=True):
    """Read the documents of a branch.

    `ref` is its whole name; with `onto`, another, it is read as that one would be after a merge. Of
    files that have one of the `digests`, only that is said. Who reads logs in by a `header` over
    HTTP, and by a `key` over SSH, where the server is one of `known_hosts`. Of `signers` one must
    have signed. `ca` holds all trusted certificate authorities, as PEM.
    """

    url: str
    ref: str
    onto: str = ""
    path: str = ""
    digests: list[str] = []  # a struct's default, made anew for each
    header: str = ""
    ca: str = ""
    proxy: str = ""
    key: str = ""
    known_hosts: str = ""
    signers: str = ""


class Found(msgspec.Struct, omit_defaults=True):
    """First the commit alone; then each document, or the `digest` of a file that is known.

    A file that is skipped, wholly or in part, has the reason in `ignored`.
    """

    commit: str = ""
    path: str = ""
    digest: str = ""
    ignored: str = ""
    document: dict[str, Any] | None = None
