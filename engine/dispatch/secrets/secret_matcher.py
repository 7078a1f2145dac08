"""Finds the values of secrets in a text, in time that is linear in the length of the text.

Escapes can be mixed and nested in too many ways to list the encoded forms of a secret. So the text
is decoded instead, one layer at a time, and every layer is searched. Long secrets are compared
without whitespace, which covers changed line endings, indentation and wrapping.
"""

from __future__ import annotations

import json
import re
from base64 import b64decode, b64encode, urlsafe_b64encode
from collections.abc import Iterable, Iterator
from contextlib import suppress
from typing import Final
from urllib.parse import unquote

from engine.core.ranges import merge_spans
from engine.dispatch.secrets.text_views import TextView
from engine.model.credentials.redaction import is_sensitive, redacted_body, redacted_url

type Span = tuple[int, int]

DEPTH: Final = 3
"""Number of nested layers of escapes that are decoded when searching for secrets."""
SECRET_MIN: Final = 4
"""Minimum length of a secret, or secret prefix, to search for. Shorter ones match any text."""
ENDING_MIN: Final = 8
"""Minimum length of a secret's suffix that is masked at the start of a text."""
WRAPPED_MIN: Final = 16
"""Minimum length at which a secret without whitespace is matched across whitespace.

A shorter secret could match neighbouring words by accident.
"""
BLOCK: Final = 32
"""Block length for partial matches. Any part of a secret that contains a whole block is found."""
_ESCAPE_REST_MAX: Final = 24
_ESCAPE_REST: Final = re.compile(r"[\\%u0-9a-fA-F\udc00-\udfff\ufffd]*[nrt]?")
"""The remainder of an escape or a UTF-8 sequence whose beginning was cut off."""
_PASSWORD: Final = re.compile(
    r"://[^\s/:]*:([^\s/]+)@|(?:^|[\s?&;])(?:password|pwd)=(?:'([^']+)'|([^\s&;]+))", re.IGNORECASE
)
_JSON_FIELD: Final = re.compile(
    r'"([\w -]+)"\s*:\s*("(?:[^"\\\x00-\x1f]|\\["\\/bfnrt]|\\u[0-9a-fA-F]{4})+")'
)
_SETTING: Final = re.compile(
    r"""(?m)(?:^|;)[ \t]*(?:export +)?([\w.-]+) *[=:] *(?:"([^"\n]*)"|'([^'\n]*)'|([^\s;]+))"""
)
"""Matches a line of a dotenv, INI or YAML file, or a pair of a connection string."""
_PASSWORD_NAME: Final = re.compile(
    r"(pass(word|wd|phrase)?|pwd|secret|token|(api|access|account|private|secret).?key)$", re.I
)
_PLACEHOLDERS: Final = ("${", "{{")
_BASE64: Final = re.compile(r"[A-Za-z0-9+/=\s]{32,}")
_WEB_URL: Final = re.compile(r"https?://(?:([^\s/@:]*)@)?[^\s/?]*(\S*)", re.IGNORECASE)
_HEXADECIMAL: Final = re.compile(r"(?=.*[a-f])[0-9a-f-]+", re.IGNORECASE)
_WORD_BOUNDARY: Final = re.compile(r"[a-z](?=[A-Z0-9])|[A-Z](?=[0-9])|[0-9](?=[A-Za-z])")
SHORT_NUMBER: Final = re.compile(r"[0-9]{1,8}")
"""Matches a secret such as a port, which also occurs in longer numbers by chance."""
_WORD_LENGTH: Final = 5
"""Names have at most one unmarked word boundary in so many characters. Random text has two."""


