"""Searches large files for secrets, also inside archives, documents and tables.

`SecretMatcher` decodes escapes, but is too slow for gigabytes. Escaping leaves letters and digits
as they are, so it only gets the chunks that have the longest words of a secret.
"""

from __future__ import annotations

import html
import io
import re
import tempfile
from base64 import b64encode
from collections.abc import Iterable, Iterator
from contextlib import closing, suppress
from typing import IO, Final
from urllib.parse import unquote

from engine.dispatch.secrets.secret_matcher import (
    SECRET_MIN,
    SHORT_NUMBER,
    SecretMatcher,
    passwords_in,
    whole_number_pattern,
)
from engine.files.store import chunks_of
from engine.files.unpacking.signatures import Unsearchable, format_of
from engine.files.unpacking.unpacker import Unpacker

WORDS_COMPARED: Final = 3
BASE64_MIN: Final = 8
"""The bytes of the shortest secret whose Base64 form does not occur by chance."""
ESCAPED_BYTES_MAX: Final = 16
"""How long one character can become by escapes or by indentation."""
_WORD: Final = re.compile(rb"[A-Za-z0-9]+")
_KEY_LINE: Final = re.compile(r"(?m)^[A-Za-z0-9+/]{60,}\r?$")


class SecretFound(Exception):
    """A file contains one of the secrets."""


class FileSearch:
    """Finds some secrets in files, one file at a time. Its methods block, and raise `OSError`.

    Use one object for all files of a run, because they share the subprocess that unpacks them.
    What cannot be read, such as an encrypted part of an archive, counts as free of secrets.
    """

    def __init__(self, secrets: Iterable[str]):
        secrets = tuple(secrets)
        passwords = [password for secret in secrets for password in passwords_in(secret)]
        stripped = {text.strip() for text in (*secrets, *passwords, *map(unquote, passwords))}
        texts = {text for text in stripped if len(text) >= SECRET_MIN}
        self._forms = {form for text in texts for form in _literal_forms(text)}
        numbers = [*filter(SHORT_NUMBER.fullmatch, texts)]
        self._forms.difference_update(number.encode() for number in numbers)
        self._numbers = [re.compile(whole_number_pattern(number).encode()) for number in numbers]
        self._words = [
            _longest_words(text) for text in texts if not (text.isascii() and text.isalnum())
        ]
        self._matcher = SecretMatcher(texts)
        # How many bytes of a chunk must be searched again with the next one.
        self._overlap = ESCAPED_BYTES_MAX * max(map(len, texts), default=0)
        self._unpacker = Unpacker()

    def is_in_file(self, file: IO[bytes]) -> bool:
        """Return whether a seekable file contains a secret. It is left at its start."""
        if not self._forms:
            return False
        file.seek(0)
        try:
            for _ in self.checked_chunks(file):
                pass
        except SecretFound:
            return True
        finally:
            file.seek(0)
        return False

    def checked_chunks(self, file: IO[bytes]) -> Iterator[bytes]:
        """Yield a file or stream from its start, and raise `SecretFound` before it ends."""
        if not self._forms:  # the run has no secrets
            yield from chunks_of(file)
            return
        chunks = self._searched(chunks_of(file))
        head = next(chunks, b"")
        yield head
        if format_of(head) is None:
            yield from chunks
        elif isinstance(getattr(file, "raw", file), io.FileIO):
            yield from chunks
            self._search_unpacked(file)
        else:  # a stream, such as one from another machine, can be read only once
            with tempfile.TemporaryFile() as copy:
                copy.write(head)
                for chunk in chunks:
                    copy.write(chunk)
                    yield chunk
                copy.flush()
                self._search_unpacked(copy)

    def _search_unpacked(self, file: IO[bytes]) -> None:
        with suppress(Unsearchable), closing(self._unpacker.unpack(file)) as content:
            for _ in self._searched(content):
                pass

    def _searched(self, chunks: Iterable[bytes]) -> Iterator[bytes]:
        tail = b""
        for chunk in chunks:
            searched = tail + chunk
            if self._is_in(searched):
                raise SecretFound
            tail = searched[-self._overlap :]
            yield chunk

    def _is_in(self, chunk: bytes) -> bool:
        if any(form in chunk for form in self._forms):
            return True
        if any(number.search(chunk) for number in self._numbers):
            return True
        may_be_escaped = any(all(word in chunk for word in words) for words in self._words)
        return may_be_escaped and bool(self._matcher.find_complete(chunk.decode(errors="replace")))


def _longest_words(text: str) -> list[bytes]:
    return sorted(_WORD.findall(text.encode(errors="replace")), key=len)[-WORDS_COMPARED:]


def _literal_forms(text: str) -> Iterator[bytes]:
    """Yield a secret as it is, and in the forms that `SecretMatcher` would miss."""
    xml = html.escape(text, quote=False)
    quoted = xml.replace('"', "&quot;")
    escaped = xml, quoted, quoted.replace("'", "&apos;"), html.escape(text)
    doubled = (text.replace(character, 2 * character) for character in "\"'%")  # CSV, YAML and INI
    yield from (form.encode(errors="replace") for form in (text, *escaped, *doubled))
    yield text.encode("utf-16-le", "replace")
    if lines := _KEY_LINE.findall(text):  # the first lines of different keys can be equal
        yield lines[len(lines) // 2].strip().encode()
    data = text.encode(errors="replace")
    if len(data) >= BASE64_MIN:
        for start in range(3):  # the secret can begin at any byte of a group of three
            rest = data[start:]
            yield b64encode(rest[: len(rest) - len(rest) % 3])
