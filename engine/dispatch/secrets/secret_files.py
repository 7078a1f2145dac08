"""Recognizes the files that hand a run's secrets to a program, and have no other content."""

from __future__ import annotations

import json
import re
from collections.abc import Sequence
from contextlib import suppress
from typing import IO, Final

from engine.dispatch.secrets.redactor import unmistakable_secrets
from engine.dispatch.secrets.secret_matcher import passwords_in

BYTES_MAX: Final = 1 << 20
_MARK: Final = "\0"
_NAMED_MARK: Final = re.compile(rf"""(export +)?[A-Za-z_][\w.-]* *[=:] *["']?{_MARK}["']?""")


def has_only_secrets(file: IO[bytes], secrets: Sequence[str]) -> bool:
    r"""Return whether a file has nothing but secrets, and perhaps a name before each.

    A word or a number does not count, because a program may have written it as its state.

    >>> from io import BytesIO
    >>> has_only_secrets(BytesIO(b"export KEY='s3cr3t'\n"), ["s3cr3t"])
    True
    >>> has_only_secrets(BytesIO(b"KEY=s3cr3t\nLAST_ID=7\n"), ["s3cr3t"])
    False
    """
    file.seek(0)
    text = file.read(BYTES_MAX).decode(errors="replace")
    if file.read(1):
        return False
    values = {each.strip() for secret in secrets for each in (secret, *passwords_in(secret))}
    for value in sorted(unmistakable_secrets(filter(None, values)), key=len, reverse=True):
        with suppress(ValueError, RecursionError):  # a program may format a JSON secret anew
            if json.loads(text) == json.loads(value):
                return True
        text = text.replace(value, _MARK)
    lines = filter(None, map(str.strip, text.splitlines()))
    return all(line == _MARK or _NAMED_MARK.fullmatch(line) for line in lines)
