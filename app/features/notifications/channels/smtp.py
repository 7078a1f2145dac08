"""Email channel, which sends notifications over SMTP.

Example address:

`smtp://user:password@host:587?to=ops@example.com&from=chronos@example.com`

With `smtps`, TLS is used from the start. `smtp` uses STARTTLS according to the `tls` parameter. A
password is never sent without TLS. All emails about one incident form one thread.
"""

from __future__ import annotations

import email.utils
import re
import smtplib
import socket
import ssl
from base64 import b64encode
from collections import OrderedDict, defaultdict
from collections.abc import Iterator, Sequence
from contextlib import closing, contextmanager, suppress
from email.message import EmailMessage
from typing import Any, Final, NamedTuple
from urllib.parse import unquote, urlsplit

from app.features.notifications.channels.mail_headers import (
    POLICY,
    encode_addresses,
    encode_attachment,
    encode_text,
)
from app.features.notifications.sending import (
    CHANNEL_BACKENDS,
    NotificationContent,
    Undelivered,
    current_route,
)
from engine.core.hosts import is_this_machine
from engine.dispatch.credentials.tls import shared_context
from engine.dispatch.http.outbound import HostRefused
from engine.model.connection import Connection
from engine.model.incident import NotificationReason
from engine.model.kinds.channel import mail_parameter, mail_tls_mode

TIMEOUT_S: Final = 15.0
CONFIRMATION_TIMEOUT_S: Final = 600.0
"""The wait for the reply to an email's content (RFC 5321, 4.5.3.2.6). A retry duplicates it."""
TOO_LARGE: Final = 552
PORTS: Final = {"smtp": 587, "smtps": 465}
UNFINISHED_MAX: Final = 10_000
_SPACE_BETWEEN_ADDRESSES: Final = re.compile(r"(@[\w.-]+) (?=[\w.+-]+@)")
_LENIENT: Final[dict[str, Any]] = (
    {"strict": False} if hasattr(email.utils, "supports_strict_parsing") else {}
)
"""Options for `getaddresses`. In strict mode, one stray character discards all recipients."""


class _Reply(NamedTuple):
    """The outcome of an email for one recipient."""

    text: str
    is_temporary: bool
    code: int = 0

    @classmethod
    def of(cls, code: int, text: bytes | str) -> _Reply:
        """Convert an error reply. A code from 500 to 599 is permanent (RFC 5321, 4.2.1)."""
        text = text.decode(errors="replace") if isinstance(text, bytes) else text
        return cls(f"SMTP {code}: {' '.join(text.split())[:200]}", not 500 <= code < 600, code)


_ACCEPTED: Final = _Reply("", is_temporary=False)
_WITHOUT_ATTACHMENT: Final = _Reply("SMTP 552: the attachment was refused", is_temporary=False)
_unfinished: Final[OrderedDict[tuple[str, str], dict[str, _Reply]]] = OrderedDict()
"""The outcomes so far of the emails that will be retried, by channel address and message ID.

They are not replicated, so a new leader sends such an email to all of its recipients again.
"""


class _Smtp(smtplib.SMTP):
    """An SMTP client that connects only to addresses that the channel's namespace may call."""

    def __init__(self, *arguments: Any, **options: Any):
        self.refusals: dict[str, _Reply] = {}
        """The replies to refused recipients, which `smtplib` drops if the message fails too."""
        super().__init__(*arguments, **options)

    def _get_socket(self, host: str, port: int, timeout: float) -> socket.socket:
        return current_route().connect(host, port, timeout)

    def rcpt(self, recip: str, options: Sequence[str] = ()) -> tuple[int, bytes]:
        code, text = super().rcpt(recip, options)
        if code not in (250, 251):
            self.refusals[recip] = _Reply.of(code, text)
        return code, text

    def data(self, msg: Any) -> tuple[int, bytes]:
        assert self.sock is not None
        self.sock.settimeout(CONFIRMATION_TIMEOUT_S)
        reply = super().data(msg)
        self.sock.settimeout(TIMEOUT_S)
        return reply

    def log_in(self, user: str, password: str) -> None:
        """Log in with credentials in UTF-8 (RFC 4616), which `login` would encode as ASCII."""
        if (user + password).isascii():
            self.login(user, password)
            return
        has_plain = "PLAIN" in self.esmtp_features.get("auth", "").upper().split()
        code, text = self.docmd("AUTH", "PLAIN" if has_plain else "LOGIN")
        for response in [f"\0{user}\0{password}"] if has_plain else [user, password]:
            if code == 334:
                code, text = self.docmd(b64encode(response.encode()).decode())
        if code != 235:
            raise smtplib.SMTPAuthenticationError(code, text)


