"""Secrets of the node itself: `${env:NAME}` and `${file:/path}`, as far as its settings let jobs.

They are read when a run is sent, so that a changed file counts from the next run on.
"""

from __future__ import annotations

import os
from collections.abc import Collection, Sequence
from pathlib import Path
from typing import Final

from app.files.text import decode
from engine.core.errors import ChronosError, InvalidDocument

LENGTH_MAX: Final = 16 * 1024


class LocalSecrets:
    """What jobs may read here.

    Args:
        names: of environment variables.
        folders: files in them, however deep.
    """

    def __init__(self, names: Collection[str], folders: Sequence[Path]):
        self._names = frozenset(names)
        self._folders = [Path(os.path.realpath(folder)) for folder in folders]

    def open(self, name: str) -> str:
        """The value of `env:NAME` or `file:/path`.

        Raises:
            ChronosError: it may not be read, or there is none.
        """
        kind, _, place = name.partition(":")
        return self._variable(place) if kind == "env" else self._file(Path(place))

    def _variable(self, name: str) -> str:
        if name not in self._names:
            raise ChronosError(f"dispatcher.secrets.env of this node does not list {name}")
        value = os.environ.get(name, "")
        if not value:
            raise ChronosError(f"the variable {name} is not set on this node")
        return value

    def _file(self, path: Path) -> str:
        try:
            found = path.resolve()  # a link may lead elsewhere
        except (RuntimeError, ValueError) as error:
            reason = "its path contains a symlink loop or a NUL character"
            raise ChronosError(f"{str(path)!r} cannot be read: {reason}") from error
        if not any(found.is_relative_to(folder) for folder in self._folders):
            raise ChronosError(f"dispatcher.secrets.files of this node has no folder of {path}")
        try:
            with found.open("rb") as file:
                data = file.read(LENGTH_MAX + 1)
            text = decode(data, str(path)).rstrip("\r\n")
        except (OSError, InvalidDocument) as error:
            raise ChronosError(f"{path} cannot be read: {error}") from error
        if not text or len(data) > LENGTH_MAX:
            raise ChronosError(f"{path} is empty, or longer than {LENGTH_MAX} bytes")
        return text
