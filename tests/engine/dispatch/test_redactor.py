"""Secrets are masked however a target encodes, wraps, truncates or splits them."""

from __future__ import annotations

import json
import random
import re
from base64 import b64encode, encodebytes
from itertools import pairwise
from string import ascii_letters, digits
from urllib.parse import quote, quote_plus

import msgspec
import pytest
from msgspec import structs
from structlog.testing import capture_logs

from engine.dispatch.http.prepared import trace_body
from engine.dispatch.secrets.redactor import (
    StreamRedactor,
    log_protocol_failure,
    redact,
    redact_data,
    redact_result,
)
from engine.dispatch.secrets.secret_matcher import passwords_in
from tests.kit.engine.dispatch_worker import request
from tests.kit.engine.dispatchers import report

KEY_BODY = encodebytes(random.Random(0).randbytes(240)).decode()
PEM = f"-----BEGIN MADE UP KEY-----\n{KEY_BODY}-----END MADE UP KEY-----"
ACCOUNT = json.dumps({"type": "made up", "private_key": PEM, "pin": "7-7-7"}, indent=2)
PASSWORD = 'Zq "größe"/\\ 🔑&x=%41y'
SECRETS = {"pem": PEM, "json": ACCOUNT, "password": PASSWORD, "token": "Zq7/x9Kw"}


def json_escape(text):
    return json.dumps(text)[1:-1]


ENCODINGS = {
    "none": lambda text: text,
    "json": json_escape,
    "json in utf-8": lambda text: json.dumps(text, ensure_ascii=False)[1:-1],
    "json with slashes": lambda text: json_escape(text).replace("/", "\\/"),
    "json with upper-case escapes": lambda text: "".join(
        f"\\u{ord(char):04X}" if char in "\"/&=+'" else json_escape(char) for char in text
    ),
    "percent": lambda text: quote(text, safe=""),
    "partial percent": lambda text: quote(text, safe="/:=&+\\{},"),
    "lower-case percent": lambda text: re.sub("%..", lambda m: m[0].lower(), quote(text)),
    "form": quote_plus,
    "python": lambda text: repr(text)[1:-1],
}
WRAPPINGS = {
    "none": lambda text: text,
    "crlf": lambda text: text.replace("\n", "\r\n"),
    "unquoted echo": lambda text: " ".join(text.split()),
    "indented": lambda text: text.replace("\n", "\n    "),
}


def streamed(chunks, secrets):
    redactor = StreamRedactor(secrets)
    return "".join(map(redactor.feed, chunks)) + redactor.flush()


def examples(count):
    """Yield seeded secrets, each with a form that is wrapped and encoded twice."""
    rng = random.Random(1)
    for _ in range(count):
        middle = "".join(rng.choices("ghijkGHIJK789 \n\"'\\/%+&=-é€🔑", k=rng.randrange(12, 60)))
        secret = rng.choice([f"Zq{middle}Kw", *SECRETS.values()])
        form = rng.choice([*WRAPPINGS.values()])(secret)
        for encode in rng.choices([*ENCODINGS.values()], k=2):
            form = encode(form)
        yield rng, secret, form


def test_a_key_that_is_the_whole_body_is_masked_in_the_steps():
    trace = msgspec.json.encode([["request", 0, {"body": PEM}]]).decode()
    result = redact_result(structs.replace(report(PEM), trace=trace), (PEM,))
    assert (result.response, result.error) == ("***", "answered ***")
    assert json.loads(result.trace) == [["request", 0, {"body": "***"}]]


@pytest.mark.parametrize("encoding", ENCODINGS)
def test_every_encoding_is_masked_in_every_field(encoding):
    for secret in SECRETS.values():
        text = f"<{ENCODINGS[encoding](secret)}>"
        result = redact_result(structs.replace(report(text), output=text), (secret,))
        assert result == structs.replace(report("<***>"), output='{"$chronos.redacted":"<***>"}')


def test_nested_encodings_are_masked_and_their_surroundings_are_kept():
    for _, secret, form in examples(300):
        assert redact(f"1%20\\n <{form}> and <{form}>", [secret]) == "1%20\\n <***> and <***>"


