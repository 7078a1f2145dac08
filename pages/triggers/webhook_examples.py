"""Example requests that a webhook trigger accepts, as a shell script and as headers to send."""

from __future__ import annotations

import json
import re
import secrets
import shlex
import time
from base64 import b64encode
from collections.abc import Sequence
from typing import Final, NamedTuple

from engine.core.ids import new_request_id
from engine.model.events.signatures import SCHEMES, Scheme

SENDER_TITLES: Final = {
    "token": "Any program (bearer token)",
    "gitlab": "GitLab",
    **{name: scheme.title for name, scheme in SCHEMES.items()},
}
TOKEN_HEADERS: Final = {"token": ("Authorization", "Bearer "), "gitlab": ("X-Gitlab-Token", "")}
"""The header and its prefix, for senders that present the secret instead of a signature."""
TYPE_HEADERS: Final = {
    "github": "X-GitHub-Event",
    "bitbucket": "X-Event-Key",
    "shopify": "X-Shopify-Topic",
}
"""The header that holds the event type, for senders that do not put it in the body."""
_SIMPLE_PATTERN: Final = re.compile(r"[\w.:/*-]+", re.ASCII)


def new_secret(sender: str) -> str:
    """Generate a secret in the format that a webhook sender expects."""
    if sender == "standard":
        return f"whsec_{b64encode(secrets.token_bytes(24)).decode()}"
    return secrets.token_hex(24)


def example_type(patterns: Sequence[str]) -> str:
    """Return an event type that matches one of a trigger's patterns, if one is simple enough.

    >>> example_type(["order.*"]), example_type([])
    ('order.test', 'test')
    """
    return next(filter(_SIMPLE_PATTERN.fullmatch, patterns), "*").replace("*", "test")


def example_body(sender: str, event_type: str) -> str:
    """Return the smallest JSON body of a webhook request."""
    field = "object_kind" if sender == "gitlab" else "type"
    return json.dumps({} if sender in TYPE_HEADERS else {field: event_type})


class WebhookRequest(NamedTuple):
    """A request in the format of a webhook sender. `secret` is "" if it is not known."""

    sender: str
    secret: str
    event_type: str
    body: str

    def headers(self) -> dict[str, str]:
        """Return the request's headers, signed now.

        Raises:
            ValueError: the secret is not a valid key for the sender.
        """
        if self.sender in TOKEN_HEADERS:
            name, prefix = TOKEN_HEADERS[self.sender]
            return self._content_headers() | {name: prefix + self.secret}
        return self._content_headers() | SCHEMES[self.sender].sign(
            self.secret, self.body.encode(), time.time_ns() // 1_000, new_request_id()
        )

    def curl(self, url: str) -> str:
        """Return a shell script that sends the request. It signs it itself, so it never expires."""
        lines = [f"SECRET={shlex.quote(self.secret or 'your-secret')}"]
        if self.sender in TOKEN_HEADERS:
            name, prefix = TOKEN_HEADERS[self.sender]
            headers, body = {name: f"{prefix}$SECRET"}, shlex.quote(self.body)
        else:
            signing, headers = _signing_script(SCHEMES[self.sender])
            lines += [f"BODY={shlex.quote(self.body)}", *signing]
            body = '"$BODY"'
        headers |= self._content_headers()
        options = [*(f'-H "{name}: {value}"' for name, value in headers.items()), f"-d {body}"]
        return "\n".join([*lines, " \\\n  ".join([f"curl {shlex.quote(url)}", *options])])

    def _content_headers(self) -> dict[str, str]:
        name = TYPE_HEADERS.get(self.sender)
        return {"Content-Type": "application/json"} | ({name: self.event_type} if name else {})


def _signing_script(scheme: Scheme) -> tuple[list[str], dict[str, str]]:
    """Return the shell lines that sign `$BODY` with `$SECRET`, and the headers that use them."""
    lines, headers = [], {}
    signature, key = f"{scheme.prefix}$SIGNATURE", '-hmac "$SECRET"'
    if scheme.at:
        lines.append("TIME=$(date +%s)")
    if scheme.at == "t":
        signature = f"t=$TIME,{signature}"
    elif scheme.at:
        headers[scheme.at] = "$TIME"
    if scheme.identity:
        lines.append("ID=$(openssl rand -hex 16)")
        headers[scheme.identity] = "$ID"
    if scheme.is_packed:
        lines.append("""KEY=$(echo "${SECRET#whsec_}" | base64 -d | od -An -vtx1 | tr -d ' \\n')""")
        key = '-mac HMAC -macopt "hexkey:$KEY"'
    message = scheme.before.format(at="${TIME}", identity="${ID}") + "$BODY"
    encoding = "-binary | base64" if scheme.is_base64 else "| sed 's/.* //'"
    lines.append(f'SIGNATURE=$(printf %s "{message}" | openssl dgst -sha256 {key} {encoding})')
    return lines, headers | {scheme.header: signature}
