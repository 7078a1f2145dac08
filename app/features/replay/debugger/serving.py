"""Serves debugger sessions: one on standard input and output, or many on a local port."""

from __future__ import annotations

import socketserver
from typing import Final

from app.cli.session import print_notice
from app.features.replay.debugger.adapter import Adapter, Connect
from app.features.replay.debugger.wire import MalformedMessage, Stream, read_message, write_message

HOST: Final = "127.0.0.1"


def serve_debug_session(reader: Stream, writer: Stream, connect: Connect) -> None:
    """Serve one debugger session until the editor ends it or disconnects."""
    adapter, number = Adapter(connect), 0
    try:
        while not adapter.is_over and (message := read_message(reader)) is not None:
            for reply in adapter.take(message):
                number += 1
                write_message(writer, {"seq": number, **reply})
    except MalformedMessage as error:
        print_notice(str(error))
    except BrokenPipeError, ConnectionError:
        pass  # the editor closed the connection without a disconnect request


class DebugServer(socketserver.ThreadingTCPServer):
    """A TCP server that accepts debugger sessions from editors on this machine."""

    allow_reuse_address = True
    daemon_threads = True

    def __init__(self, port: int, connect: Connect):
        class Session(socketserver.StreamRequestHandler):
            def handle(self) -> None:
                serve_debug_session(self.rfile, self.wfile, connect)

        super().__init__((HOST, port), Session)
