"""The messages between a node and its plugin processes, and the limits of both."""

from __future__ import annotations

from typing import Final

import msgspec

from engine.core.value import Record

ENGINE: Final = {
    "consume_fuel": True,
    "epoch_interruption": True,
    "max_wasm_stack": 512 << 10,
    "memory_may_move": False,  # so that its address only has to be looked up once
    # Features that no compiler needs, and that would each require their own limits.
    "wasm_threads": False,
    "wasm_memory64": False,
    "wasm_multi_memory": False,
    "wasm_gc": False,
    "wasm_function_references": False,
    "wasm_exceptions": False,
}
"""The Wasmtime settings for plugins. Changing them causes all modules to be recompiled."""

PRINTED_BYTES_MAX: Final = 4 << 10
START_MS: Final = 1_000
"""Milliseconds that a module may take to initialize. Go has to set up its heap."""

VALIDATE: Final = "validate"
BEFORE: Final = "before"
REQUEST: Final = "request"
ANSWER: Final = "answer"
AFTER: Final = "after"
HOOKS: Final = {
    VALIDATE: "a job is saved",
    BEFORE: "a run begins",
    REQUEST: "a request is sent",
    ANSWER: "a response is evaluated",
    AFTER: "a run ends",
}
"""The hooks that a plugin module can export, and when each is called."""


class CallLimits(Record, frozen=True, kw_only=True):
    """The limits of a plugin call: time, memory, and the granted system capabilities."""

    timeout_ms: int = 100
    memory_mib: int = 32
    grants: tuple[str, ...] = ()


class PluginCall(Record, frozen=True, kw_only=True):
    """A request to call a hook of a module, identified by its digest, with JSON input."""

    digest: str
    hook: str
    given: bytes
    terms: CallLimits = CallLimits()


class PluginCallResult(Record, frozen=True, kw_only=True):
    """The result of a plugin call: its JSON output, or an error message.

    `took_us` is the duration of the whole call, `fuel` the number of instructions executed, `said`
    what the module wrote to its standard output, and `memory` the size of its memory in bytes.
    `is_stale` means that the module's machine code cannot be loaded and has to be recompiled.
    """

    answer: bytes = b""
    fault: str = ""
    took_us: int = 0
    fuel: int = 0
    memory: int = 0
    said: str = ""
    is_stale: bool = False


class ModuleDescription(msgspec.Struct, frozen=True, kw_only=True, omit_defaults=True):
    """Describes a compiled module: the hooks that it exports, or why it is not valid."""

    digest: str = ""
    size: int = 0
    hooks: tuple[str, ...] = ()
    imports: tuple[str, ...] = ()
    problems: tuple[str, ...] = ()
