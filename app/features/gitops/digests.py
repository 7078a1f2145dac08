"""The digest that records which Git document a synced resource came from.

Its form is `BLOB.INDEX.CONTENT.SWITCH`: the file's Git hash, the document's index in the file, a
hash of the parsed document, and `on` or `off` if the document sets `enabled`. Below log format
level 4, only the first two parts are stored. If the document names a folder as its code, `CONTENT`
ends with `+` and that folder's fingerprint.
"""

from __future__ import annotations

import json
from collections.abc import Mapping
from hashlib import sha256
from typing import Any, Final

from app.features.gitops.messages import CodeFolder

_SWITCHES: Final = {"on": True, "off": False}


def full_digest(location: str, document: Mapping[str, Any], code: CodeFolder | None = None) -> str:
    """Return the digest of the document at `BLOB.INDEX`, ignoring comments and key order."""
    content = sha256(json.dumps(document, sort_keys=True).encode()).hexdigest()[:16]
    content += f"+{code.fingerprint}" if code else ""
    switch = next((text for text, on in _SWITCHES.items() if document.get("enabled") is on), "")
    return f"{location}.{content}.{switch}"


def names_folder(digest: str) -> bool:
    """Return whether a document names a folder, which can change while its own file does not."""
    return "+" in digest


def has_same_text(before: str, after: str) -> bool:
    """Return whether two digests refer to equal documents, whatever their code folders hold."""
    return is_same_document(before.partition("+")[0], after.partition("+")[0])


def file_of(digest: str) -> str:
    """Return the Git hash of the file that a document digest refers to."""
    return digest.partition(".")[0]


def location_of(digest: str) -> str:
    """Return the `BLOB.INDEX` part of a digest: the file's hash and the document's index."""
    return ".".join(digest.split(".")[:2])


def is_short(digest: str) -> bool:
    """Return whether a digest is in the old format, which has only the document's location."""
    return digest.count(".") == 1


def is_same_document(before: str, after: str) -> bool:
    """Return whether two digests are known to refer to documents with equal content.

    >>> is_same_document("a.0.x.on", "b.1.x.on"), is_same_document("a.0", "b.0.x.on")
    (True, False)
    """
    if is_short(before) or is_short(after):
        return location_of(before) == location_of(after)
    return before.split(".")[2] == after.split(".")[2]
