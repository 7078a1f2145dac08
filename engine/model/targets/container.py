"""Container: runs an image by Docker or Podman."""

from __future__ import annotations

import re
import shlex
from collections.abc import Mapping
from typing import Annotated, Any, ClassVar, Final, Literal, Self, TypeAlias

from pydantic import ConfigDict, Field, field_validator, model_validator

from engine.model.checked import names
from engine.model.redaction import refers
from engine.model.references import REFERENCE
from engine.model.targets import protocol
from engine.model.targets.line import (
    NAMES_MAX,
    TEXT_MAX,
    Kept,
    SuccessCodes,
    absolute,
    checked_variables,
)
from engine.model.targets.server import Server

_WORD: Final = r"[a-z0-9]+(?:(?:\.|__?|-+)[a-z0-9]+)*"
_IMAGE: Final = re.compile(
    rf"(?:[A-Za-z0-9.-]+(?::[0-9]+)?/)?{_WORD}(?:/{_WORD})*"
    r"(?::[A-Za-z0-9_][A-Za-z0-9_.-]*)?(?:@sha256:[0-9a-f]{64})?"
)
_VARIABLE: Final = re.compile(r"[A-Za-z_][A-Za-z0-9_.-]*")
"""Programs in containers read names that no shell could set, such as `discovery.type`."""
_VOLUME: Final = re.compile(r"(/[^:]*|[A-Za-z0-9][A-Za-z0-9_.-]*):(/[^:]*)(?::(?:ro|rw|z|Z|,)+)?")
_OF_SHELLS: Final = frozenset({"|", "||", "&", "&&", ";", "<", ">", ">>", "2>", "2>&1"})

CommandLine: TypeAlias = (
    Annotated[str, Field(max_length=TEXT_MAX)] | Annotated[tuple[str, ...], Field(max_length=1_000)]
)


