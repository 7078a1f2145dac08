"""Job protocols other than HTTP and reports, with one module declaring each protocol.

A protocol's options are a frozen pydantic model, from which its document format, validation and
schema are derived. The dispatcher has a module of the same name that sends the requests. The log
stores a `Target`, whose options a node does not need to understand. HTTP calls and reports have
their own fields (`JobSpec.webhook`, `JobSpec.report`), as they have in every log format.
"""

from __future__ import annotations

import sys
from collections.abc import Callable, Mapping
from functools import lru_cache
from typing import Any, ClassVar, Final, NamedTuple, Self

import msgspec
from pydantic import ValidationError

from engine.core.errors import Problem
from engine.core.extensions import UnusableExtension, load
from engine.core.registry import import_all
from engine.model.credentials.references import REFERENCE, resolve_references
from engine.model.jobs.job import Document, Target
from engine.model.validation.checked import Checked, problems_of
from engine.model.validation.texts import map_texts

OPTIONS_CACHE_SIZE: Final = 65_536


EVALUATED: Final = "evaluated"
"""The validation context of stored options, which may have a run's values filled in."""


class Options(Checked):
    """Base class for the options of a job protocol."""

    METHOD: ClassVar[str] = ""
    """The name that the history records instead of an HTTP method."""
    TYPED: ClassVar[tuple[str, ...]] = ()
    """Options in which a lone expression keeps a null or boolean value instead of becoming text."""
    COMMAND_LINES: ClassVar[tuple[str, ...]] = ()
    """Options that accept either a list of arguments or a command line that is split into one."""

    @classmethod
    def expands_dollars(cls, field: str) -> bool:
        """Return whether the target expands `$(NAME)` in the string at this dotted path."""
        return False

    def filled(self, namespace: str, values: Mapping[str, str]) -> Self:
        """Return the options to send, with secret references resolved and escapes removed.

        The server's address is left unchanged.
        """

        def fill(field: str, text: str) -> str:
            if self.expands_dollars(field):
                from engine.model.expressions.dollar_expansion import (  # rarely needed
                    escape_dollars,
                    isolate,
                )

                return resolve_references(
                    isolate(text, REFERENCE), namespace, values, escape_dollars
                )
            return resolve_references(text, namespace, values)

        return self.model_copy(
            update={
                name: map_texts(value, fill, name)
                for name, value in self
                if value and name not in ("connection", "url")
            }
        )

    @property
    def address(self) -> str:
        """The address that the history records instead of a URL. It never contains a secret."""
        return ""

    @property
    def is_login(self) -> bool:
        """Whether the job gives its author the same access as a login on some machine."""
        return False


_RESERVED_PROTOCOLS: Final = ("http", "report")
"""The protocols that have their own fields in a job, and whose names are reserved."""
PROTOCOLS: Final[dict[str, type[Options]]] = {}
"""The options class of every registered protocol, by name."""


def protocol[D: type[Options]](name: str) -> Callable[[D], D]:
    """Return a decorator that registers a protocol's options class under a name."""

    def keep(options: D) -> D:
        if name in (*_RESERVED_PROTOCOLS, *PROTOCOLS):
            raise ValueError(f"the protocol {name} is already registered")
        PROTOCOLS[name] = options
        return options

    return keep


class ProtocolSummary(NamedTuple):
    """A protocol's display title and one-line description."""

    title: str
    about: str


def protocol_summary(name: str) -> ProtocolSummary:
    """Read a protocol's title and description from its module docstring.

    The docstring's first line has the form `Title: what it does`.

    >>> protocol_summary("nats").title
    'NATS'
    """
    first_line = str(sys.modules[PROTOCOLS[name].__module__].__doc__).partition("\n")[0]
    title, colon, about = first_line.partition(": ")
    return ProtocolSummary(title, about) if colon else ProtocolSummary(name, first_line)


def read_options(name: str, written: Any, path: str, problems: list[Problem]) -> Target | None:
    """Validate a protocol's options and return the target; errors go to `problems`."""
    kind = PROTOCOLS[name]
    try:
        options = kind.model_validate({} if written is None else written)
    except ValidationError as error:
        problems += problems_of(error, kind, path)
        return None
    non_default = options.model_dump(mode="json", exclude_defaults=True)
    return Target(protocol=name, options=non_default, address=options.address, method=kind.METHOD)


def options_document(target: Target) -> Document:
    """Return a target's options with defaults filled in.

    Options that a newer node wrote, and that this node does not understand, are returned as stored.
    """
    try:
        return options_of(target).model_dump(mode="json")
    except KeyError, ValidationError:
        return dict(target.options)


def options_of(target: Target) -> Options:
    """Parse a stored target's options into its protocol's options class."""
    return _options(target.protocol, msgspec.json.encode(target.options))


def is_login(target: Target | None) -> bool:
    """Return whether a target requires `command:run`; unrecognized targets always do."""
    try:
        return target is not None and options_of(target).is_login
    except KeyError, ValidationError:
        return True


@lru_cache(OPTIONS_CACHE_SIZE)
def _options(name: str, text: bytes) -> Options:
    return PROTOCOLS[name].model_validate_json(text, context=EVALUATED)


def _check_external_protocol(name: str, options: Any) -> None:
    """Validate a protocol that a third-party package has declared."""
    registered = PROTOCOLS.get(name)
    if registered is None or registered is not options or not issubclass(registered, Options):
        raise UnusableExtension(
            "cannot be loaded: the extension does not register an Options class with "
            f"@protocol({name!r})"
        )
    registered.model_json_schema()  # must not fail, because forms are generated from it


import_all(__name__, __path__)
load("chronos.protocols", PROTOCOLS, _check_external_protocol)
