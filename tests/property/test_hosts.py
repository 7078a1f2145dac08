"""Tests that URLs are parsed as libcurl does, so no spelling can misdirect a secret."""

from __future__ import annotations

import contextlib
import ctypes
import ctypes.util
from ipaddress import ip_address
from pathlib import Path

import pycurl
import pytest
from hypothesis import example, given
from hypothesis import strategies as st

from engine.model.credentials.hosts import (
    HostPort,
    SecretHostRestriction,
    host_port_of,
    host_restriction_error,
    read_host,
)
from engine.model.validation.urls import sendable_url

HOST, PORT, WITH_PORT, AS_SENT = 5, 6, 1, (1 << 3) | (1 << 9)
"""Parts and flags of libcurl's URL parser. `AS_SENT` has the flags that transfers use."""


def library() -> ctypes.CDLL:
    beside = Path(pycurl.__file__).parent.parent / "pycurl.libs"
    path = next(map(str, beside.glob("libcurl*")), None) or ctypes.util.find_library("curl")
    loaded = ctypes.CDLL(path)
    loaded.curl_url.restype = ctypes.c_void_p
    return loaded


CURL = library()


def as_sent(url: str) -> HostPort | None:
    """Return the host and port that libcurl connects to, or None if it rejects the URL."""
    handle = ctypes.c_void_p(CURL.curl_url())
    try:
        if CURL.curl_url_set(handle, 0, url.encode(), AS_SENT):
            return None
        parts = []
        for part in (HOST, PORT):
            text = ctypes.c_char_p()
            assert not CURL.curl_url_get(handle, part, ctypes.byref(text), WITH_PORT)
            parts.append((text.value or b"").decode())
            CURL.curl_free(text)
        return HostPort(parts[0], int(parts[1]))
    finally:
        CURL.curl_url_cleanup(handle)


def plain(host: str) -> str:
    """Normalize a host without using the parser under test."""
    name = host.strip("[]").lower().removesuffix(".")
    with contextlib.suppress(ValueError):
        return str(ip_address(name))
    return name


pieces = st.sampled_from(
    [
        *("api.example.com", "other.test", "Example.COM.", "127.1", "0x7f.0.0.1", "2130706433"),
        *("10.0.0.1", "010.0.0.1", "[::1]", "[::ffff:10.0.0.1]", "[fe80::1%25eth0]", "bücher.test"),
        *("ａpi。test", "%61pi.test", "xn--bcher-kva.test", "localhost", "..", "a_b"),
        *("@", ":", "/", "//", "?", "#", "\\", ".", "%40", "%2f", "&", ";", "[", "]", "*", "$"),
        *(":80", ":443", ":0", ":00081", ":99999", ":8080:90", "user:pw@", "\t", "\n", " ", "\x00"),
    ]
)
urls = st.builds(
    "{}{}".format,
    st.sampled_from(["http://", "https://", "HTTP://", "http:/", "http:///", "http:", "//", ""]),
    st.one_of(st.lists(pieces, max_size=6).map("".join), st.text(max_size=12)),
)


@given(urls)
@example("https://api.example.com@other.test/")
@example("https://api.example.com:443@other.test/")
@example("https://a@api.example.com@other.test/")
@example("https://api.example.com\\@other.test/")
@example("https://api.example.com#@other.test/")
@example("https://other.test?@api.example.com/")
@example("https://api.example.com%2F@other.test/")
def test_the_parsed_host_and_port_match_libcurl(url: str) -> None:
    parsed = host_port_of(url)
    if parsed is not None and (sent := as_sent(sendable_url(url))) is not None:
        assert (plain(sent.host), sent.port) == (plain(parsed.host), parsed.port)


@pytest.mark.parametrize(
    ("hosts", "url", "is_sent"),
    [
        (["api.example.com"], "https://API.Example.com./run", True),
        (["api.example.com"], "http://api.example.com:8080/", True),
        (["api.example.com:443"], "https://api.example.com/", True),
        (["api.example.com:443"], "http://api.example.com/", False),
        (["api.example.com"], "https://api.example.com.other.test/", False),
        (["api.example.com"], "https://api.example.com@other.test/", False),
        (["api.example.com"], "https://other.test/?api.example.com", False),
        (["*.example.com"], "https://a.b.example.com/", True),
        (["*.example.com"], "https://example.com/", False),
        (["*.example.com"], "https://badexample.com/", False),
        (["bücher.example"], "https://xn--bcher-kva.example/", True),
        (["xn--bcher-kva.example"], "https://BÜCHER.example/", True),
        (["::1"], "http://[0:0::1]:99/", True),
        (["[::1]:80"], "http://[::1]:99/", False),
        (["127.0.0.1"], "http://2130706433/", False),
        (["other.test", "10.0.0.1:8443"], "https://10.0.0.1:8443/", True),
    ],
)
def test_a_secret_is_sent_only_to_its_allowed_hosts(
    hosts: list[str], url: str, is_sent: bool
) -> None:
    assert (
        host_restriction_error([SecretHostRestriction("default/a", tuple(hosts))], url) == ""
    ) is is_sent


@pytest.mark.parametrize(
    "text",
    ["", "*", "*.", "https://a.example", "a.example/x", "u@a.example", "*.10.0.0.1", "a b", "a:0"],
)
def test_invalid_hosts_are_rejected(text: str) -> None:
    with pytest.raises(ValueError, match="is not a valid host"):
        read_host(text)


@given(st.text(max_size=20))
def test_any_text_parses_as_a_host_or_raises_value_error(text: str) -> None:
    with contextlib.suppress(ValueError):
        read_host(text)
