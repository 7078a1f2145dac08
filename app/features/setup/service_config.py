"""Adds the options of `--service` to the configuration file that the units read.

The file belongs to the operator, so its comments and existing values are never changed.
"""

from __future__ import annotations

import json
import os
import stat
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from pathlib import Path
from typing import Any, Final

from app.config.load import WORKER_SECTION, read_yaml
from app.config.setting_sources import expand
from app.features.setup.protocol import SetupError

SHARED_FILE: Final = "etc/chronos/chronos.yaml"
WORKER_FILE: Final = "etc/chronos/worker.yaml"
HEADER: Final = """\
# The settings of this machine's Chronos services; see: chronosctl docs reference/configuration
# A worker reads only the section `worker`. Its commands can read this file, so keep secrets in
# files of their own.
"""


def system_path(path: str) -> Path:
    """Return a path below `/`, or below the directory that a test puts in its place."""
    return Path(os.environ.get("CHRONOS_SERVICE_ROOT", "/"), path)


class ServiceConfig:
    """A configuration file, which need not exist yet. Keys are `NAME` or `SECTION.NAME`."""

    def __init__(self, path: Path):
        self.path = path

    @classmethod
    def of_node(cls) -> ServiceConfig:
        return cls(system_path(SHARED_FILE))

    @classmethod
    def of_worker(cls) -> ServiceConfig:
        """Return the shared file, unless that is private and may hold the node's secrets."""
        shared, own = cls.of_node(), cls(system_path(WORKER_FILE))
        if shared.get(WORKER_SECTION):
            return shared
        return own if own.get(WORKER_SECTION) or shared._is_private() else shared

    def _is_private(self) -> bool:
        needed = {self.path: stat.S_IROTH, self.path.parent: stat.S_IXOTH}
        return self.path.exists() and not all(
            path.stat().st_mode & permission for path, permission in needed.items()
        )

    def get(self, key: str) -> Any:
        """Return the value of a setting, or None."""
        value: Any = read_yaml(self.path) if self.path.exists() else {}
        for name in key.split("."):
            value = value.get(name) if isinstance(value, Mapping) else None
        return expand(value, os.environ)[0]

    def missing(self, paths: Mapping[str, Path]) -> dict[str, Path]:
        """Return the settings that the file lacks, and refuse any that it contradicts."""
        for key, path in paths.items():
            if (stored := self.get(key)) and self.path.parent / str(stored) != path:
                raise SetupError(
                    f"{self.path} sets {key} to {stored}, not to {path}; repeat its --data-dir "
                    "and --config, or change that file"
                )
        return {key: path for key, path in paths.items() if not self.get(key)}

    @contextmanager
    def adding(self, paths: Mapping[str, Path]) -> Iterator[None]:
        """Add the missing settings, and remove them again if the block fails."""
        if not (missing := self.missing(paths)):
            yield
            return
        former = self.path.read_text("utf-8") if self.path.exists() else None
        text = HEADER if former is None else former
        for key, path in missing.items():
            text = self._with_setting(text, key, json.dumps(str(path).replace("${", "$${")))
        write_public_file(self.path, text)
        try:
            yield
        except BaseException:
            if former is None:
                self.path.unlink()
            else:
                write_public_file(self.path, former)
            raise

    def _with_setting(self, text: str, key: str, value: str) -> str:
        """Return the text with one more setting, whose value is given as JSON."""
        import yaml  # slow to import, and `chronos join` needs it only for a service

        section, _, name = key.rpartition(".")
        root = parent = yaml.compose(text)
        for child_key, child in root.value if root else ():
            if child_key.value == (section or name):
                parent, section = child, ""
        if parent and not isinstance(parent, yaml.MappingNode):
            raise SetupError(f"{key} cannot be added to {self.path}; set it there to {value}")
        if isinstance(parent, yaml.MappingNode) and parent.flow_style:
            entry = f'"{section}": {{"{name}": {value}}}' if section else f'"{name}": {value}'
            start = text.index("{", parent.start_mark.index) + 1
            return text[:start] + entry + (", " if parent.value else "") + text[start:]
        if parent and parent is not root:
            first_key = parent.value[0][0].start_mark
            entry = f"{name}: {value}\n" + " " * first_key.column
            return f"{text[: first_key.index]}{entry}{text[first_key.index :]}"
        entry = f"{section}:\n  {name}: {value}" if section else f"{name}: {value}"
        return text.removesuffix("\n") + f"\n{entry}\n"


def write_public_file(path: Path, text: str) -> None:
    """Write a file. A new file or folder is readable by all, whatever the umask."""
    former_umask = os.umask(0o022)
    try:
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text, "utf-8")
    finally:
        os.umask(former_umask)
