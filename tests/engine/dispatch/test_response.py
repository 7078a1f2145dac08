from __future__ import annotations

import pytest

from engine.dispatch.http.response import (
    HEAD_BYTES_MAX,
    READ_BYTES_MAX,
    MalformedResponse,
    ResponseParser,
    read_head,
)

BODY_LIMIT = 100
OK = b"HTTP/1.1 200 OK\r\n"


def parse_pieces(*pieces: bytes, bodiless: bool = False) -> tuple[ResponseParser, bool]:
    parser, over = ResponseParser(BODY_LIMIT, bodiless=bodiless), False
    for piece in pieces:
        assert not over, "it was over before"
        over = parser.take(piece)
    return parser, over


def by_bytes(data: bytes) -> list[bytes]:
    return [data[k : k + 1] for k in range(len(data))]


COMPLETE_RESPONSES = {
    "with a length": (OK + b"Content-Length: 5\r\n\r\nhello", b"hello"),
    "with none at all": (OK + b"Content-Length: 0\r\n\r\n", b""),
    "without a body": (b"HTTP/1.1 204 No Content\r\n\r\n", b""),
    "after interim answers": (
        b"HTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 103 Early Hints\r\nLink: <a>\r\n\r\n"
        + OK
        + b"Content-Length: 2\r\n\r\nok",
        b"ok",
    ),
    "in chunks": (
        OK + b"Transfer-Encoding: chunked\r\n\r\n5\r\nhello\r\n6;x=y\r\n world\r\n0\r\n\r\n",
        b"hello world",
    ),
    "in chunks with a trailer": (
        OK + b"Transfer-Encoding: chunked\r\n\r\n2\r\nok\r\n0\r\nDigest: 1\r\n\r\n",
        b"ok",
    ),
    "with bare line feeds": (b"HTTP/1.1 200 OK\nContent-Length: 2\n\nok", b"ok"),
    "in chunks, whatever the length says": (
        OK + b"Content-Length: 1\r\nTransfer-Encoding: chunked\r\n\r\n2\r\nok\r\n0\r\n\r\n",
        b"ok",
    ),
}


@pytest.mark.parametrize(("data", "body"), COMPLETE_RESPONSES.values(), ids=COMPLETE_RESPONSES)
def test_parsing_is_independent_of_how_the_data_is_split(data: bytes, body: bytes) -> None:
    for pieces in ([data], by_bytes(data), [data[:20], data[20:]]):
        parser, over = parse_pieces(*pieces)
        assert over
        assert (parser.body, parser.total, parser.clean) == (body, len(body), True)


@pytest.mark.parametrize(
    "data", [response for response, _ in COMPLETE_RESPONSES.values()], ids=COMPLETE_RESPONSES
)
def test_a_response_is_incomplete_until_its_last_byte(data: bytes) -> None:
    assert not parse_pieces(data[:-1])[1]


def test_a_response_without_a_length_ends_with_its_connection() -> None:
    parser, over = parse_pieces(OK + b"\r\nhello", b" world")
    assert not over
    assert parser.ends_with_connection
    assert parser.body == b"hello world"


@pytest.mark.parametrize("data", [b"", OK, OK + b"Content-Length: 5\r\n\r\nhell"])
def test_a_truncated_response_is_not_completed_by_a_disconnect(data: bytes) -> None:
    assert not parse_pieces(data)[0].ends_with_connection


def test_a_response_to_head_has_no_body() -> None:
    parser, over = parse_pieces(OK + b"Content-Length: 5\r\n\r\n", bodiless=True)
    assert over
    assert parser.clean
    assert parser.total == 0


def test_trailing_data_makes_the_connection_unusable() -> None:
    parser, over = parse_pieces(OK + b"Content-Length: 2\r\n\r\nok more")
    assert over
    assert parser.body == b"ok"
    assert not parser.clean


def test_a_long_response_is_truncated_and_reading_continues() -> None:
    for framing in (b"\r\n", b"Content-Length: 99999999\r\n\r\n"):
        parser, over = parse_pieces(OK + framing, b"x" * READ_BYTES_MAX, b"x")
        assert not over
        assert parser.cut
        assert len(parser.body) == BODY_LIMIT


@pytest.mark.parametrize(
    "data",
    [
        b"\x00\xffnot http at all\r\n\r\n",
        b"HTTP/2 200\r\n\r\n",
        OK + b"Content-Length: five\r\n\r\n",
        OK + b"Content-Length: 5\r\nContent-Length: 6\r\n\r\n",
        OK + b"Transfer-Encoding: chunked\r\n\r\nnothing\r\n",
        OK + b"Transfer-Encoding: chunked\r\n\r\n2\r\nokay\r\n",
        OK + b"Transfer-Encoding: chunked\r\n\r\n" + b"0" * 5000,
        OK + b"X: " + b"x" * HEAD_BYTES_MAX,
    ],
)
def test_a_malformed_response_is_rejected(data: bytes) -> None:
    with pytest.raises(MalformedResponse):
        parse_pieces(data)


@pytest.mark.parametrize(
    ("head", "keeps"),
    [
        (b"HTTP/1.1 200 OK", True),
        (b"HTTP/1.1 200", True),
        (b"HTTP/1.1 200 OK\r\nConnection: Close", False),
        (b"HTTP/1.0 200 OK", False),
        (b"HTTP/1.0 200 OK\r\nConnection: keep-alive", True),
    ],
)
def test_version_and_connection_header_determine_keep_alive(head: bytes, keeps: bool) -> None:
    assert read_head(head).keep_alive is keeps


def test_the_keep_alive_header_sets_the_idle_timeout() -> None:
    assert read_head(b"HTTP/1.1 200 OK\r\nKeep-Alive: timeout=5, max=100").idle_us == 4_000_000
    assert read_head(b"HTTP/1.1 200 OK\r\nKeep-Alive: timeout=1").idle_us == 1
    assert read_head(b"HTTP/1.1 200 OK").idle_us == 0


def test_sensitive_response_headers_are_redacted() -> None:
    head = read_head(b"HTTP/1.1 200 OK\r\nSet-Cookie: session=s3cr3t\r\nX-Kind: a")
    assert "s3cr3t" not in head.redacted_headers
    assert '"X-Kind":"a"' in head.redacted_headers
