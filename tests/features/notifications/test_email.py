"""Tests of email delivery against a real SMTP server."""

from __future__ import annotations

import smtplib
import ssl

import pytest
from aiosmtpd.smtp import AuthResult

from app.features.notifications.channels.smtp import send
from app.features.notifications.notifier import attempt_delivery
from app.features.notifications.sending import Attachment, Undelivered, using_route
from engine.core.clock import SystemClock
from engine.dispatch.egress import Route
from engine.dispatch.http.outbound import HttpSettings
from engine.model.incident import NotificationReason
from engine.model.kinds.channel import redacted_channel_address
from tests.kit.certificates import Authority
from tests.kit.features.channels import NOTE
from tests.kit.incidents import incident
from tests.kit.mailbox import mailbox

VALID, GONE, BUSY = (f"{name}@example.com" for name in ("valid", "gone", "busy"))


def new_message(reason=NotificationReason.OPENED):
    return incident().message("channel/default/ops", reason, SystemClock().now_us())


def deliver(box, recipients, message, *later):
    address = f"smtp://127.0.0.1:{box.port}?to={','.join(recipients)}"
    record, note = incident(messages=(message, *later)), NOTE._replace(id=message.id)
    return attempt_delivery(lambda *_: send(address, note), SystemClock(), record, message)


def test_a_plus_sign_in_an_email_address_is_preserved():
    query = "to=ops+cron@example.com,+Ann+Lee+<a%2Bb@example.com>&from=Chronos+<c+d@example.com>"
    with mailbox() as box:
        send(f"smtp://127.0.0.1:{box.port}?{query}", NOTE)
    ((recipients, mail),) = box.mails
    assert recipients == ["ops+cron@example.com", "a+b@example.com"]
    assert mail["From"] == "Chronos <c+d@example.com>"
    assert "to ops+cron@example.com," in redacted_channel_address(f"smtp://host?{query}")


def test_a_rejected_recipient_is_reported_and_not_retried():
    with mailbox() as box:
        box.replies = {GONE: "550 no such user"}
        partly = deliver(box, (VALID, GONE), new_message())
        failed = deliver(box, (GONE,), new_message())
    assert (partly.due_us, bool(partly.delivered_us)) == (None, True)
    assert (failed.due_us, failed.delivered_us) == (None, 0)
    assert partly.error == failed.error == f"SMTP 550: no such user (not sent to {GONE})"


def test_only_deferred_recipients_are_retried_and_they_delay_no_later_message():
    everyone = VALID, GONE, BUSY
    with mailbox() as box:
        box.replies = {GONE: "550 no such user", BUSY: "451 try later"}
        message = deliver(box, everyone, deliver(box, everyone, new_message()))
        resolution = new_message(NotificationReason.RESOLVED)
        assert incident(messages=(message, resolution)).due(resolution.due_us) == [resolution]
        assert message.due_us is not None
        del box.replies[BUSY]
        message = deliver(box, everyone, message)
    assert box.attempts == [*everyone, BUSY, BUSY]
    assert [recipients for recipients, _ in box.mails] == [[VALID], [BUSY]]
    assert message.due_us is None
    assert GONE in message.error


@pytest.mark.parametrize("is_resolution_deferred", [False, True])
def test_an_email_is_not_retried_after_a_later_one(is_resolution_deferred):
    everyone = VALID, BUSY
    with mailbox() as box:
        box.replies = {BUSY: "451 try later"}
        opening = deliver(box, everyone, new_message())
        resolution = new_message(NotificationReason.RESOLVED)
        if is_resolution_deferred:
            resolution = deliver(box, everyone, resolution)
            box.replies = {}
            opening = deliver(box, everyone, opening, resolution)
            assert opening.due_us > resolution.due_us
        box.replies = {}
        resolution = deliver(box, everyone, resolution)
        opening = deliver(box, everyone, opening, resolution)
    (received,) = [mail["Message-ID"] for recipients, mail in box.mails if BUSY in recipients]
    assert resolution.id in received
    assert (opening.due_us, resolution.due_us) == (None, None)
    assert BUSY in opening.error


