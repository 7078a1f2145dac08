"""Text in an email's headers stays text, judged by the bytes that an SMTP server receives."""

from __future__ import annotations

from email import message_from_bytes, policy
from email.header import decode_header, make_header
from urllib.parse import quote

import pytest
from hypothesis import given
from hypothesis import strategies as st

from app.features.notifications.channels.smtp import _build_mail, send
from app.features.notifications.sending import Attachment, Undelivered
from tests.kit.features.channels import NOTE
from tests.kit.mailbox import mailbox

ENCODED_BREAK = "=?utf-8?q?Hi=0D=0AReply-To:_x@example.org?="
HEADERS = {"To", "From", "Subject", "Date", "Message-ID", "References", "Auto-Submitted"}
HEADERS |= {"Importance", "MIME-Version", "Content-Type"}
PIECES = ["=?", "?=", "utf-8?q?", "=0D=0A", "\r\n", " ", '"', "\\", ";", "é", "😀", "x" * 40, "%41"]


@pytest.fixture(scope="module")
def box():
    with mailbox() as server:
        yield server


def note_with(text):
    file = Attachment(name=text, media_type="text/csv", data=b"1")
    return NOTE._replace(title=text, attachments=(file,))


def check(content, shown):
    mail = message_from_bytes(content, policy=policy.default)
    (file,) = mail.iter_attachments()
    assert set(mail) == HEADERS
    assert len(file) == 4
    assert (mail["Subject"], file.get_filename()) == (shown, shown)
    assert content.isascii()


@pytest.mark.parametrize(
    "text",
    [
        f"New ticket: {ENCODED_BREAK}",
        "=?utf-8?b?SGk=?=",
        "Hi\r\nReply-To: x@example.org\u2028\r\n\r\nbody",
        'Größe; "日本語", 😀',
        "Lee, Ann",
        "a long-winded title " * 100,
        "x" * 2000,
    ],
    ids=lambda text: ascii(text[:12]),
)
def test_a_subject_a_display_name_and_a_file_name_arrive_as_written(box, text):
    name = quote('"' + text.replace('"', '\\"') + '"')
    send(f"smtp://127.0.0.1:{box.port}?to={name}<a@x.org>&from={name}<b@x.org>", note_with(text))
    (recipients, mail), shown = box.mails[-1], " ".join(text.split())
    check(box.contents[-1], shown)
    assert max(map(len, box.contents[-1].splitlines())) <= 100
    assert recipients == ["a@x.org"]
    for header, address in (("To", "<a@x.org>"), ("From", "<b@x.org>")):
        decoded = str(make_header(decode_header(mail[header])))
        assert decoded in (f"{shown} {address}", f'"{shown}" {address}')


@pytest.mark.parametrize(
    "to", ["a@x.org;b@x.org", "a@x.org%20b@x.org", "a@x.org,,b@x.org,", "a@x.org,B+<b@x.org>;"]
)
def test_a_stray_separator_loses_no_recipient(box, to):
    send(f"smtp://127.0.0.1:{box.port}?to={to}", NOTE)
    assert box.mails[-1][0] == ["a@x.org", "b@x.org"]


def test_an_address_with_a_control_character_is_refused(box):
    with pytest.raises(Undelivered, match="is not an email address") as error:
        send(f"smtp://127.0.0.1:{box.port}?to=a%00b@x.org", NOTE)
    assert error.value.is_final


@given(st.lists(st.sampled_from(PIECES), max_size=12))
def test_any_text_is_read_back_as_it_was_written(pieces):
    text = f"a{''.join(pieces)}z"
    mail = _build_mail(note_with(text), "host", ("", "a@x.org"), [("", "b@x.org")])
    check(mail.as_bytes(), " ".join(text.split()))


@pytest.mark.parametrize(
    ("name", "shown"),
    [("=?utf-8?q?J=C3=B6rg?=", "Jörg"), ("=?utf-8?q?Hi=0D=0AReply-To=3A_x?=", "Hi Reply-To: x")],
)
def test_a_display_name_in_encoded_words_is_decoded_but_adds_no_header(box, name, shown):
    send(f"smtp://127.0.0.1:{box.port}?to=a@x.org&from={quote(name)}<b@x.org>", note_with("a"))
    check(box.contents[-1], "a")
    sender = message_from_bytes(box.contents[-1], policy=policy.default)["From"]
    assert sender.addresses[0].display_name == shown
