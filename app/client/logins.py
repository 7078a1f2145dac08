"""Client side of single sign-on through an identity provider."""

from __future__ import annotations

import base64
import hashlib
import secrets
from typing import NamedTuple
from urllib.parse import urlencode

from app.client.transport import Json, Transport


class Question(NamedTuple):
    """A pending login: the client's secret verifier and the URL that the user must open."""

    verifier: str
    url: str


class LoginCalls(Transport):
    """API calls that get a session for a user who logs in at the identity provider."""

    def identity_provider(self) -> Json | None:
        """Return the identity provider's title and login URL, or None if none is configured."""
        return self._get("/auth/provider") or None

    def exchange_code(self, code: str, verifier: str) -> Json:
        """Exchange a login code for a session and the identity of its user.

        A code works once, within a minute, and only for the client that started the login.
        """
        return self._write("POST", "/auth/session", {"code": code, "verifier": verifier})


def question(login_url: str, return_to: str = "") -> Question:
    """Start a login that redirects to `return_to`, or else shows the user a code."""
    verifier = secrets.token_urlsafe(32)
    digest = hashlib.sha256(verifier.encode()).digest()
    query = {"challenge": base64.urlsafe_b64encode(digest).rstrip(b"=").decode()}
    if return_to:
        query["return_to"] = return_to
    return Question(verifier, f"{login_url}?{urlencode(query)}")
