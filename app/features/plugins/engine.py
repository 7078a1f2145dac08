"""Configures the WebAssembly engine, and checks that a module is a valid plugin."""

from __future__ import annotations

from collections.abc import Iterator
from hashlib import sha256
from typing import Any, Final

import wasmtime

from app.features.plugins.host_functions import unsupported_imports
from app.features.plugins.instance import ALLOC, INITIALIZE, MEMORY
from app.features.plugins.protocol import ENGINE, HOOKS, ModuleDescription
from engine.core import limits

MAGIC: Final = b"\x00asm"


def new_engine(*, parallel: bool = False) -> wasmtime.Engine:
    """Create a WebAssembly engine with interruption and fuel metering, and without threads.

    With `parallel`, it may compile on all cores.
    """
    config = wasmtime.Config()
    for name, value in ENGINE.items():
        setattr(config, name, value)
    config.parallel_compilation = parallel
    return wasmtime.Engine(config)


def compile_and_inspect(
    engine: wasmtime.Engine, data: bytes
) -> tuple[ModuleDescription, wasmtime.Module | None]:
    """Compile a module, and return its description and, if it is valid, the module."""
    digest = sha256(data).hexdigest()
    description = ModuleDescription(digest=digest, size=len(data))
    if len(data) > limits.PLUGIN_MODULE.maximum:
        reason = f"has {len(data):,} bytes, but the maximum is {limits.PLUGIN_MODULE.maximum:,}"
        return ModuleDescription(digest=digest, size=len(data), problems=(reason,)), None
    if not data.startswith(MAGIC):
        reason = "is not a WebAssembly module: compile it to a .wasm file first"
        return ModuleDescription(digest=digest, size=len(data), problems=(reason,)), None
    try:
        module = wasmtime.Module(engine, data)
    except wasmtime.WasmtimeError as error:
        reason = " ".join(str(error).split())
        return ModuleDescription(
            digest=digest, size=len(data), problems=(f"cannot be read: {reason}",)
        ), None
    problems = tuple(module_problems(module))
    exports = {export.name for export in module.exports}
    description = ModuleDescription(
        digest=digest,
        size=len(data),
        hooks=tuple(hook for hook in HOOKS if hook in exports),
        imports=tuple(sorted({imported.module for imported in module.imports})),
        problems=problems,
    )
    return description, None if problems else module


def module_problems(module: wasmtime.Module) -> Iterator[str]:
    """Yield the reasons why a WebAssembly module cannot be used as a plugin."""
    yield from unsupported_imports(module)
    exports = {export.name: export.type for export in module.exports}
    if not isinstance(exports.get(MEMORY), wasmtime.MemoryType):
        yield f"exports no memory named {MEMORY}"
    required: dict[str, tuple[list[str], list[str]]] = {ALLOC: (["i32"], ["i32"])}
    required |= {hook: (["i32", "i32"], ["i64"]) for hook in HOOKS if hook in exports}
    if len(required) == 1:
        yield f"exports none of the hooks: {', '.join(HOOKS)}"
    if INITIALIZE in exports:
        required[INITIALIZE] = [], []
    for name, shape in required.items():
        kind = exports.get(name)
        if kind is None:
            yield f"exports no function {name}{_format_signature(shape)}"
        elif not isinstance(kind, wasmtime.FuncType) or _signature(kind) != shape:
            actual = (
                _format_signature(_signature(kind))
                if isinstance(kind, wasmtime.FuncType)
                else " no function"
            )
            yield f"exports {name} as{actual}, but Chronos calls {name}{_format_signature(shape)}"


def _signature(kind: Any) -> tuple[list[str], list[str]]:
    return [str(param) for param in kind.params], [str(result) for result in kind.results]


def _format_signature(shape: tuple[list[str], list[str]]) -> str:
    params, results = shape
    return f"({', '.join(params)})" + (f" -> {results[0]}" if results else "")
