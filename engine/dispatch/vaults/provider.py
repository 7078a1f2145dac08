"""Who keeps secrets elsewhere, and the contract of whoever asks them.

A provider is one module in `providers/` that registers a `Provider`. Who needs a secret when, how
long it is good and what happens in an outage is the business of `Vaults`.
"""

from __future__ import annotations

import json
import math
from abc import ABC, abstractmethod
from base64 import b64decode
from collections.abc import Callable, Mapping
from types import MappingProxyType
from typing import Any, Final, NamedTuple

import msgspec

from engine.core.clock import Clock
from engine.core.registry import Registry
from engine.dispatch.grants import Own
from engine.dispatch.vaults.calls import Answer, Calls, NoSecret
from engine.model.vault import Access

REFUSED: Final = (401, 403)

NOT_TEXT: Final = "is not UTF-8 text; store binary data in an encoding such as base64"


class Found(NamedTuple):
    """What a store has at a path: the whole text, and its fields where it has any.

    `lasts_s` bounds how long it is good; by its `lease` it can be renewed.
    """

    text: str
    fields: Mapping[str, str] = MappingProxyType({})
    lasts_s: float = math.inf
    lease: str = ""


class Tools(NamedTuple):
    """What a provider needs besides its access.

    `password` reads the one of its access anew; `own` is how a node shows who it is itself.
    """

    calls: Calls
    clock: Clock
    password: Callable[[], str]
    own: Own = Own()


class Provider(ABC):
    """Reads secrets of one store; lives on one event loop, and is asked by many at once."""

    def __init__(self, access: Access, tools: Tools):
        self.access = access
        self.tools = tools

    @abstractmethod
    async def read(self, path: str) -> Found:
        """What is at a path now.

        Raises:
            Silent: nobody can tell now.
            NoSecret: there is nothing, or it is refused.
        """

    @abstractmethod
    async def check(self) -> None:
        """See whether the store answers and knows who asks; raises what `read` does."""

    async def renew(self, path: str, found: Found) -> Found:
        """What was found, for longer, or what is there now; raises what `read` does."""
        return await self.read(path)

    async def keep_up(self) -> None:  # noqa: B027  # most logins end by themselves
        """Called now and then: have a login that would end go on."""


MakeProvider = Callable[[Access, Tools], Provider]

providers: Registry[MakeProvider] = Registry(
    "kind of vault", package="engine.dispatch.vaults.providers", group="chronos.vaults"
)
"""Every provider by the name that a vault gives it."""


def refusal(answer: Answer, what: str) -> NoSecret:
    """Why an answer that is no success has no secret; `what` was asked for."""
    why = f": {answer.reason}" if answer.reason else ""
    if answer.status == 404:
        return NoSecret(f"there is no {what}{why}")
    if answer.status in REFUSED:
        return NoSecret(f"{what} is refused{why}")
    return NoSecret(f"{what} is not to be had: HTTP {answer.status}{why}")


def found_in(text: str) -> Found:
    """A text, and its fields where it is an object of JSON.

    >>> found_in('{"user": "ann", "port": 1}').fields
    {'user': 'ann', 'port': '1'}
    """
    try:
        value = msgspec.json.decode(text) if text.lstrip().startswith("{") else None
    except msgspec.DecodeError:
        value = None
    return Found(text, fields_of(value) if isinstance(value, dict) else {})


def found_in_base64(data: str, path: str) -> Found:
    """Like `found_in`, for the base64-encoded secret at `path`.

    Raises:
        NoSecret: it is not UTF-8 text.
    """
    try:
        return found_in(b64decode(data).decode())
    except UnicodeDecodeError:
        raise NoSecret(f"{path} {NOT_TEXT}") from None


def fields_of(value: Mapping[str, Any]) -> dict[str, str]:
    """The fields of an object, each as a text."""
    return {
        name: one if isinstance(one, str) else json.dumps(one, ensure_ascii=False)
        for name, one in value.items()
    }


def object_of(fields: Mapping[str, str]) -> str:
    """Fields as one text."""
    return json.dumps(fields, ensure_ascii=False)