class SecretMatcher:
    """Finds a fixed set of secrets. Spans refer to the original text, sorted and merged."""

    CONTEXT: Final = 16 * BLOCK
    """Characters of a stream that are searched again, so that a block can span two chunks."""

    def __init__(self, secrets: Iterable[str]):
        self._exact: set[str] = set()
        self._compact: set[str] = set()
        self._blocks: set[tuple[str, str, str]] = set()
        for secret in map(str.strip, secrets):
            if len(secret) < SECRET_MIN:
                continue
            for form in _base64_forms(secret):
                self._add(form)
            for form in _plain_forms(secret):
                compact = self._add(form)
                # Harmless URLs often have a long beginning in common with a secret one.
                if not secret.startswith(("http://", "https://")):
                    self._blocks.update(_blocks(compact))
        self.span_max = 32 * max(map(len, self._exact | self._compact), default=SECRET_MIN)
        """An upper bound for the length of an encoded secret, apart from added whitespace."""

    def _add(self, form: str) -> str:
        """Add one encoded form of a secret to search for, and return it without whitespace."""
        compact = TextView(form).without_whitespace().text
        if len(compact) >= (SECRET_MIN if len(form.split()) > 1 else WRAPPED_MIN):
            self._compact.add(compact)
        elif len(form) >= SECRET_MIN:
            self._exact.add(form)
        return compact

    def find_complete(self, text: str) -> list[Span]:
        """Return the spans of the text that contain a complete secret."""
        spans: list[Span] = []
        for view, forms, _ in self._views(text):
            spans += _original(view, _occurrences(view.text, forms))
        return list(merge_spans(spans))

    def find(self, text: str, *, is_start: bool = True, is_end: bool = True) -> list[Span]:
        """Return the spans of complete secrets, long parts of secrets, and truncated secrets.

        Truncated secrets are only found at the start and end of the text.

        Args:
            text: the text to search.
            is_start: false if the text continues an earlier one.
            is_end: false if the text will be continued.
        """
        spans: list[Span] = []
        for view, forms, blocks in self._views(text):
            content = view.text
            spans += _original(view, [*_occurrences(content, forms), *_parts(content, blocks)])
            for form in forms:
                if is_start and (end := _cut_ending(content, form)):
                    spans.append((0, view.original_end(end)))
                if is_end and (length := _overlap(content, form, SECRET_MIN)):
                    spans.append((view.original_start(len(content) - length), len(text)))
        return list(merge_spans(spans))

    def pending_start(self, text: str, shortest: int = SECRET_MIN) -> int:
        """Return the index where a secret or escape may start that the next chunk completes.

        Return the length of the text if there is none. A prefix of a secret counts once it has
        `shortest` characters.
        """
        starts = [len(text)]
        for view, forms, _ in self._views(text):
            if length := max((_overlap(view.text, form, shortest) for form in forms), default=0):
                starts.append(view.original_start(len(view.text) - length))
            if forms is self._exact:  # not compacted, so it lacks only a truncated escape
                starts.append(view.original_end(len(view.text)))
        return min(starts)

    def may_match_json(self, document: str) -> bool:
        """Quickly check whether any string in a JSON document might contain a secret.

        The result is always true if `find` would match one of the strings.
        """
        return any(
            any(form[:SECRET_MIN] in view.text or form[-ENDING_MIN:] in view.text for form in forms)
            or any(block in view.text for _, block, _ in blocks)
            for view, forms, blocks in self._views(document, DEPTH + 1)
        )

    def _views(
        self, text: str, depth: int = DEPTH
    ) -> Iterator[tuple[TextView, set[str], Iterable[tuple[str, str, str]]]]:
        """Yield each decoding of a text, with the encoded secrets and fragments to search for."""
        for decoded in TextView(text).decodings(depth):
            has_codes = "\x1b" in decoded.text
            for view in (decoded, decoded.without_terminal_codes()) if has_codes else (decoded,):
                yield view, self._exact, ()
                if self._compact:
                    yield view.without_whitespace(), self._compact, self._blocks


def passwords_in(secret: str) -> Iterator[str]:
    """Yield the passwords and tokens in a URL, connection string or file of settings.

    Programs print them alone. One that is also another part of it, such as the user's name, is
    an ordinary word in a log.

    >>> [*passwords_in("postgresql://etl:s3cr%40t@db/shop"), *passwords_in("host=db password=abcd")]
    ['s3cr%40t', 'abcd']
    >>> [*passwords_in("postgresql://shop:shop@db/shop")]
    []
    >>> [*passwords_in("https://example.com/incoming-webhooks/T01/x7Kq9mPz2LwR8vNc?wait=true")]
    ['x7Kq9mPz2LwR8vNc']
    >>> [*passwords_in('{"replication_key": "updated_at", "api_key": "x7Kq9mPz"}')]
    ['x7Kq9mPz']
    """
    if url := _WEB_URL.fullmatch(secret.strip()):
        yield from filter(_is_token, re.split("[/?&=#;]", f"{url[1] or ''}/{url[2]}"))
    for match in _PASSWORD.finditer(secret):
        password = match[match.lastindex or 0]
        if secret.count(password) == 1:
            yield password
    settings = [*_settings_in(secret)]
    harmless = {value for name, value in settings if not _is_password(name, value)}
    for name, value in settings:
        if _WEB_URL.fullmatch(value):  # others, such as that of an OAuth server, are public
            yield from passwords_in(value) if "hook" in name.lower() else ()
        elif _is_password(name, value) and value not in harmless:
            yield value
    if decoded := _decoded_text(secret):
        yield decoded
        yield from passwords_in(decoded)


def _settings_in(secret: str) -> Iterator[tuple[str, str]]:
    """Yield the names and values in a secret that is a whole file of settings."""
    for name, written in _JSON_FIELD.findall(secret):
        yield name, json.loads(written)
    for name, *values in _SETTING.findall(secret):
        yield name, "".join(values)


def _is_password(name: str, value: str) -> bool:
    """Return whether a setting is confidential. A `unique_key`, for example, names a column."""
    if _PASSWORD_NAME.search(name):
        return len(value) >= ENDING_MIN and not value.startswith(_PLACEHOLDERS)
    return is_sensitive(name) and _is_token(value)


def _decoded_text(secret: str) -> str:
    """Return the text of a secret that is a Base64-encoded file, or else ""."""
    with suppress(ValueError):  # a random key decodes to no text
        return b64decode(secret).decode().strip() if _BASE64.fullmatch(secret) else ""
    return ""


