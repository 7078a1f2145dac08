"""Resolves node-local secrets, `${env:NAME}` and `${file:/path}`, if the settings allow.

They are read each time that a run is sent, so a changed file takes effect with the next run.
"""

from __future__ import annotations

import os
from collections.abc import Collection, Sequence
from pathlib import Path

from app.formats.text import decode
from engine.core import limits
from engine.core.errors import ChronosError, InvalidDocument


class LocalSecrets:
    """The environment variables and files that jobs may read on this node.

    Args:
        names: the allowed environment variables.
        folders: the directories whose files are allowed, at any depth.
    """

    def __init__(self, names: Collection[str], folders: Sequence[Path]):
        self._names = frozenset(names)
        self._folders = [Path(os.path.realpath(folder)) for folder in folders]

    def open(self, name: str) -> str:
        """Return the value of the local secret `env:NAME` or `file:/path`.

        Raises:
            ChronosError: jobs may not read it, or it does not exist.
        """
        kind, _, location = name.partition(":")
        return self._variable(location) if kind == "env" else self._file(Path(location))

    def _variable(self, name: str) -> str:
        if name not in self._names:
            raise ChronosError(
                f"the environment variable {name} cannot be used as a secret: "
                f"the setting dispatcher.secrets.env of this node does not list {name}"
            )
        value = os.environ.get(name, "")
        if not value:
            raise ChronosError(f"the environment variable {name} is not set on this node")
        return value

    def _file(self, path: Path) -> str:
        try:
            resolved = path.resolve()  # a symlink may point outside the allowed directories
        except (RuntimeError, ValueError) as error:
            reason = "its path contains a symlink loop or a NUL character"
            raise ChronosError(f"the secret file {str(path)!r} cannot be read: {reason}") from error
        if not any(resolved.is_relative_to(folder) for folder in self._folders):
            raise ChronosError(
                f"the file {path} cannot be used as a secret: the setting "
                "dispatcher.secrets.files of this node does not list a directory that contains it"
            )
        try:
            with resolved.open("rb") as file:
                data = file.read(limits.SECRET.maximum + 1)
            text = decode(data, str(path)).rstrip("\r\n")
        except (OSError, InvalidDocument) as error:
            raise ChronosError(f"the secret file {path} cannot be read: {error}") from error
        if not text or len(data) > limits.SECRET.maximum:
            raise ChronosError(
                f"the secret file {path} is empty, or longer than {limits.SECRET.maximum} bytes"
            )
        return text