def test_a_secret_is_masked_wherever_the_text_is_truncated():
    for rng, secret, form in examples(300):
        data = form.encode()
        cut = rng.randrange(len(data) * 2 // 5, len(data) * 3 // 5)
        if len(secret) > 50:  # otherwise the remainder may be too short to recognise
            assert redact("< " + data[:cut].decode(errors="replace"), [secret]) == "< ***"
            assert redact(data[cut:].decode(errors="replace") + " >", [secret]) == "*** >"


def test_a_secret_is_masked_however_the_stream_is_split():
    for rng, secret, form in examples(120):
        text = f"{'.' * rng.choice([0, 700])}<{form}>\n"
        cuts = sorted(rng.choices(range(len(text) - len(form) - 2, len(text)), k=5))
        chunks = [text[start:end] for start, end in pairwise([0, *cuts, len(text)])]
        before, masked, after = streamed(chunks, [secret]).partition("***")
        assert (masked, after) == ("***", ">\n")
        assert text.startswith(before)
        assert len("".join(before.partition("<")[2].split())) < 4  # a short first line is not held


def test_a_stream_holds_back_only_what_may_be_a_secret():
    redactor = StreamRedactor([PEM])
    assert redactor.feed("50% of step 1 -\n") == "50% of step 1 -\n"
    assert redactor.feed("key: " + PEM[:40]) == "key: "
    assert redactor.feed(PEM[40:] + "\nnext\n") == "***\nnext\n"


@pytest.mark.parametrize(
    ("secrets", "text", "expected"),
    [
        (["first-shared", "shared-second"], "<first-shared-second>", "<***>"),
        (["inner", "an-inner-part"], "<an-inner-part> <inner>", "<***> <***>"),
        (["abab"], "<ababab>", "<***>"),
        (["test"], "delete stale rows", "delete stale rows"),
        (["admin%"], "the admin role", "the admin role"),
        (["abc", ""], "abc", "abc"),
        (["größe-1"], "<größe-1>".encode().decode("latin-1"), "<***>"),
        ([PEM], f"<{encodebytes(PEM.encode()).decode()[:-5]}", "<***"),
        ([PEM], f"<{PEM[:70]}... (truncated)", "<***... (truncated)"),
        ([ACCOUNT], f"<{PEM}>", "<***>"),
        ([ACCOUNT], trace_body(ACCOUNT), "***"),
        (["hunter22"], b64encode(b"ann:hunter22\n").decode(), "YW5uOm***Cg=="),
    ],
    ids=range(12),
)
def test_special_cases(secrets, text, expected):
    assert redact(text, secrets) == expected


def test_data_that_only_resembles_a_secret_is_passed_on_unchanged():
    assert redact_data(PEM[:70], (PEM,)) == PEM[:70]
    url = "https://service.example.org/operations/1234"
    assert redact(f"<{url}/result>", [f"{url}/status"]) == f"<{url}/result>"


def test_repetitive_input_does_not_take_quadratic_time():
    """Comparing the whole secret at each position would exceed the suite's timeout."""
    assert redact("a" * 300_000, ["a" * 16_000]) == "***"


def test_the_traceback_of_a_protocol_is_logged_without_secrets():
    with capture_logs() as events:
        log_protocol_failure(request("a", "http"), ValueError(f"bad: {PASSWORD!r}"), [PASSWORD])
    assert events[0]["exception"] == "ValueError: bad: '***'"


@pytest.mark.parametrize("quoted", ["'Tr0ub'\\''ador-zq81kd'", "'Tr0ub'\"'\"'ador-zq81kd'"])
def test_a_secret_that_a_shell_has_quoted_is_masked(quoted):
    assert redact(f"+ test -n {quoted}\n", ["Tr0ub'ador-zq81kd"]) == "+ test -n '***'\n"


@pytest.mark.parametrize(
    ("secret", "text", "expected"),
    [
        (
            "https://etl:hunter22@feed.invalid/a",
            "port: 'hunter22@feed.invalid'",
            "port: '***@feed.invalid'",
        ),
        ("postgresql://etl:p%40ss%2Fw@db/shop", "{'password': 'p@ss/w'}", "{'password': '***'}"),
        ("mysql://etl:p@ssw0rd@db/shop", "+ PASS=p@ssw0rd\n", "+ PASS=***\n"),
        ("redis://:hunter22@cache:6379/0", "AUTH hunter22.", "AUTH ***."),
        ("Server=db;Uid=etl;Pwd=hunter22;", "using hunter22!", "using ***!"),
        ("host=db password='two words' user=etl", "<two words>", "<***>"),
        ("postgresql://postgres:postgres@db/a", "postgres is up", "postgres is up"),
        ("https://feed.invalid:8443/a@b", "port 8443/a", "port 8443/a"),
        (
            "https://a.invalid/hooks/T1/x7Kq9mPz2LwR8vNc",
            "with url: /T1/x7Kq9mPz2LwR8vNc.",
            "with url: /T1/***.",
        ),
        (
            "https://a.invalid/v1?key=0123456789abcdef",
            "GET of ?key=0123456789abcdef.",
            "GET of ?key=***.",
        ),
        ("tok_12345", "a tok\x1b[01;31m\x1b[K_123\x1b[m\x1b[K45.", "a ***."),
        ("tok_12345", "a \x1b[1mtok_\x1b(B\x1b[m12345\x1b[0m\n", "a \x1b[1m***\x1b[0m\n"),
        ("tok_" + "1234567890" * 3, "(tok_12\x1b[1m34567890\n" + "1234567890" * 2 + ")", "(***)"),
        ("p@ss/w0rd:é$9Kq", "X=$'p@ss/w0rd:\\303\\251$9Kq'", "X=$'***'"),
    ],
)
def test_a_password_alone_a_colored_secret_and_octal_escapes_are_masked(secret, text, expected):
    assert redact(text, [secret]) == expected
    assert streamed(text, [secret]) == expected
    for split in range(1, len(text)):
        assert streamed([text[:split], text[split:]], [secret]) == expected


@pytest.mark.parametrize(
    "name",
    [
        "incoming-webhooks",
        "reports-export-2026",
        "getCustomerOrders",
        "getOrdersByCustomerId",
        "sales_2026-01-02.csv",
        "2026-01-02T10%3A00%3A00Z",
        "2026-01-02-000001",
    ],
)
def test_a_name_or_a_date_in_a_secret_url_stays_readable(name):
    assert redact(f"reading {name}.", [f"https://a.invalid/{name}?a=b"]) == f"reading {name}."


@pytest.mark.parametrize(
    ("alphabet", "length"),
    [(ascii_letters + digits, 24), (ascii_letters + digits + "-_", 68), ("0123456789abcdef", 32)],
)
def test_nearly_every_random_token_in_a_url_is_found(alphabet, length):
    choices = random.Random(1).choices
    tokens = ["".join(choices(alphabet, k=length)) for _ in range(1000)]
    missed = [token for token in tokens if not [*passwords_in(f"https://a.invalid/{token}")]]
    assert len(missed) <= 10


def test_the_password_of_a_url_stays_in_data():
    assert redact_data('{"mode": "test"}', ("amqp://etl:test@mq",)) == '{"mode": "test"}'
