"""Mail: `smtp://user:password@host:587?to=ops@example.com&from=chronos@example.com`.

`smtps` is encrypted from the first byte; `smtp` is wherever the server can, and must be before a
password is sent. All mails of an incident are one thread.
"""

from __future__ import annotations

import smtplib
import socket
import ssl
from email.message import EmailMessage
from email.utils import formatdate
from typing import Final
from urllib.parse import parse_qs, unquote, urlsplit

from app.notify.sending import CARRIERS, Note, Undelivered, current_route
from engine.dispatch.tls import tls_context
from engine.model.connection import Connection
from engine.model.incident import News

TIMEOUT_S: Final = 15.0
PORTS: Final = {"smtp": 587, "smtps": 465}


class _Smtp(smtplib.SMTP):
    """Connects only to addresses that the channel's namespace may call."""

    def _get_socket(self, host: str, port: int, timeout: float) -> socket.socket:
        return current_route().connect(host, port, timeout)


class _SmtpOverTls(smtplib.SMTP_SSL, _Smtp):
    """`SMTP_SSL` wraps the socket that `_Smtp` opens."""


@CARRIERS.register("smtp")
@CARRIERS.register("smtps")
def send(address: str, note: Note) -> None:
    """Hand one mail to a server."""
    parts = urlsplit(address)
    host, asked = parts.hostname or "", parse_qs(parts.query)
    people = [one.strip() for text in asked.get("to", ()) for one in text.split(",") if one.strip()]
    if not host or not people:
        raise Undelivered(
            "the address names no server or nobody: smtp://host?to=...", is_final=True
        )
    mail = EmailMessage()
    mail["Subject"] = " ".join(note.title.split())
    mail["From"] = asked.get("from", [f"chronos@{host}"])[0]
    mail["To"] = ", ".join(people)
    mail["Date"] = formatdate(localtime=False)
    mail["Message-ID"] = f"<{note.id}@{host}>"
    mail["References"] = f"<{note.thread}@{host}>"
    mail["Auto-Submitted"] = "auto-generated"
    mail["Importance"] = "normal" if note.news is News.RESOLVED else "high"
    mail.set_content(note.text)
    context = tls_context(Connection(address), current_route().settings.ca_file)
    port = parts.port or PORTS[parts.scheme]
    if parts.scheme == "smtps":
        server: smtplib.SMTP = _SmtpOverTls(host, port, timeout=TIMEOUT_S, context=context)
    else:
        server = _Smtp(host, port, timeout=TIMEOUT_S)
    with server:
        server.ehlo()
        if parts.scheme == "smtp" and server.has_extn("starttls"):
            server.starttls(context=context)
            server.ehlo()
        if parts.username:
            if not isinstance(server.sock, ssl.SSLSocket):
                raise Undelivered(f"{host} offers no encryption, so no password is sent to it")
            server.login(unquote(parts.username), unquote(parts.password or ""))
        refused = server.send_message(mail)
    if refused:
        raise Undelivered(f"{host} refused {', '.join(refused)}")
