"""A real SMTP server that records the mail it receives."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from email import message_from_bytes
from email.message import Message
from typing import Any

from aiosmtpd.controller import Controller

from tests.kit.cluster import free_ports


class Mailbox:
    """Records received mails with their recipients."""

    def __init__(self, **options: Any) -> None:
        self._options = options
        (self.port,) = free_ports(1)
        self.mails: list[tuple[list[str], Message]] = []
        self.contents: list[bytes] = []
        """The same mails, as they were transmitted."""
        self.attempts: list[str] = []
        """Every recipient that a client named."""
        self.replies: dict[str, str] = {}
        """Error replies, by recipient, or under "DATA" for the message itself."""

    async def handle_RCPT(  # noqa: N802
        self, _server: Any, _session: Any, envelope: Any, recipient: str, _options: Any
    ) -> str:
        self.attempts.append(recipient)
        if recipient not in self.replies:
            envelope.rcpt_tos.append(recipient)
        return self.replies.get(recipient, "250 OK")

    async def handle_DATA(self, _server: Any, _session: Any, envelope: Any) -> str:  # noqa: N802
        if "DATA" in self.replies:
            return self.replies["DATA"]
        self.contents.append(envelope.content)
        self.mails.append((envelope.rcpt_tos, message_from_bytes(envelope.content)))
        return "250 OK"

    @contextmanager
    def open(self) -> Iterator[None]:
        """Run the server for the duration of the block. It can be opened again."""
        server = Controller(self, hostname="127.0.0.1", port=self.port, **self._options)
        server.start()
        try:
            yield
        finally:
            server.stop()


@contextmanager
def mailbox(**options: Any) -> Iterator[Mailbox]:
    """Yield a running mailbox. The options are those of aiosmtpd's `Controller`."""
    server = Mailbox(**options)
    with server.open():
        yield server
