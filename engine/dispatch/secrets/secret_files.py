"""Handles the two kinds of files that lose no data when a run's secrets are kept out of them."""

from __future__ import annotations

import io
import json
import re
from collections.abc import Iterator, Sequence
from contextlib import suppress
from typing import IO, Final

from engine.dispatch.secrets.file_search import FileSearch, SecretFound
from engine.dispatch.secrets.redactor import redact

CHUNK_BYTES: Final = 1 << 20
_MARK: Final = "\0"
_ONLY_A_MARK: Final = re.compile(rf"""((export +)?[A-Za-z_][\w.-]* *[=:] *)?["']?{_MARK}["']?""")


def has_only_secrets(file: IO[bytes], secrets: Sequence[str]) -> bool:
    r"""Return whether a file has nothing but secrets, alone or after their names.

    >>> has_only_secrets(io.BytesIO(b"export KEY='s3cr3t'\n"), ["s3cr3t"])
    True
    >>> has_only_secrets(io.BytesIO(b"KEY=s3cr3t\nLAST_ID=7\n"), ["s3cr3t"])
    False
    """
    file.seek(0)
    text = file.read(CHUNK_BYTES).decode(errors="replace")
    if file.read(1):
        return False
    for secret in sorted(filter(None, map(str.strip, secrets)), key=len, reverse=True):
        with suppress(ValueError, RecursionError):  # a program may format a JSON secret anew
            if json.loads(text) == json.loads(secret):
                return True
        text = text.replace(secret, _MARK)
    return all(map(_ONLY_A_MARK.fullmatch, filter(None, map(str.strip, text.splitlines()))))


def redacted_log(log: IO[bytes], secrets: Sequence[str], search: FileSearch) -> Iterator[bytes]:
    """Yield a log with `***` in place of the secrets, or raise `SecretFound` if one remains."""
    log.seek(0)
    while chunk := log.read(CHUNK_BYTES) + log.readline(CHUNK_BYTES):
        if search.is_in_file(io.BytesIO(chunk)):
            text = redact(chunk.decode(errors="surrogateescape"), secrets)
            chunk = text.encode(errors="surrogateescape")
            if search.is_in_file(io.BytesIO(chunk)):
                raise SecretFound
        yield chunk
