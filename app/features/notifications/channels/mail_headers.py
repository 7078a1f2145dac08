"""Encodes plain text for the headers of an email.

Python's `email` package reads a value that is assigned to a header as header syntax. It decodes
whatever looks like an RFC 2047 encoded word, and then writes the line breaks that were in it. The
values that this module returns are final, so store them with `set_raw` in a mail that has `POLICY`.
"""

from __future__ import annotations

import re
from collections.abc import Iterable
from email.header import Header
from email.policy import SMTP
from email.utils import quote
from textwrap import wrap
from typing import Final
from urllib.parse import quote as percent_encoded

POLICY: Final = SMTP.clone(refold_source="none", cte_type="7bit")
"""Writes raw values as they are. Refolding a value would decode it again."""
_WIDTH: Final = 60
"""Characters per line, which leaves room for a header's name."""
_SEPARATORS: Final = re.compile(r"[\s\x00-\x1f\x7f-\x9f]+")


def encode_text(text: str) -> str:
    """Return a header value that mail programs show as this text, on one line.

    >>> encode_text("backup  failed"), encode_text("=?x?=")
    ('backup failed', '=?utf-8?b?PT94Pz0=?=')
    """
    text = _one_line(text)
    if all(map(_is_plain, text.split())):
        return "\n ".join(wrap(text, _WIDTH, break_on_hyphens=False))
    return Header(text, "utf-8", maxlinelen=_WIDTH).encode()


def encode_addresses(addresses: Iterable[tuple[str, str]]) -> str:
    """Return the value of an address header, given pairs of a display name and an address.

    >>> encode_addresses([("Lee, Ann", "ann@example.com")])
    '"Lee, Ann" <ann@example.com>'

    Raises:
        ValueError: an address contains a control character.
    """
    entries = []
    for display_name, address in addresses:
        if not address.isprintable():
            raise ValueError(f"{address!r} is not an email address")
        name = _one_line(display_name)
        if not _is_plain(name):
            name = Header(name, "utf-8", maxlinelen=_WIDTH).encode()
        elif not re.fullmatch(r"[\w -]*", name):
            name = f'"{quote(name)}"'
        entries.append(f"{name} <{address}>" if name else address)
    return ",\n ".join(entries)


def encode_attachment(file_name: str) -> str:
    """Return the `Content-Disposition` of an attachment (RFC 2231)."""
    name = _one_line(file_name)
    if _is_plain(name):
        return f'attachment; filename="{quote(name)}"'
    step = _WIDTH // 12  # a character takes up to four bytes, and each byte three characters
    parts = [percent_encoded(name[at : at + step], safe="") for at in range(0, len(name), step)]
    parts[0] = f"utf-8''{parts[0]}"
    return "attachment" + "".join(f";\n filename*{n}*={part}" for n, part in enumerate(parts))


def _one_line(text: str) -> str:
    """Replace line breaks and control characters with a space, and lone surrogates with `?`."""
    return _SEPARATORS.sub(" ", text).strip().encode(errors="replace").decode()


def _is_plain(text: str) -> bool:
    """Return whether a text fits on a line, and no mail program would decode it."""
    return text.isascii() and "=?" not in text and len(text) <= _WIDTH
