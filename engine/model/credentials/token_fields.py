"""Finds the token in the JSON response of a login, which nothing has declared as a credential."""

from __future__ import annotations

import re
from typing import Final

from engine.model.credentials.recognition import generated_words, is_token_name
from engine.model.credentials.redaction import HIDDEN

TOKEN_LENGTH_MIN: Final = 8
"""A shorter text under the name of a token is a word or a symbol, such as `USDC`."""
_FIELD: Final = re.compile(
    r'"(?P<name>[\w-]{0,9}(?i:token|key|secret|jwt|password))"\s{0,20}:\s{0,20}'
    rf'(?:"(?P<text>[^"\s]{{{TOKEN_LENGTH_MIN},}})"|(?P<object>\{{[^{{}}]{{0,4000}}\}}))'
)


def _tokens(field: re.Match[str]) -> list[str]:
    if not is_token_name(field["name"]):
        return []
    return [field["text"]] if field["text"] else generated_words(field["object"])


def token_fields(text: str) -> list[tuple[str, str]]:
    """Return the name and the value of each token in a text that has JSON.

    >>> token_fields('{"token": {"value": "x9Kq2LmP7vRt4Wz1"}, "page_token": "x9Kq2LmP7vRt"}')
    [('token', 'x9Kq2LmP7vRt4Wz1')]
    """
    return [(field["name"], token) for field in _FIELD.finditer(text) for token in _tokens(field)]


def without_tokens(text: str) -> str:
    """Hide the tokens in a text that has JSON.

    >>> without_tokens('got {"access_token": "l0gin-t0k3n", "user": "reporting"}')
    'got {"access_token": "***", "user": "reporting"}'
    """

    def hidden(field: re.Match[str]) -> str:
        shown = field[0]
        for token in _tokens(field):
            shown = shown.replace(token, HIDDEN)
        return shown

    return _FIELD.sub(hidden, text)
