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

    def __init__(self) -> None:
        (self.port,) = free_ports(1)
        self.mails: list[tuple[list[str], Message]] = []

    async def handle_DATA(self, _server: Any, _session: Any, envelope: Any) -> str:  # noqa: N802
        self.mails.append((envelope.rcpt_tos, message_from_bytes(envelope.content)))
        return "250 OK"

    @contextmanager
    def open(self) -> Iterator[None]:
        """Run the server for the duration of the block. It can be opened again."""
        server = Controller(self, hostname="127.0.0.1", port=self.port)
        server.start()
        try:
            yield
        finally:
            server.stop()


@contextmanager
def mailbox() -> Iterator[Mailbox]:
    """Yield a running mailbox."""
    server = Mailbox()
    with server.open():
        yield server
