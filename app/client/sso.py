"""Client side of single sign-on through an identity provider."""

from __future__ import annotations

import base64
import hashlib
import secrets
from typing import NamedTuple
from urllib.parse import urlencode


class Question(NamedTuple):
    """A pending login: the client's secret verifier and the URL that the user must open."""

    verifier: str
    url: str


def question(login_url: str, return_to: str = "") -> Question:
    """Start a login that redirects to `return_to`, or else shows the user a code."""
    verifier = secrets.token_urlsafe(32)
    digest = hashlib.sha256(verifier.encode()).digest()
    query = {"challenge": base64.urlsafe_b64encode(digest).rstrip(b"=").decode()}
    if return_to:
        query["return_to"] = return_to
    return Question(verifier, f"{login_url}?{urlencode(query)}")
