"""What protocols have in common that run a line of a shell, wherever that is."""

from __future__ import annotations

import re
from typing import Annotated, ClassVar, Final, TypeAlias

from pydantic import Field, field_validator

from engine.model.connection import connection_of
from engine.model.redaction import is_sensitive, refers
from engine.model.references import REFERENCE
from engine.model.targets import Options

TEXT_MAX: Final = 64 * 1024
OUTPUT_MAX: Final = 64 * 1024
"""Each run's output goes through the log of the cluster."""
NAMES_MAX: Final = 100
_VARIABLE: Final = re.compile(r"[A-Za-z_][A-Za-z0-9_]*")
_SEEN: Final = (
    "names a secret, which every user of that machine could read in the list of processes; "
    "name it under env or input, or write ${! instead of ${ to leave the text to the shell"
)
_APART: Final = "keep it apart, and write ${secret:NAME}"
_FOLDERS: Final = ("PWD", "OLDPWD")

SuccessCodes: TypeAlias = Annotated[
    tuple[Annotated[int, Field(ge=0, le=255)], ...],
    Field(min_length=1, max_length=256, description="Exit statuses that count as success."),
]
Kept: TypeAlias = Annotated[
    int,
    Field(
        ge=0,
        le=OUTPUT_MAX,
        description="How many bytes of what it writes are kept, from the beginning and the end.",
    ),
]


class Line(Options):
    """Base of what runs a line: the line itself, what it gets, and when it counts as success."""

    METHOD: ClassVar[str] = "RUN"

    run: Annotated[
        str,
        Field(
            min_length=1,
            max_length=TEXT_MAX,
            description="Given to the shell as it stands; it may have several lines.",
        ),
    ]
    directory: Annotated[
        str, Field(max_length=4_000, description="Where it begins; if left out, the user's home.")
    ] = ""
    env: Annotated[
        dict[str, str],
        Field(
            max_length=NAMES_MAX,
            description="Its environment. A secret is written as ${secret:NAME}.",
        ),
    ] = Field(default_factory=dict)
    input: Annotated[
        str, Field(max_length=TEXT_MAX, description="What it reads from standard input.")
    ] = ""
    shell: Annotated[
        str, Field(pattern=r"^/[^\x00-\x20]+$", max_length=500, description="Run with -c.")
    ] = "/bin/sh"
    success_codes: SuccessCodes = (0,)
    output: Kept = 16 * 1024

    @field_validator("run")
    @classmethod
    def _names_no_secret(cls, run: str) -> str:
        if REFERENCE.search(run):
            raise ValueError(_SEEN)
        return _text(run)

    @field_validator("input")
    @classmethod
    def _is_text(cls, text: str) -> str:
        return _text(text)

    @field_validator("env")
    @classmethod
    def _is_an_environment(cls, env: dict[str, str]) -> dict[str, str]:
        return checked_variables(env, _VARIABLE)

    @field_validator("directory")
    @classmethod
    def _is_absolute(cls, path: str) -> str:
        return absolute(path)

    @property
    def is_login(self) -> bool:
        """As in `Options`: whoever may run any line is as good as logged in."""
        return True


def absolute(path: str) -> str:
    """A path as it is, if it is an absolute one or none at all.

    Raises:
        ValueError: it is not.
    """
    if path and not is_path(path):
        raise ValueError("is no absolute path, such as /srv/app")
    return path


def checked_variables(env: dict[str, str], names: re.Pattern[str]) -> dict[str, str]:
    """Variables as they are, if all have such names, and none holds a secret itself.

    Raises:
        ValueError: one does not.
    """
    for name, value in env.items():
        if not names.fullmatch(name):
            raise ValueError(f"{name[:60]!r} is no name of a variable")
        if holds_secret(name, _text(value)):
            raise ValueError(f"{name!r} holds a secret; {_APART}")
    return env


def holds_secret(name: str, value: str) -> bool:
    """Whether a variable holds a secret itself, by its name or as the password of a URL.

    >>> holds_secret("PGPASSWORD", "x"), holds_secret("DB", "postgres://ann:x@db/a")
    (True, True)
    >>> holds_secret("PGPASSWORD", "${secret:pg}"), holds_secret("PWD", "/srv")
    (False, False)
    """
    try:
        password = connection_of(value).password
    except ValueError:  # no URL
        password = ""
    if password and not refers(password):
        return True
    return is_sensitive(name) and name not in _FOLDERS and bool(value) and not refers(value)


def is_path(path: str) -> bool:
    """Whether a text is an absolute path."""
    return path.startswith("/") and "\x00" not in path


def _text(text: str) -> str:
    if "\x00" in text:
        raise ValueError("holds a NUL, which no command can be given")
    return text