def test_the_reply_to_the_message_applies_to_the_accepted_recipients():
    with mailbox() as box:
        box.replies = {GONE: "550 no such user", "DATA": "451 try later"}
        message = deliver(box, (VALID, GONE), new_message())
        assert message.due_us is not None
        box.replies["DATA"] = "554 spam"
        message = deliver(box, (VALID, GONE), message)
    assert box.attempts == [VALID, GONE, VALID]
    assert (message.due_us, message.delivered_us) == (None, 0)


@pytest.mark.parametrize(("scheme", "option"), [("smtp", "tls_context"), ("smtps", "ssl_context")])
def test_email_trusts_the_certificate_authorities_of_the_node(tmp_path, scheme, option):
    authority = Authority(tmp_path)
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(*authority.issue("mail"))
    with mailbox(**{option: context}) as box:
        address = f"{scheme}://127.0.0.1:{box.port}?to={VALID}&tls=required"
        with pytest.raises(Undelivered, match="certificate"):
            send(address, NOTE)
        with using_route(Route(HttpSettings(ca_file=authority.file))):
            send(address, NOTE)
    assert len(box.mails) == 1


@pytest.fixture
def untrusted(tmp_path):
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(*Authority(tmp_path).issue("mail"))
    return context


def test_a_local_relay_needs_a_trusted_certificate_only_for_a_password(untrusted):
    with mailbox(tls_context=untrusted, require_starttls=True) as box:
        server = f"127.0.0.1:{box.port}?to={VALID}"
        send(f"smtp://{server}", NOTE)
        for address, error in {
            f"smtp://{server}&tls=off": "SMTP 530",
            f"smtp://me:word@{server}": "tls=unverified",
            f"smtp://me:word@{server}&tls=off": "password was not sent",
        }.items():
            with pytest.raises(Undelivered, match=error):
                send(address, NOTE)
    assert len(box.mails) == 1


def test_required_tls_is_not_skipped():
    with mailbox() as box, pytest.raises(Undelivered, match="no encryption"):
        send(f"smtp://127.0.0.1:{box.port}?to={VALID}&tls=required", NOTE)
    assert not box.attempts


@pytest.mark.filterwarnings("ignore:Session.login_data")
@pytest.mark.parametrize("excluded", ["PLAIN", "LOGIN"])
def test_the_login_is_the_sender_and_its_password_may_be_any_text(untrusted, excluded):
    def check(*arguments):
        return AuthResult(
            success=arguments[-1] == (VALID.encode(), "grüß€".encode()), handled=False
        )

    with mailbox(
        tls_context=untrusted, authenticator=check, auth_exclude_mechanism=[excluded]
    ) as box:
        server = f"127.0.0.1:{box.port}?to={BUSY}&tls=unverified"
        send(f"smtp://{VALID}:grüß€@{server}", NOTE)
        with pytest.raises(Undelivered, match="SMTP 535"):
            send(f"smtp://{VALID}:grün@{server}", NOTE)
    assert [mail["From"] for _, mail in box.mails] == [VALID]


def test_the_server_has_ten_minutes_to_confirm_an_email(monkeypatch):
    timeouts, read = [], smtplib.SMTP.getreply

    def getreply(client):
        timeouts.append(client.sock.gettimeout())
        return read(client)

    monkeypatch.setattr(smtplib.SMTP, "getreply", getreply)
    with mailbox() as box:
        deliver(box, (VALID,), new_message())
    *_, confirmation, farewell = timeouts
    assert (confirmation, farewell) == (600, 15)


def test_text_and_html_are_alternatives_in_seven_bits():
    with mailbox() as box:
        send(
            f"smtp://127.0.0.1:{box.port}?to={VALID}", NOTE._replace(text="größe", html="<p>größe")
        )
    assert box.contents[0].isascii()
    ((_, mail),) = box.mails
    assert mail.get_content_type() == "multipart/alternative"
    texts = [part.get_payload(decode=True).decode().strip() for part in mail.get_payload()]
    assert texts == ["größe", "<p>größe"]


def test_an_email_that_is_too_large_is_sent_without_its_attachment():
    note = NOTE._replace(attachments=(Attachment("a.pdf", "application/pdf", bytes(9_000)),))
    with mailbox(data_size_limit=5_000) as box, pytest.raises(Undelivered, match="552") as caught:
        send(f"smtp://127.0.0.1:{box.port}?to={VALID}", note)
    assert (caught.value.is_partial, caught.value.is_final) == (True, True)
    ((_, mail),) = box.mails
    assert "refused the attachment" in mail.get_payload()
