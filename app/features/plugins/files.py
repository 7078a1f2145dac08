"""Stores plugin modules on this node by their SHA-256, both as uploaded and compiled."""

from __future__ import annotations

import os
import time
from collections.abc import Collection
from hashlib import sha256
from importlib.metadata import version
from pathlib import Path
from typing import Final

import msgspec

from app.features.plugins.exports import exports_of
from app.features.plugins.protocol import ENGINE, HOOKS, ModuleDescription
from engine.core.files import write_atomically

SUFFIX: Final = ".wasm"
UNUSED_RETENTION_S: Final = 30 * 86_400
"""Seconds to keep a module that no plugin uses, so that a plugin can be rolled back."""
_ENGINE_HASH: Final = sha256(repr(ENGINE).encode()).hexdigest()[:8]


class ModuleFiles:
    """The directory of plugin modules and their compiled code on this node.

    Args:
        folder: a directory within the node's data directory.
    """

    def __init__(self, folder: Path):
        self.folder = folder

    def path(self, digest: str) -> Path:
        """Return the path of a module's `.wasm` file."""
        return self.folder / f"{digest}{SUFFIX}"

    def compiled_path(self, digest: str) -> Path:
        """Return the path of a module's machine code for the installed Wasmtime version."""
        return self.folder / "compiled" / f"{digest}-{version('wasmtime')}-{_ENGINE_HASH}.code"

    def has(self, digest: str) -> bool:
        """Return whether a module's `.wasm` file is on this node."""
        return self.path(digest).is_file()

    def store(self, data: bytes) -> str:
        """Store a module atomically, and return its SHA-256 digest."""
        digest = sha256(data).hexdigest()
        if not self.has(digest):
            self.folder.mkdir(mode=0o700, exist_ok=True)
            write_module_file(self.path(digest), data)
        return digest

    def read(self, digest: str) -> bytes | None:
        """Return a module's bytes, or None if it is missing or does not match its digest."""
        try:
            data = self.path(digest).read_bytes()
        except FileNotFoundError:
            return None
        if sha256(data).hexdigest() == digest:
            return data
        # corrupt on disk; it can be fetched from other nodes
        self.path(digest).unlink(missing_ok=True)
        return None

    def description(self, digest: str) -> ModuleDescription | None:
        """Return a plugin module's compile result (hooks or error), or None if not compiled yet."""
        try:
            content = self.compiled_path(digest).with_suffix(".json").read_bytes()
            return msgspec.json.decode(content, type=ModuleDescription)
        except FileNotFoundError, msgspec.MsgspecError:
            return None

    def hooks(self, digest: str) -> tuple[str, ...] | None:
        """Return the hooks that a module exports, or None if it is not on this node."""
        if (description := self.description(digest)) is not None:
            return description.hooks
        data = self.read(digest)
        return None if data is None else tuple(name for name in exports_of(data) if name in HOOKS)

    def forget(self, digest: str) -> None:
        """Delete a module's damaged or incompatible machine code, so that it is recompiled."""
        self.compiled_path(digest).unlink(missing_ok=True)
        self.compiled_path(digest).with_suffix(".json").unlink(missing_ok=True)

    def uncompiled_digests(self) -> list[str]:
        """Return the digests of the plugin modules that are stored but not compiled yet."""
        digests = [path.stem for path in self.folder.glob(f"*{SUFFIX}")]
        return [
            digest
            for digest in digests
            if not self.compiled_path(digest).with_suffix(".json").exists()
        ]

    def prune_unused(self, named: Collection[str]) -> None:
        """Delete modules that no plugin has used for a month, and obsolete machine code."""
        now = time.time()
        for path in self.folder.glob(f"*{SUFFIX}"):
            if path.stem in named:
                os.utime(path)
            elif now - path.stat().st_mtime > UNUSED_RETENTION_S:
                path.unlink(missing_ok=True)
        for path in self.folder.glob("compiled/*"):
            digest = path.name.partition("-")[0]
            # otherwise another release compiled it
            is_read = path.stem == self.compiled_path(digest).stem
            if not (is_read and self.has(digest)):
                path.unlink(missing_ok=True)


def write_module_file(path: Path, data: bytes) -> None:
    """Write a file that is complete or absent, even if several processes write it at once."""
    part = path.with_name(f".{path.name}.{os.getpid()}")
    write_atomically(path, data, temporary=part, fsync=True)
