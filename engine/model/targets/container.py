"""Container: runs an image with Docker or Podman."""

from __future__ import annotations

import re
import shlex
from collections.abc import Mapping
from typing import Annotated, Any, ClassVar, Final, Literal, Self

from pydantic import ConfigDict, Field, ValidationInfo, field_validator, model_validator

from engine.core import limits
from engine.model.credentials.redaction import is_secret_reference
from engine.model.credentials.references import REFERENCE
from engine.model.targets import protocol
from engine.model.targets.server import Server
from engine.model.targets.shell_command import (
    WORKSPACE_MOUNT,
    CommandInImage,
    GracePeriod,
    OutputLimit,
    SuccessCodes,
    check_absolute_path,
    checked_variables,
    is_in_workspace,
)
from engine.model.validation.checked import reference_schema

_WORD: Final = r"[a-z0-9]+(?:(?:\.|__?|-+)[a-z0-9]+)*"
_IMAGE: Final = re.compile(
    rf"(?:[A-Za-z0-9.-]+(?::[0-9]+)?/)?{_WORD}(?:/{_WORD})*"
    r"(?::[A-Za-z0-9_][A-Za-z0-9_.-]*)?(?:@sha256:[0-9a-f]{64})?"
)
_VARIABLE: Final = re.compile(r"[A-Za-z_][A-Za-z0-9_.-]*")
"""Variable names in containers, which include names no shell can set, like `discovery.type`."""
_VOLUME: Final = re.compile(r"(/[^:]*|[A-Za-z0-9][A-Za-z0-9_.-]*):(/[^:]*)(?::(?:ro|rw|z|Z|,)+)?")
_SHELL_OPERATORS: Final = frozenset({"|", "||", "&", "&&", ";", "<", ">", ">>", "2>", "2>&1"})

CommandLine = (
    Annotated[str, Field(max_length=limits.PAYLOAD.maximum)]
    | Annotated[tuple[str, ...], Field(max_length=1_000)]
)


