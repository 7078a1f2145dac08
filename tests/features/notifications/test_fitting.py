"""Tests that a message fits its channel, and keeps what matters most."""

import json
from urllib.parse import parse_qsl

import pytest

from app.features.notifications.channels import apprise
from app.features.notifications.channels.chats import PAYLOAD_BUILDERS
from app.features.notifications.fitting import fitted
from app.features.notifications.layout import Layout
from tests.kit.features.channels import JOB_NOTE, KEY, NOTE, sent  # noqa: F401

pytestmark = pytest.mark.filterwarnings("ignore::DeprecationWarning")

TITLE, CAUSE, LAST_LINE = "shop/load failed", "KeyError: 'amount'", "the last line"
LINK, ACKNOWLEDGE = "https://console.test/notifications?incident=inc_1", "https://api.test/a/b"
FRAME = '  File "/srv/lib/site_packages/__init__.py", line 1, in <module> *args 😀\n'
LAYOUT = Layout(
    CAUSE,
    rows=[("Jobs", "shop/load"), ("Command", "load_all * " * 100)],
    links=[("Incident", LINK), ("Acknowledge", ACKNOWLEDGE)],
    command="",
    output=FRAME * 20 + LAST_LINE,
)
ALERT = NOTE._replace(
    title=TITLE, text=LAYOUT.text(), output=LAYOUT.output, link=LINK, links=(LINK, ACKNOWLEDGE)
)
TWILIO = f"twilio://AC{KEY}:{KEY}@15550000001/15550000002"


def test_every_limit_is_met_and_no_link_is_cut():
    for limit in (*range(0, 200, 7), *range(200, 3_000, 97)):
        note = fitted(ALERT, lambda note, limit=limit: len(note.title + note.text) <= limit)
        assert len(note.title + note.text) <= limit
        assert {word for word in note.text.split() if "http" in word} <= {LINK, ACKNOWLEDGE}
        assert limit < 40 or (note.title == TITLE and note.text.startswith(CAUSE))
        assert limit < 120 or LINK in note.text
        assert limit < 800 or (ACKNOWLEDGE in note.text and note.text.endswith(LAST_LINE))
    assert note == ALERT


def test_a_long_title_does_not_cost_the_text():
    note = fitted(ALERT._replace(title="x" * 500), lambda note: len(note.title) <= 100)
    assert (len(note.title), note.text) == (100, ALERT.text)


def test_mattermost_shows_the_output():
    text = PAYLOAD_BUILDERS["slack"]("http://127.0.0.1/", ALERT)[1]["text"]
    assert text.endswith(f"{LAST_LINE}\n```")
    assert len(text) <= 4_000


def texts(requests, field):
    bodies = [request.body for request in requests]
    return [(json.loads(b) if b[0] == "{" else dict(parse_qsl(b)))[field] for b in bodies]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("address", "field", "limit"),
    [
        (f"pover://{KEY[:30]}@{KEY[:30]}", "message", 1_024),
        (f"discord://{'1' * 24}/{KEY * 2}", "content", 2_000),
        (f"mmost://localhost/{KEY}", "text", 4_000),
        (f"tgram://123456789:{KEY}/100", "text", 4_096),
    ],
)
def test_apprise_sends_what_the_service_accepts(sent, address, field, limit):  # noqa: F811
    apprise.send(address, ALERT)
    (text,) = texts(sent, field)
    assert limit / 2 < len(text) <= limit
    assert all(part in text for part in ("KeyError", LINK, ACKNOWLEDGE, "last"))


@pytest.mark.slow
def test_an_sms_has_the_title_the_cause_and_one_link(sent):  # noqa: F811
    apprise.send(TWILIO, ALERT)
    apprise.send(TWILIO, ALERT._replace(text="why " * 100 + ALERT.text))
    short, long = texts(sent, "Body")
    assert short.splitlines() == [TITLE, CAUSE, LINK]
    assert (len(long) <= 160, long.isascii(), long.endswith(LINK)) == (True, True, True)


@pytest.mark.slow
@pytest.mark.parametrize(("query", "note"), [("?overflow=split", NOTE), ("", JOB_NOTE)])
def test_a_text_that_is_wanted_whole_is_split(sent, query, note):  # noqa: F811
    apprise.send(TWILIO + query, note._replace(text="word " * 40))
    assert "".join(texts(sent, "Body")).count("word") == 40
