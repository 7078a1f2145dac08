"""Finds the token in the JSON response of a login, which nothing has declared as a credential."""

from __future__ import annotations

import re
from typing import Final

from engine.model.credentials.recognition import generated_words, is_token_name
from engine.model.credentials.redaction import HIDDEN

TOKEN_LENGTH_MIN: Final = 8
"""A shorter text that is only called `token` is a word or a symbol, such as `USDC`."""
_FIELD: Final = re.compile(
    r'"(?P<name>[\w-]{0,9}(?i:token|key|secret|jwt|password))"\s{0,20}:\s{0,20}'
    r'(?:"(?P<text>[^"\s]+)"|(?P<object>\{[^{}]{0,4000}\}))'
)


def is_token(name: str, value: str) -> bool:
    """Return whether a field's name and length show that it has the result of a login.

    >>> is_token("access_token", "a1"), is_token("token", "USDC"), is_token("token", "l0gin-t0k3n")
    (True, False, True)
    """
    return is_token_name(name) and (name.lower() != "token" or len(value) >= TOKEN_LENGTH_MIN)


def _tokens(field: re.Match[str]) -> list[str]:
    values = [field["text"]] if field["text"] else generated_words(field["object"])
    return [value for value in values if is_token(field["name"], value)]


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
        name, colon, value = field[0].partition(":")
        for token in _tokens(field):
            value = value.replace(token, HIDDEN)
        return name + colon + value

    return _FIELD.sub(hidden, text)