class _SmtpOverTls(_Smtp, smtplib.SMTP_SSL):
    """An SMTP client that uses TLS from the start."""

    def _get_socket(self, host: str, port: int, timeout: float) -> socket.socket:
        return self.context.wrap_socket(
            super()._get_socket(host, port, timeout), server_hostname=host
        )


@CHANNEL_BACKENDS.register("smtp")
@CHANNEL_BACKENDS.register("smtps")
def send(address: str, note: NotificationContent) -> None:
    """Send a notification as an email, to the recipients who may still be waiting for it."""
    host, to = urlsplit(address).hostname, _mailboxes(address, "to")
    if named := [("", name) for name in note.recipients if "@" in name]:
        to = [*dict.fromkeys(named if len(named) == len(note.recipients) else named + to)]
    if not host or not to:
        raise Undelivered(
            "the email channel's address has no server or no recipient: use smtp://host?to=...",
            is_final=True,
        )
    login = unquote(urlsplit(address).username or "")
    sender = next(
        iter(_mailboxes(address, "from")), ("", login if "@" in login else f"chronos@{host}")
    )
    try:
        mail = _build_mail(note, host, sender, to)
    except ValueError as error:
        raise Undelivered(str(error), is_final=True) from None
    recipients = [recipient for _, recipient in to]
    replies = _unfinished.pop((address, note.id), {})
    waiting = [name for name in recipients if name not in replies or replies[name].is_temporary]
    replies |= _transmit(address, mail, sender[1], waiting)
    too_large = [name for name in waiting if replies[name].code == TOO_LARGE]
    if too_large and note.attachments:
        text = f"{note.text}\n\nThe mail server refused the attachment, so it was left out."
        mail = _build_mail(note._replace(text=text, attachments=()), host, sender, to)
        for name, reply in _transmit(address, mail, sender[1], too_large).items():
            replies[name] = _WITHOUT_ATTACHMENT if reply == _ACCEPTED else reply
    failures = {name: reply for name, reply in replies.items() if reply != _ACCEPTED}
    if not failures:
        return
    is_final = not any(reply.is_temporary for reply in failures.values())
    if not is_final:
        _unfinished[address, note.id] = replies
        if len(_unfinished) > UNFINISHED_MAX:
            _unfinished.popitem(last=False)
    is_partial = bool({_ACCEPTED, _WITHOUT_ATTACHMENT}.intersection(replies.values()))
    raise Undelivered(_describe(failures), is_final=is_final, is_partial=is_partial)


def _mailboxes(address: str, parameter: str) -> list[tuple[str, str]]:
    """Return the display names and email addresses in a parameter of a channel's address."""
    texts = (" ".join(text.split()) for text in mail_parameter(address, parameter))
    lists = [_SPACE_BETWEEN_ADDRESSES.sub(r"\1,", text) for text in texts]
    pairs = [pair for pair in email.utils.getaddresses(lists, **_LENIENT) if pair[1]]
    return [(_display_name(name, ",".join(lists)), mailbox) for name, mailbox in pairs]


def _display_name(name: str, written: str) -> str:
    """Decode a name that is written as RFC 2047 encoded words. In quotes, it is literal text."""
    is_unquoted = re.search(f"{re.escape(name)} ?<", written)
    return str(POLICY.header_factory("Comments", name)) if is_unquoted else name


