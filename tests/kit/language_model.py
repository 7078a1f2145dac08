"""A mock of the OpenAI and Anthropic APIs, with responses chosen by the test."""

from __future__ import annotations

import json
import threading
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Any

KEY = "key-of-a-model"
Responder = Callable[[str, dict[str, Any]], str]
"""Maps a system prompt and a user message to the response text."""


class LanguageModel(ThreadingHTTPServer):
    """A server that records requests, and requires what the real APIs require."""

    def __init__(self) -> None:
        super().__init__(("127.0.0.1", 0), _Handler)
        self.answers: Responder = lambda _system, _user: "{}"
        self.asked: list[dict[str, Any]] = []

    @property
    def url(self) -> str:
        return f"http://127.0.0.1:{self.server_port}"


class _Handler(BaseHTTPRequestHandler):
    server: LanguageModel

    def do_POST(self) -> None:
        body = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        self.server.asked.append(body)
        if self.path == "/v1/chat/completions":
            is_known = self.headers["Authorization"] == f"Bearer {KEY}"
            system, user = (turn["content"] for turn in body["messages"])
            text = self.server.answers(system, json.loads(user)) if is_known else ""
            message = {"role": "assistant", "content": text, "refusal": None}
            choice = {"index": 0, "finish_reason": "stop", "message": message}
            response = {"object": "chat.completion", "model": body["model"], "choices": [choice]}
        elif self.path == "/v1/messages":
            is_known = self.headers["x-api-key"] == KEY and bool(self.headers["anthropic-version"])
            assert body["max_tokens"] > 0
            (user,) = (turn["content"] for turn in body["messages"])
            text = self.server.answers(body["system"], json.loads(user)) if is_known else ""
            content = [{"type": "thinking", "thinking": "{"}, {"type": "text", "text": text}]
            response = {"type": "message", "model": body["model"], "content": content}
        else:
            self.send_error(404)
            return
        if not is_known:
            response = {"error": {"type": "authentication_error", "message": "invalid key"}}
        data = json.dumps(response).encode()
        self.send_response(200 if is_known else 401)
        self.send_header("Content-Type", "application/json")
        self.send_header("Content-Length", str(len(data)))
        self.end_headers()
        self.wfile.write(data)

    def log_message(self, *_: Any) -> None:
        """Suppress request logging."""


@contextmanager
def language_model() -> Iterator[LanguageModel]:
    """Run a mock language model server on loopback."""
    with LanguageModel() as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        yield server
        server.shutdown()
