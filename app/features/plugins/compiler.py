"""Compiles plugin modules in a subprocess, as a large one keeps all cores busy for seconds."""

from __future__ import annotations

import resource
from collections.abc import Iterator
from pathlib import Path
from time import process_time
from typing import Final

import msgspec

from app.features.plugins.engine import compile_and_inspect, new_engine
from app.features.plugins.files import ModuleFiles, write_module_file
from app.features.plugins.protocol import ModuleDescription
from engine.core.system.limits import limit_memory

MEMORY_MAX: Final = 2 << 30
SECONDS_MAX: Final = 120


def compile_module(folder: Path, digest: str) -> Iterator[ModuleDescription]:
    """Compile a stored plugin module under CPU and memory limits, and yield its description."""
    limit_memory(resource.RLIMIT_DATA, MEMORY_MAX)
    used_s = int(process_time())  # CPU time used by earlier modules
    resource.setrlimit(resource.RLIMIT_CPU, (used_s + SECONDS_MAX, resource.RLIM_INFINITY))
    files = ModuleFiles(folder)
    if (data := files.read(digest)) is not None:
        yield compile_into(files, data)


def compile_into(files: ModuleFiles, data: bytes) -> ModuleDescription:
    """Compile a module, and store its description and, if valid, its machine code."""
    description, module = compile_and_inspect(new_engine(parallel=True), data)
    path = files.compiled_path(description.digest)
    path.parent.mkdir(mode=0o700, exist_ok=True)
    if module is not None:
        write_module_file(path, bytes(module.serialize()))
    write_module_file(path.with_suffix(".json"), msgspec.json.encode(description))
    return description
