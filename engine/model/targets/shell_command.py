"""Options shared by the protocols that run a shell command."""

from __future__ import annotations

import re
from operator import not_
from typing import Annotated, ClassVar, Final

from pydantic import AfterValidator, Field, ValidationInfo, field_validator

from engine.core import limits
from engine.core.durations import parse_duration
from engine.model.connection import connection_of
from engine.model.credentials.redaction import is_secret_reference, is_sensitive
from engine.model.credentials.references import REFERENCE
from engine.model.jobs.grace_period import DEFAULT_GRACE
from engine.model.targets import EVALUATED, Options
from engine.model.validation.checked import Duration

_VALUE_LOOKUP: Final = re.compile(r"\$\{\{\s*(?:inputs|steps|event|item)\b[\w.]*\s*\}\}")
_VARIABLE: Final = re.compile(r"[A-Za-z_][A-Za-z0-9_]*")
_EXPOSED_SECRET_MESSAGE: Final = (
    "names a secret, which every user of that machine could read in the list of "
    "processes; pass it in env or input, or write ${! instead of ${ to leave the text to "
    "the shell"
)
_SECRET_HINT: Final = "store it separately, and write ${secret:NAME}"
_DIRECTORY_VARIABLES: Final = ("PWD", "OLDPWD")
POSIX_SHELL: Final = "/bin/sh"
BASH_OPTIONS: Final = ("-e", "-o", "pipefail")
"""With these, a command ends at its first unhandled failure, also in a part of a pipe."""
WORKSPACE_MOUNT: Final = "/chronos"
"""The folder of a container that has the code and the files of its command."""

SuccessCodes = Annotated[
    tuple[Annotated[int, Field(ge=0, le=255)], ...],
    Field(min_length=1, max_length=256, description="Exit statuses that count as success."),
]
OutputLimit = Annotated[
    int,
    Field(
        ge=0,
        le=limits.COMMAND_OUTPUT.maximum,
        description=(
            "The characters in the run's excerpt of its log, from the beginning and the end. "
            "With 0, no log is stored either, unless the job sets keep_log."
        ),
    ),
]


def _check_grace_period(text: str) -> str:
    if not text or parse_duration(text) > limits.GRACE_PERIOD.maximum:
        raise ValueError(f"must be a duration up to {limits.GRACE_PERIOD.amount}, such as 30s")
    return text


GracePeriod = Annotated[
    Duration,
    AfterValidator(_check_grace_period),
    Field(
        description=(
            "How long the command has to clean up between SIGTERM and SIGKILL, when it times out "
            f"or is cancelled. At most {limits.GRACE_PERIOD.amount}."
        )
    ),
]


def _check_command(run: str) -> str:
    if REFERENCE.search(run):
        raise ValueError(_EXPOSED_SECRET_MESSAGE)
    return _reject_nul(run)


# Documents have this option only if it is set.
CommandInImage = Annotated[
    str,
    Field(
        max_length=limits.PAYLOAD.maximum,
        exclude_if=not_,
        description=(
            "A shell command that replaces the image's own. As on a worker, it gets the job's "
            "code, its packages and the upstream files, and its files are stored with the run."
        ),
    ),
    AfterValidator(_check_command),
]


def is_in_workspace(path: str) -> bool:
    """Return whether a volume at this path of a container would hide a part of its workspace."""
    return f"{path}/".startswith(f"{WORKSPACE_MOUNT}/")


class Line(Options):
    """Base options for a shell command: the command, its inputs and its success codes."""

    METHOD: ClassVar[str] = "RUN"

    run: Annotated[str, Field(min_length=1, max_length=limits.PAYLOAD.maximum)]
    """The command, passed to the shell unchanged. It may span several lines."""
    directory: Annotated[str, Field(max_length=4_000)] = ""
    """The command's working directory. Defaults to the user's home directory."""
    env: Annotated[dict[str, str], Field(max_length=limits.LIST_ITEMS.maximum)] = Field(
        default_factory=dict
    )
    """The command's environment variables. Write a secret as ${secret:NAME}."""
    input: Annotated[str, Field(max_length=limits.PAYLOAD.maximum)] = ""
    """The command's standard input."""
    shell: Annotated[
        str, Field(pattern=r"^(/[^\x00-\x20]+)?$", max_length=500, exclude_if=not_)
    ] = ""
    """The shell that runs the command, invoked with -c and no other option. By default, it is Bash
    with -e and pipefail, or sh -e on a machine without Bash."""
    success_codes: SuccessCodes = (0,)
    output: OutputLimit = 16 * 1024
    grace_period: GracePeriod = DEFAULT_GRACE

    @field_validator("run")
    @classmethod
    def _names_no_secret(cls, run: str) -> str:
        return _check_command(run)

    @field_validator("input")
    @classmethod
    def _is_text(cls, text: str) -> str:
        return _reject_nul(text)

    @field_validator("env")
    @classmethod
    def _is_an_environment(cls, env: dict[str, str], info: ValidationInfo) -> dict[str, str]:
        return checked_variables(env, _VARIABLE, info)

    @field_validator("directory")
    @classmethod
    def _is_absolute(cls, path: str) -> str:
        return check_absolute_path(path)

    @property
    def script(self) -> str:
        """The text to run. Windows line ends are converted if the shebang line has one.

        Any other carriage return may be intended, as in a request that is piped to a server.
        """
        is_from_windows = self.run.startswith("#!") and self.run.partition("\n")[0].endswith("\r")
        return self.run.replace("\r\n", "\n") if is_from_windows else self.run

    @property
    def is_login(self) -> bool:
        """Always true, because running any shell command is equivalent to logging in."""
        return True


def check_absolute_path(path: str) -> str:
    """Return a path unchanged if it is absolute or empty.

    Raises:
        ValueError: the path is not absolute.
    """
    if path and not is_path(path):
        raise ValueError("the value is not an absolute path, such as /srv/app")
    return path


def checked_variables(
    env: dict[str, str], names: re.Pattern[str], info: ValidationInfo
) -> dict[str, str]:
    """Validate environment variables and return them unchanged.

    Raises:
        ValueError: a name does not match `names`, or a value is a literal secret.
    """
    for name, value in env.items():
        if not names.fullmatch(name):
            raise ValueError(f"{name[:60]!r} is not a valid variable name")
        literal = _VALUE_LOOKUP.sub("${secret:value}", _reject_nul(value))
        if info.context != EVALUATED and holds_secret(name, literal):
            raise ValueError(
                f"the environment variable {name!r} holds a secret in plain text; {_SECRET_HINT}"
            )
    return env


def holds_secret(name: str, value: str) -> bool:
    """Return whether a variable holds a literal secret, judging by its name or URL password.

    >>> holds_secret("PGPASSWORD", "x"), holds_secret("DB", "postgres://ann:x@db/a")
    (True, True)
    >>> holds_secret("PGPASSWORD", "${secret:pg}"), holds_secret("PWD", "/srv")
    (False, False)
    """
    try:
        password = connection_of(value).password
    except ValueError:  # not a URL
        password = ""
    if password and not is_secret_reference(password):
        return True
    return (
        is_sensitive(name)
        and name not in _DIRECTORY_VARIABLES
        and bool(value)
        and not is_secret_reference(value)
    )


def is_path(path: str) -> bool:
    """Return whether a string is an absolute path."""
    return path.startswith("/") and "\x00" not in path


def _reject_nul(text: str) -> str:
    if "\x00" in text:
        raise ValueError("the value contains a NUL character, which cannot be passed to a command")
    return text