@protocol("container")
class Container(Server):
    """An image, what runs in it, and what that may use."""

    METHOD: ClassVar[str] = "RUN"
    PORTS: ClassVar[Mapping[str, int]] = {"docker": 2376, "docker+tcp": 2375}
    SECURED: ClassVar[str] = "docker"
    COMMAND_LINES: ClassVar[tuple[str, ...]] = ("command", "entrypoint")

    model_config = ConfigDict(coerce_numbers_to_str=True)  # as Compose has `user: 1000`

    connection: Annotated[
        str,
        Field(
            max_length=257,
            description="The name of one to an engine. Without it, and without url, it is that of "
            "the node that leads.",
            json_schema_extra=names("connection"),
        ),
    ] = ""
    image: Annotated[
        str, Field(max_length=500, description="Such as ghcr.io/acme/report:3 or alpine.")
    ]
    command: Annotated[
        CommandLine,
        Field(
            description="Program and arguments, as a line or a list; if left out, the image's. No "
            "shell reads them: for one, write sh -c '...'."
        ),
    ] = ""
    entrypoint: Annotated[
        CommandLine, Field(description="What the command is given to; if left out, the image's.")
    ] = ""
    env: Annotated[
        dict[str, str],
        Field(
            max_length=NAMES_MAX,
            description="Its environment. A secret is written as ${secret:NAME}; who may use the "
            "engine can read it there.",
        ),
    ] = Field(default_factory=dict)
    input: Annotated[
        str,
        Field(
            max_length=TEXT_MAX,
            description="What it reads from standard input, at most 64 KiB.",
        ),
    ] = ""
    directory: Annotated[
        str,
        Field(max_length=4_000, description="Where it begins; if left out, where the image says."),
    ] = ""
    user: Annotated[
        str,
        Field(
            pattern=r"^([A-Za-z0-9_][A-Za-z0-9_.-]*(:[A-Za-z0-9_][A-Za-z0-9_.-]*)?)?$",
            max_length=200,
            description="As whom it runs, such as 1000:1000; if left out, as the image says.",
        ),
    ] = ""
    volumes: Annotated[
        tuple[str, ...],
        Field(
            max_length=NAMES_MAX,
            description="Such as data:/data, or /srv/reports:/reports:ro for a folder of the "
            "engine's machine, which takes the permission command:run.",
        ),
    ] = ()
    network: Annotated[
        str,
        Field(
            pattern=r"^([A-Za-z0-9][A-Za-z0-9_.-]*)?$",
            max_length=200,
            description="The name of one, none, or host, which takes the permission command:run; "
            "if left out, the engine's usual one.",
        ),
    ] = ""
    cpus: Annotated[
        float | None,
        Field(gt=0, le=1024, description="How many processors it may use; all if empty."),
    ] = None
    memory: Annotated[
        int | None, Field(ge=8, le=1 << 24, description="How many MiB it may use; all if empty.")
    ] = None
    pull: Annotated[
        Literal["missing", "always", "never"],
        Field(description="When its image is fetched from the registry."),
    ] = "missing"
    registry_user: Annotated[
        str, Field(max_length=500, description="Who fetches the image, where that takes a login.")
    ] = ""
    registry_password: Annotated[
        str, Field(max_length=500, description="Or a token, written as ${secret:NAME}.")
    ] = ""
    success_codes: SuccessCodes = (0,)
    output: Kept = 16 * 1024

    @model_validator(mode="after")
    def _names_one_server(self) -> Self:
        """In place of the rule for servers: without one, it is the engine of the node."""
        if self.connection and self.url:
            raise ValueError("has a connection and a url; one says where the engine is")
        return self

    @field_validator("image")
    @classmethod
    def _is_an_image(cls, image: str) -> str:
        if not _IMAGE.fullmatch(image):
            raise ValueError(f"{image[:60]!r} is no image; write name:tag, in small letters")
        return image

    @field_validator("command", "entrypoint", mode="before")
    @classmethod
    def _is_a_line(cls, written: Any) -> Any:
        words = written if isinstance(written, list | tuple) else [written]
        if not all(isinstance(word, str | int | float) for word in words):
            raise ValueError("is neither a line nor a list of words")
        return written

    @field_validator("command", "entrypoint")
    @classmethod
    def _are_arguments(cls, line: CommandLine) -> CommandLine:
        try:
            words = arguments_of(line)
        except ValueError:
            raise ValueError("has a quotation mark without a second one") from None
        for word in words:
            if REFERENCE.search(word):
                raise ValueError(
                    "names a secret, which every user of that machine could read in the list of "
                    "processes; name it under env"
                )
            if "\x00" in word:
                raise ValueError("holds a NUL, which no program can be given")
            if isinstance(line, str) and word in _OF_SHELLS:
                raise ValueError(f"has a {word}, which no shell reads here; write sh -c '...'")
        return line

    @field_validator("env")
    @classmethod
    def _is_an_environment(cls, env: dict[str, str]) -> dict[str, str]:
        return checked_variables(env, _VARIABLE)

    @field_validator("input")
    @classmethod
    def _fits_a_pipe(cls, text: str) -> str:
        """A container has it all once it runs, whatever becomes of the node."""
        if len(text.encode()) > TEXT_MAX:
            raise ValueError(f"is longer than {TEXT_MAX:,} bytes; mount a volume that has it")
        return text

    @field_validator("directory")
    @classmethod
    def _is_absolute(cls, path: str) -> str:
        return absolute(path)

    @field_validator("volumes")
    @classmethod
    def _are_volumes(cls, volumes: tuple[str, ...]) -> tuple[str, ...]:
        for one in volumes:
            if not _VOLUME.fullmatch(one) or not one.isprintable():
                raise ValueError(
                    f"{one[:60]!r} is no volume; write name:/path or /folder:/path, and :ro after "
                    "it for one that is only read"
                )
        return volumes

    @field_validator("registry_password")
    @classmethod
    def _is_kept_apart(cls, password: str) -> str:
        if password and not refers(password):
            raise ValueError("is a secret; keep it apart, and write ${secret:NAME}")
        return password

    @property
    def place(self) -> str:
        """The image."""
        return self.image

    @property
    def address(self) -> str:
        """As in `Server`; without one, it is the engine of the node."""
        return super().address if self.has_server else f"docker:///{self.image}"

    @property
    def is_login(self) -> bool:
        """Whether it reaches the machine itself: its files, its network, or an engine of a node."""
        has_folders = any(one.startswith("/") for one in self.volumes)
        return not self.connection or has_folders or self.network == "host"


def arguments_of(line: CommandLine) -> list[str]:
    """What a program is given, as Compose reads it.

    >>> arguments_of("sh -c 'date; id'"), arguments_of(("date", "-u"))
    (['sh', '-c', 'date; id'], ['date', '-u'])

    Raises:
        ValueError: a quotation has no end.
    """
    return shlex.split(line) if isinstance(line, str) else list(line)
