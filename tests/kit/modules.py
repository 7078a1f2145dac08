"""Small WebAssembly plugin modules, compiled from text."""

from __future__ import annotations

import wasmtime

SAY = """
  (func $say (param i32) (result i64)
    (i32.store8 (i32.const 2000) (i32.add (local.get 0) (i32.const 48)))
    (i64.const 0x7d000000001))"""
"""A function that returns one ASCII character: "0" for 0, "1" for 1, and so on."""
WASI = "wasi_snapshot_preview1"


def module(text: str) -> bytes:
    """Compile a module from WebAssembly text."""
    return bytes(wasmtime.wat2wasm(f"(module {text})"))


def plugin(
    body: str = "(i64.const 0)",
    *,
    hook: str = "validate",
    imports: str = "",
    more: str = "",
    memory: str = "1",
    alloc: str = "(i32.const 4096)",
) -> bytes:
    """Return a plugin whose hook runs `body`. `$at` and `$size` locate the hook's input."""
    return module(f"""{imports}
  (memory (export "memory") {memory})
  (func (export "alloc") (param $size i32) (result i32) {alloc}){SAY}{more}
  (func (export "{hook}") (param $at i32) (param $size i32) (result i64) {body})""")


def constant_plugin(response: str, hook: str = "validate") -> bytes:
    """Return a plugin whose hook always returns the same text."""
    data = response.replace('"', '\\"')
    return plugin(
        f"(i64.const {2048 << 32 | len(response.encode())})",
        hook=hook,
        more=f'(data (i32.const 2048) "{data}")',
    )


def wasi_calling_plugin(name: str, *arguments: int, takes: str = "") -> bytes:
    """Return a plugin that calls a WASI function and returns its error number."""
    takes = takes or "i32 " * len(arguments)
    values = "".join(
        f"({kind}.const {value})" for kind, value in zip(takes.split(), arguments, strict=True)
    )
    return plugin(
        f"(call $say (call $asked {values}))",
        imports=f'(import "{WASI}" "{name}" (func $asked (param {takes}) (result i32)))',
    )
