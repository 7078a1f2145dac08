"""Client methods for single sign-on."""

from __future__ import annotations

from app.client.sso import Question, question

from .transport import Json, Transport

__all__ = ["LoginCalls", "Question", "question"]


class LoginCalls(Transport):
    def identity_provider(self) -> Json | None:
        return self._get("/auth/provider") or None

    def exchange_code(self, code: str, verifier: str) -> Json:
        return self._write("POST", "/auth/session", {"code": code, "verifier": verifier})
