"""Searches large files for secrets.

`SecretMatcher` decodes escapes, but is too slow for gigabytes. Escaping leaves letters and digits
as they are, so it only gets the chunks that have the longest words of a secret.
"""

from __future__ import annotations

import html
import re
from base64 import b64encode
from collections.abc import Iterable, Iterator
from typing import Final

from engine.dispatch.secrets.secret_matcher import (
    SECRET_MIN,
    WRAPPED_MIN,
    SecretMatcher,
    passwords_in,
)

WORDS_COMPARED: Final = 3
ESCAPED_BYTES_MAX: Final = 16
"""How long one character can become by escapes or by indentation."""
_WORD: Final = re.compile(rb"[A-Za-z0-9]+")
_KEY_LINE: Final = re.compile(r"(?m)^[A-Za-z0-9+/]{60,}\r?$")


class FileSearch:
    """Finds some secrets in chunks of bytes.

    Attributes:
        overlap: how many bytes of a chunk must be searched again with the next one.
    """

    def __init__(self, secrets: Iterable[str]):
        stripped = {text.strip() for secret in secrets for text in (secret, *passwords_in(secret))}
        texts = {text for text in stripped if len(text) >= SECRET_MIN}
        self._forms = {form for text in texts for form in _literal_forms(text)}
        self._words = [
            _longest_words(text) for text in texts if not (text.isascii() and text.isalnum())
        ]
        self._matcher = SecretMatcher(texts)
        self.overlap = ESCAPED_BYTES_MAX * max(map(len, texts), default=0)

    def is_in(self, chunk: bytes) -> bool:
        """Return whether a chunk contains a secret."""
        if any(form in chunk for form in self._forms):
            return True
        may_be_escaped = any(all(word in chunk for word in words) for words in self._words)
        return may_be_escaped and bool(self._matcher.find_complete(chunk.decode(errors="replace")))


def _longest_words(text: str) -> list[bytes]:
    return sorted(_WORD.findall(text.encode(errors="replace")), key=len)[-WORDS_COMPARED:]


def _literal_forms(text: str) -> Iterator[bytes]:
    """Yield a secret as it is, and in the forms that `SecretMatcher` would miss."""
    xml = html.escape(text, quote=False)
    quoted = xml.replace('"', "&quot;")
    escaped = text.replace('"', '""'), xml, quoted, quoted.replace("'", "&apos;"), html.escape(text)
    yield from (form.encode(errors="replace") for form in (text, *escaped))
    yield text.encode("utf-16-le", "replace")
    if lines := _KEY_LINE.findall(text):  # the first lines of different keys can be equal
        yield lines[len(lines) // 2].strip().encode()
    data = text.encode(errors="replace")
    if len(data) >= WRAPPED_MIN:
        for start in range(3):  # the secret can begin at any byte of a group of three
            rest = data[start:]
            yield b64encode(rest[: len(rest) - len(rest) % 3])