def _build_mail(
    note: NotificationContent, host: str, sender: tuple[str, str], to: list[tuple[str, str]]
) -> EmailMessage:
    mail = EmailMessage(POLICY)
    mail.set_raw("To", encode_addresses(to))
    mail.set_raw("Subject", encode_text(note.title))
    mail.set_raw("From", encode_addresses([sender]))
    mail["Date"] = email.utils.formatdate(localtime=False)
    mail["Message-ID"] = f"<{note.id}@{host}>"
    mail["References"] = f"<{note.thread}@{host}>"
    mail["Auto-Submitted"] = "auto-generated"
    mail["Importance"] = "normal" if note.news is NotificationReason.RESOLVED else "high"
    mail.set_content(note.text)
    if note.html:
        mail.add_alternative(note.html, subtype="html")
    for file in note.attachments:
        main_type, _, subtype = file.media_type.partition("/")
        mail.add_attachment(file.data, maintype=main_type, subtype=subtype)
        *_, part = mail.iter_parts()
        del part["Content-Disposition"]
        part.set_raw("Content-Disposition", encode_attachment(file.name))
    return mail


def _transmit(
    address: str, mail: EmailMessage, sender: str, recipients: list[str]
) -> dict[str, _Reply]:
    """Send an email in one SMTP session, and return the outcome for each recipient."""
    refusals: dict[str, _Reply] = {}
    try:
        with _session(address) as server:
            refusals = server.refusals
            server.send_message(mail, sender, recipients)
        outcome = _ACCEPTED
    except smtplib.SMTPResponseException as error:
        outcome = _Reply.of(error.smtp_code, error.smtp_error)
    except smtplib.SMTPRecipientsRefused:
        outcome = _Reply("the server closed the connection", is_temporary=True)
    except (smtplib.SMTPNotSupportedError, HostRefused) as error:
        outcome = _Reply(str(error), is_temporary=False)
    except ssl.SSLCertVerificationError as error:
        hint = "add its issuer to dispatcher.http.ca_file, or tls=unverified to the address"
        reason = f"the server's certificate is not trusted: {error.verify_message}; {hint}"
        outcome = _Reply(reason, is_temporary=True)
    except (OSError, Undelivered) as error:
        outcome = _Reply(str(error) or type(error).__name__, is_temporary=True)
    return {name: refusals.get(name, outcome) for name in recipients}


@contextmanager
def _session(address: str) -> Iterator[_Smtp]:
    """Connect to a channel's SMTP server, start TLS as its mode requires, and log in."""
    parts = urlsplit(address)
    host, port = parts.hostname or "", parts.port or PORTS[parts.scheme]
    mode = mail_tls_mode(address)
    is_local_relay = parts.scheme == "smtp" and not parts.username and is_this_machine(address)
    if mode == "unverified" or (mode == "auto" and is_local_relay):
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
    else:
        context = shared_context(Connection(address), current_route().settings.ca_file)
    if parts.scheme == "smtps":
        server: _Smtp = _SmtpOverTls(host, port, timeout=TIMEOUT_S, context=context)
    else:
        server = _Smtp(host, port, timeout=TIMEOUT_S)
    with closing(server):
        server.ehlo()
        if parts.scheme == "smtp" and mode != "off" and server.has_extn("starttls"):
            server.starttls(context=context)
            server.ehlo()
        needs_tls = parts.username or mode in ("required", "unverified")
        if needs_tls and not isinstance(server.sock, ssl.SSLSocket):
            cause = (
                "TLS is off" if mode == "off" else f"the SMTP server {host} offers no encryption"
            )
            raise Undelivered(
                f"{cause}, so the {'password' if parts.username else 'email'} was not sent"
            )
        if parts.username:
            server.log_in(unquote(parts.username), unquote(parts.password or ""))
        yield server
        with suppress(OSError):  # the server already has the email
            server.quit()


def _describe(failures: dict[str, _Reply]) -> str:
    names: dict[str, list[str]] = defaultdict(list)
    for name, reply in failures.items():
        names[reply.text].append(name)
    return "; ".join(f"{text} (not sent to {', '.join(names[text])})" for text in names)