@protocol("container")
class Container(Server):
    """Options for running a container: its image, command and resource limits."""

    METHOD: ClassVar[str] = "RUN"
    PORTS: ClassVar[Mapping[str, int]] = {"docker": 2376, "docker+tcp": 2375}
    SECURED: ClassVar[str] = "docker"
    COMMAND_LINES: ClassVar[tuple[str, ...]] = ("command", "entrypoint")

    model_config = ConfigDict(coerce_numbers_to_str=True)  # allows `user: 1000`, as Compose does

    connection: Annotated[
        str, Field(max_length=257, json_schema_extra=reference_schema("connection"))
    ] = ""
    """The name of a connection to a container engine. Without a connection or url, the engine on
    the leader node is used."""
    image: Annotated[str, Field(max_length=500)]
    """The container image, such as ghcr.io/acme/report:3 or alpine."""
    run: CommandInImage = ""
    command: CommandLine = ""
    """The program and its arguments, as a line or a list. Defaults to the image's command. No shell
    is involved; to use one, write sh -c '...'."""
    entrypoint: CommandLine = ""
    """The entry point that receives the command. Defaults to the image's entry point."""
    env: Annotated[dict[str, str], Field(max_length=limits.LIST_ITEMS.maximum)] = Field(
        default_factory=dict
    )
    """The container's environment variables. Write a secret as ${secret:NAME}; anyone with access
    to the container engine can read its value."""
    input: Annotated[str, Field(max_length=limits.PAYLOAD.maximum)] = ""
    """The container's standard input, at most 64 KiB."""
    directory: Annotated[str, Field(max_length=4_000)] = ""
    """The container's working directory. Defaults to the image's setting."""
    user: Annotated[
        str,
        Field(
            pattern=r"^([A-Za-z0-9_][A-Za-z0-9_.-]*(:[A-Za-z0-9_][A-Za-z0-9_.-]*)?)?$",
            max_length=200,
        ),
    ] = ""
    """The user to run the container as, such as 1000:1000. Defaults to the image's setting."""
    volumes: Annotated[tuple[str, ...], Field(max_length=limits.LIST_ITEMS.maximum)] = ()
    """The volumes to mount, such as data:/data. Mounting a directory of the engine's host, such as
    /srv/reports:/reports:ro, requires the permission command:run."""
    network: Annotated[str, Field(pattern=r"^([A-Za-z0-9][A-Za-z0-9_.-]*)?$", max_length=200)] = ""
    """The container's network: a network name, none, or host, which requires the permission
    command:run. Defaults to the engine's default network."""
    cpus: Annotated[float | None, Field(gt=0, le=1024)] = None
    """The number of CPUs that the container may use. If empty, there is no limit."""
    memory: Annotated[int | None, Field(ge=8, le=1 << 24)] = None
    """The memory that the container may use, in MiB. If empty, there is no limit."""
    pull: Literal["missing", "always", "never"] = "missing"
    """When to pull the image from the registry."""
    registry_user: Annotated[str, Field(max_length=500)] = ""
    """The user name for pulling the image, if the registry requires a login."""
    registry_password: Annotated[str, Field(max_length=500)] = ""
    """The registry password or token, written as ${secret:NAME}."""
    grace_period: GracePeriod = "2s"
    success_codes: SuccessCodes = (0,)
    output: OutputLimit = 16 * 1024

    @model_validator(mode="after")
    def _names_one_server(self) -> Self:
        """Allow neither `connection` nor `url`, which selects the node's own engine."""
        if self.connection and self.url:
            raise ValueError(
                "the container job has both a connection and a url; set only one of them"
            )
        return self

    @model_validator(mode="after")
    def _check_run(self) -> Self:
        if self.run and (self.command or self.entrypoint):
            raise ValueError("run replaces the container's command and entrypoint; remove those")
        if self.run and any(is_in_workspace(volume.split(":")[1]) for volume in self.volumes):
            raise ValueError(f"{WORKSPACE_MOUNT} holds the run's files; mount the volume elsewhere")
        return self

    @field_validator("image")
    @classmethod
    def _is_an_image(cls, image: str) -> str:
        if not _IMAGE.fullmatch(image):
            raise ValueError(f"{image[:60]!r} is not a valid image; write name:tag, in lower case")
        return image

    @field_validator("command", "entrypoint", mode="before")
    @classmethod
    def _is_a_line(cls, written: Any) -> Any:
        words = written if isinstance(written, list | tuple) else [written]
        if not all(isinstance(word, str | int | float) for word in words):
            raise ValueError("the command is neither a line nor a list of arguments")
        return written

    @field_validator("command", "entrypoint")
    @classmethod
    def _are_arguments(cls, line: CommandLine) -> CommandLine:
        try:
            words = arguments_of(line)
        except ValueError:
            raise ValueError("the command has an unclosed quotation mark") from None
        for word in words:
            if REFERENCE.search(word):
                raise ValueError(
                    "the command refers to a secret, which any user of the host could read in the "
                    "list of processes; pass it in env instead"
                )
            if "\x00" in word:
                raise ValueError(
                    "the command contains a NUL character, which cannot be passed to a program"
                )
            if isinstance(line, str) and word in _SHELL_OPERATORS:
                raise ValueError(
                    f"the command has the shell operator {word}, but no shell runs it; write sh "
                    "-c '...'"
                )
        return line

    @field_validator("env")
    @classmethod
    def _is_an_environment(cls, env: dict[str, str], info: ValidationInfo) -> dict[str, str]:
        return checked_variables(env, _VARIABLE, info)

    @field_validator("input")
    @classmethod
    def _check_input_size(cls, text: str) -> str:
        """Limit the input to one pipe buffer, so the container gets all of it if the node dies."""
        if len(text.encode()) > limits.PAYLOAD.maximum:
            raise ValueError(
                f"the container's input is longer than {limits.PAYLOAD.amount}; "
                "mount a volume with the data instead"
            )
        return text

    @field_validator("directory")
    @classmethod
    def _is_absolute(cls, path: str) -> str:
        return check_absolute_path(path)

    @field_validator("volumes")
    @classmethod
    def _are_volumes(cls, volumes: tuple[str, ...]) -> tuple[str, ...]:
        for volume in volumes:
            if not _VOLUME.fullmatch(volume) or not volume.isprintable():
                raise ValueError(
                    f"{volume[:60]!r} is not a valid volume; write name:/path or "
                    "/folder:/path, followed by :ro for read-only access"
                )
        return volumes

    @field_validator("registry_password")
    @classmethod
    def _check_registry_password(cls, password: str) -> str:
        if password and not is_secret_reference(password):
            raise ValueError(
                "the registry password is written in plain text; store it separately, and write "
                "${secret:NAME}"
            )
        return password

    @property
    def place(self) -> str:
        """The container's image."""
        return self.image

    @property
    def address(self) -> str:
        """The engine's address and the image; `docker:///IMAGE` for the node's own engine."""
        return super().address if self.has_server else f"docker:///{self.image}"

    @property
    def is_login(self) -> bool:
        """Whether the container can reach the host's files or network, or uses a node's engine."""
        has_folders = any(volume.startswith("/") for volume in self.volumes)
        return not self.connection or has_folders or self.network == "host"


def arguments_of(line: CommandLine) -> list[str]:
    """Split a container's command line into arguments, as Compose does.

    >>> arguments_of("sh -c 'date; id'"), arguments_of(("date", "-u"))
    (['sh', '-c', 'date; id'], ['date', '-u'])

    Raises:
        ValueError: a quotation mark is not closed.
    """
    return shlex.split(line) if isinstance(line, str) else list(line)
