"""What a job's fires do beside calls and reports: each protocol is declared in a module here.

Its options are a frozen pydantic model, from which document, checks and schema follow. How it is
carried is a module of `engine/dispatch/protocols` of the same name. What the log keeps is a
`Target`, whose options a node need not understand. Calls and reports stand in fields of their own
(`JobSpec.webhook`, `JobSpec.report`), as in all logs since the first.
"""

from __future__ import annotations

import sys
from collections.abc import Callable, Mapping
from functools import lru_cache
from typing import Any, ClassVar, Final, NamedTuple, Self, TypeVar

import msgspec
from pydantic import ValidationError

from engine.core.additions import Unfit, load
from engine.core.errors import Problem
from engine.core.registry import import_all
from engine.model.checked import Checked, problem_of
from engine.model.job import Document, Target
from engine.model.references import REFERENCE, with_values
from engine.model.texts import map_texts

OPTIONS_KEPT: Final = 65_536


class Options(Checked):
    """Base of what a protocol wants to know."""

    METHOD: ClassVar[str] = ""
    """What stands for the method in the history."""
    TYPED: ClassVar[tuple[str, ...]] = ()
    """Options in which a lone expression keeps a null or boolean value instead of becoming text."""
    COMMAND_LINES: ClassVar[tuple[str, ...]] = ()
    """Options that can be a list of arguments, or a line that is split into one."""

    @classmethod
    def expands_dollars(cls, field: str) -> bool:
        """Whether the target expands `$(NAME)` in the string at this dotted path."""
        return False

    def filled(self, namespace: str, values: Mapping[str, str]) -> Self:
        """The options as they are sent, with these secrets and without escapes.

        The server's address is left as it is.
        """

        def fill(field: str, text: str) -> str:
            if self.expands_dollars(field):
                from engine.model.dollar_expansion import escape_dollars, isolate  # rarely needed

                return with_values(isolate(text, REFERENCE), namespace, values, escape_dollars)
            return with_values(text, namespace, values)

        return self.model_copy(
            update={
                name: map_texts(value, fill, name)
                for name, value in self
                if name not in ("connection", "url")
            }
        )

    @property
    def address(self) -> str:
        """What stands for the URL in the history; no secret is in it."""
        return ""

    @property
    def is_login(self) -> bool:
        """Whether who writes such a job may do what a login on some machine lets them do."""
        return False


D = TypeVar("D", bound=type[Options])
_APART: Final = ("http", "report")
"""What jobs have fields of their own for."""
PROTOCOLS: Final[dict[str, type[Options]]] = {}
"""The options of every protocol by its name."""


def protocol(name: str) -> Callable[[D], D]:
    """Declare a protocol."""

    def keep(options: D) -> D:
        if name in (*_APART, *PROTOCOLS):
            raise ValueError(f"the protocol {name} is there already")
        PROTOCOLS[name] = options
        return options

    return keep


class Words(NamedTuple):
    """What people call a protocol, and what it does."""

    title: str
    about: str


def words_of(name: str) -> Words:
    """The words for a protocol, of the first line of its module: `Title: what it does`.

    >>> words_of("nats").title
    'NATS'
    """
    said = str(sys.modules[PROTOCOLS[name].__module__].__doc__).partition("\n")[0]
    title, colon, about = said.partition(": ")
    return Words(title, about) if colon else Words(name, said)


def read_options(name: str, written: Any, path: str, problems: list[Problem]) -> Target | None:
    """The target of a protocol with these options; faults go to `problems`."""
    kind = PROTOCOLS[name]
    try:
        options = kind.model_validate({} if written is None else written)
    except ValidationError as error:
        problems += [problem_of(fault, kind, path) for fault in error.errors()]
        return None
    said = options.model_dump(mode="json", exclude_defaults=True)
    return Target(protocol=name, options=said, address=options.address, method=kind.METHOD)


def options_document(target: Target) -> Document:
    """The options of a target, its defaults written out.

    As they are kept, where a newer node wrote them and this one does not understand them.
    """
    try:
        return options_of(target).model_dump(mode="json")
    except (KeyError, ValidationError):
        return dict(target.options)


def options_of(target: Target) -> Options:
    """The options of a target as its protocol reads them."""
    return _options(target.protocol, msgspec.json.encode(target.options))


def is_login(target: Target | None) -> bool:
    """Whether a target takes `command:run`; so does what only a newer node understands."""
    try:
        return target is not None and options_of(target).is_login
    except (KeyError, ValidationError):
        return True


@lru_cache(OPTIONS_KEPT)
def _options(name: str, text: bytes) -> Options:
    return PROTOCOLS[name].model_validate_json(text)


def _add(name: str, options: Any) -> None:
    """Take a protocol that another package has declared."""
    known = PROTOCOLS.get(name)
    if known is None or known is not options or not issubclass(known, Options):
        raise Unfit(f"cannot be loaded: it has no Options under @protocol({name!r})")
    known.model_json_schema()  # forms are made of it


import_all(__name__, __path__)
load("chronos.protocols", PROTOCOLS, _add)