def _is_token(part: str) -> bool:
    """Return whether a text is long and looks random, unlike a name or a date."""
    if len(part) < WRAPPED_MIN:
        return False
    looks_random = len(_WORD_BOUNDARY.findall(unquote(part))) * _WORD_LENGTH > len(part)
    return looks_random or _HEXADECIMAL.fullmatch(part) is not None


def _plain_forms(secret: str) -> set[str]:
    forms = {
        secret,
        secret.encode(errors="replace").decode("latin-1"),  # as HTTP headers are read
        # As shells write it in single quotes, for `set -x` or `export -p`.
        secret.replace("'", "'\\''"),
        re.sub("'+", lambda quotes: f"'\"{quotes[0]}\"'", secret),
        secret.replace("'", "''"),  # as in YAML and SQL
        secret.replace("%", "%%"),  # as in INI files
        # Recorded steps have been redacted by field name already, which may alter the secret.
        redacted_body(secret),
        redacted_url(secret),
    }
    # Decoding a text also decodes whatever looks like an escape in the secret itself. The line
    # break keeps a final `%` from being dropped as a truncated escape.
    return {view.text[:-1] for form in forms for view in TextView(form + "\n").decodings(DEPTH)}


def _base64_forms(secret: str) -> Iterator[str]:
    """Yield the base64 encodings of a secret at each of its three possible alignments.

    Characters that also depend on neighbouring data are left out.
    """
    data = secret.encode(errors="replace")
    for offset in range(3):
        first, last = -(-offset * 8 // 6), (offset + len(data)) * 8 // 6
        for encode in (b64encode, urlsafe_b64encode):
            yield encode(bytes(offset) + data).decode()[first:last]


def _blocks(form: str) -> Iterator[tuple[str, str, str]]:
    """Split a secret into blocks, each with the characters that precede and follow it."""
    last = len(form) - BLOCK
    for start in (*range(0, last, BLOCK), last) if last > 0 else ():
        end = start + BLOCK
        yield form[max(0, start - BLOCK) : start], form[start:end], form[end : end + BLOCK]


def whole_number_pattern(digits: str) -> str:
    """Return the regular expression for a number that is no part of a longer one or of a hash."""
    return rf"{digits}(?<![0-9a-f]{digits})(?<![0-9]\.{digits})(?![0-9a-f]|\.[0-9])"


def _occurrences(text: str, forms: Iterable[str]) -> Iterator[Span]:
    """Yield spans that cover every occurrence of the encoded secrets, including overlaps."""
    for form in forms:
        if SHORT_NUMBER.fullmatch(form):
            yield from (match.span() for match in re.finditer(whole_number_pattern(form), text))
            continue
        start = text.find(form)
        while start >= 0:
            end, following = start + len(form), text.find(form, start + 1)
            if start < following < end:  # the text repeats, so compare only what each repeat adds
                period = form[start - following :]
                while text.startswith(period, end):
                    end += len(period)
                following = text.find(form, end - len(form) + 1)
            yield start, end
            start = following


def _parts(text: str, blocks: Iterable[tuple[str, str, str]]) -> Iterator[Span]:
    """Yield the span of each fragment of a secret in the text, extended as far as it matches."""
    for before, block, after in blocks:
        start = text.find(block)
        while start >= 0:
            end = start + BLOCK
            left = _common_length(text[max(0, start - BLOCK) : start][::-1], before[::-1])
            right = _common_length(text[end : end + BLOCK], after)
            yield start - left, end + right
            start = text.find(block, end)


def _common_length(text: str, other: str) -> int:
    length = min(len(text), len(other))
    if text[:length] == other[:length]:
        return length
    return next(index for index in range(length) if text[index] != other[index])


def _overlap(text: str, form: str, shortest: int) -> int:
    """Return the length of the longest proper prefix of `form` that ends `text`, or 0."""
    head = form[:shortest]
    start = text.find(head, max(0, len(text) - len(form) + 1))
    while start >= 0 and not form.startswith(text[start:]):
        start = text.find(head, start + 1)
    return len(text) - start if start >= 0 else 0


def _cut_ending(text: str, form: str) -> int:
    """Return the end index of a suffix of `form` at the start of `text`, or 0 if none."""
    if text.find(form[-ENDING_MIN:], 0, len(form) + _ESCAPE_REST_MAX) < 0:
        return 0
    escape_rest = _ESCAPE_REST.match(text, 0, _ESCAPE_REST_MAX)
    end = 0
    for skipped in range(escape_rest.end() + 1 if escape_rest else 1):
        if length := _overlap(text[skipped : skipped + len(form)][::-1], form[::-1], ENDING_MIN):
            end = max(end, skipped + length)
    return end


def _original(view: TextView, spans: Iterable[Span]) -> list[Span]:
    return [
        (view.original_start(start), view.original_end(end)) for start, end in merge_spans(spans)
    ]
