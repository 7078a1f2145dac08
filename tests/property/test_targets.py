"""Property tests for HTTP targets: no URL and no response can crash a run."""

from __future__ import annotations

import contextlib
import encodings.aliases
from urllib.parse import unquote, urlsplit

from hypothesis import example, given
from hypothesis import strategies as st

from engine.dispatch.http.response_headers import (
    parse_response_metadata,
    response_text,
    retry_after_wait_us,
)
from engine.model.validation.urls import sendable_url

CHARSETS = sorted({*encodings.aliases.aliases, *encodings.aliases.aliases.values(), "undefined"})
letters = st.text(st.characters(exclude_categories=["Cs", "Cc", "Zs"], exclude_characters="%?#\\"))
headers = st.dictionaries(
    st.sampled_from(["Content-Type", "Content-Encoding", "Location", "Retry-After", "Date", "X"]),
    st.one_of(
        st.text(st.characters(max_codepoint=255)),
        st.sampled_from(CHARSETS).map("text/plain; charset={}".format),
        st.sampled_from(["gzip", "deflate", "x-gzip", "identity", "gzip, gzip", "-1", "9" * 40]),
        st.datetimes().map(lambda at: at.strftime("%a, %d %b %Y %H:%M:%S GMT")),
    ),
)


@given(letters, letters)
def test_ascii_encoding_preserves_a_url(path: str, query: str) -> None:
    url = f"http://bücher.example/{path}?{query}"
    sent = sendable_url(url)
    assert sent.isascii()
    assert sendable_url(sent) == sent
    parts = urlsplit(sent)
    assert (parts.hostname, unquote(parts.path)) == ("xn--bcher-kva.example", f"/{path}")
    assert unquote(parts.query) == query


@given(st.text())
def test_a_host_is_encoded_as_ascii_or_rejected(host: str) -> None:
    with contextlib.suppress(ValueError):
        assert sendable_url(f"http://{host}/").isascii()


@given(headers, st.binary(max_size=200))
@example({"Content-Type": "text/plain; charset=unicode_escape"}, b"\\ud800")
@example({"Content-Encoding": "\x00"}, b"\x00")
def test_any_response_can_be_stored(given_headers: dict[str, str], body: bytes) -> None:
    notes = parse_response_metadata(given_headers)
    text = response_text(body, notes, 100)
    assert "\x00" not in text
    text.encode()
    assert notes.location.isascii()
    assert retry_after_wait_us(notes, 0) >= 0
