"""Tests that the plugin sandbox contains modules that exceed their grants or limits."""

from __future__ import annotations

import time

import pytest
import wasmtime

from app.features.plugins.engine import compile_and_inspect, new_engine
from app.features.plugins.instance import PluginCallError
from app.features.plugins.protocol import CallLimits, PluginCall, PluginCallResult
from app.features.plugins.sandbox import Sandbox
from tests.kit.modules import WASI, constant_plugin, module, plugin, wasi_calling_plugin
from tests.kit.sizes import slow_cases

NO_DESCRIPTOR, NOT_THERE = "8", chr(48 + 52)
GIB = 1 << 30
TERMS = CallLimits(timeout_ms=50, memory_mib=2)
LOOP = "(loop $on (br $on))"
ENDLESS = "did not finish within"


def importing(imports: str) -> bytes:
    return plugin(imports=imports)


REJECTED_MODULES = {
    "a shell": (importing('(import "env" "system" (func (param i32)))'), "env.system"),
    "a newer WASI": (importing('(import "wasi:sockets/tcp" "connect" (func))'), "does not provide"),
    "a function that WASI lacks": (
        importing(f'(import "{WASI}" "exec" (func))'),
        "does not provide",
    ),
    "our own methods": (importing(f'(import "{WASI}" "imports" (func))'), "does not provide"),
    "another plugin": (importing('(import "sign" "request" (func))'), "sign.request"),
    "memory of others": (module('(import "env" "memory" (memory 1))'), "the memory env.memory"),
    "a table of others": (importing('(import "env" "t" (table 1 funcref))'), "the table env.t"),
    "a global of others": (importing('(import "env" "g" (global i32))'), "the global env.g"),
    "memory that is shared": (plugin(memory="1 1 shared"), "cannot be read"),
    "memory of 64 bits": (plugin(memory="i64 1"), "cannot be read"),
    "a second memory": (plugin(more="(memory 1)"), "cannot be read"),
    "a heap beside its memory": (plugin(more="(type (struct (field i32)))"), "cannot be read"),
    "to be something else": (b"#!/bin/sh\nid\n", "is not a WebAssembly module"),
    "half a module": (plugin()[:-9], "cannot be read"),
}


@pytest.mark.parametrize(("data", "reason"), REJECTED_MODULES.values(), ids=REJECTED_MODULES)
def test_a_module_with_forbidden_features_is_rejected_with_a_reason(
    data: bytes, reason: str
) -> None:
    inspection, loaded = compile_and_inspect(new_engine(), data)
    assert loaded is None
    assert reason in " ".join(inspection.problems)


CONTAINED_MODULES = {
    # No access to files, the environment or sockets.
    "open a file": (
        wasi_calling_plugin(
            "path_open", 3, 0, 0, 9, 0, 0, 0, 0, 0, takes="i32 i32 i32 i32 i32 i64 i64 i32 i32"
        ),
        NO_DESCRIPTOR,
    ),
    "find a folder": (wasi_calling_plugin("fd_prestat_get", 3, 0), NO_DESCRIPTOR),
    "read standard input": (wasi_calling_plugin("fd_read", 0, 0, 1, 16), NO_DESCRIPTOR),
    "write to a descriptor": (wasi_calling_plugin("fd_write", 5, 0, 1, 16), NO_DESCRIPTOR),
    "delete a file": (wasi_calling_plugin("path_unlink_file", 3, 0, 9), NO_DESCRIPTOR),
    "link a file": (wasi_calling_plugin("path_symlink", 0, 9, 3, 0, 9), NO_DESCRIPTOR),
    "list a folder": (
        wasi_calling_plugin("fd_readdir", 3, 0, 99, 0, 16, takes="i32 i32 i32 i64 i32"),
        NO_DESCRIPTOR,
    ),
    "take a connection": (wasi_calling_plugin("sock_accept", 3, 0, 16), NO_DESCRIPTOR),
    "send over a socket": (wasi_calling_plugin("sock_send", 3, 0, 1, 0, 16), NO_DESCRIPTOR),
    "read from a socket": (wasi_calling_plugin("sock_recv", 3, 0, 1, 0, 16, 20), NO_DESCRIPTOR),
    "read the environment": (
        plugin(
            "(drop (call $asked (i32.const 16) (i32.const 20)))"
            "(call $say (i32.load (i32.const 16)))",
            imports=f'(import "{WASI}" "environ_sizes_get" '
            "(func $asked (param i32 i32) (result i32)))",
        ),
        "0",
    ),
    "sleep for a century": (
        plugin(
            "(i64.store (i32.const 24) (i64.const 3155760000000000000))"
            "(call $say (call $asked (i32.const 0) (i32.const 64) (i32.const 1) (i32.const 16)))",
            imports=f'(import "{WASI}" "poll_oneoff" '
            "(func $asked (param i32 i32 i32 i32) (result i32)))",
        ),
        "0",
    ),
    "gigabytes of chance": (wasi_calling_plugin("random_get", 0, GIB), NOT_THERE),
    "end the node": (
        plugin(
            "(call $exit (i32.const 3)) (i64.const 0)",
            imports=f'(import "{WASI}" "proc_exit" (func $exit (param i32)))',
        ),
        "terminated itself with code 3",
    ),
    # Memory bounds and limits.
    "read behind its memory": (plugin("(i64.load (i32.const 65536))"), "outside of its memory"),
    "write before its memory": (
        plugin("(i32.store (i32.const -4) (i32.const 1)) (i64.const 0)"),
        "outside of its memory",
    ),
    "copy from behind its memory": (
        plugin("(memory.copy (i32.const 0) (i32.const 65000) (i32.const 999)) (i64.const 0)"),
        "outside of its memory",
    ),
    "have the host write elsewhere": (
        wasi_calling_plugin("random_get", -8, 64),
        "outside of its memory",
    ),
    "have the host read elsewhere": (
        wasi_calling_plugin("fd_write", 1, -8, 1, 16),
        "outside of its memory",
    ),
    "grow by gigabytes": (
        plugin("(call $say (i32.eq (memory.grow (i32.const 65000)) (i32.const -1)))"),
        "1",
    ),
    "fill all memory": (
        plugin(
            "(loop $on (br_if $on (i32.ne (memory.grow (i32.const 1)) (i32.const -1)))) unreachable"
        ),
        "its 2 MiB of memory are full",
    ),
    "begin with too much": (plugin(memory="9999"), "memory"),
    "begin outside of its memory": (
        plugin(more='(data (i32.const 65535) "ab")'),
        "outside of its memory",
    ),
    "a table of millions": (
        plugin(
            "(call $say (i32.eq (table.grow (ref.null func) (i32.const 9999999)) (i32.const -1)))",
            more="(table 1 funcref)",
        ),
        "1",
    ),
    "call what is not there": (
        plugin("(call_indirect (result i64) (i32.const 0))", more="(table 1 funcref)"),
        "null function pointer",
    ),
    "call outside of its table": (
        plugin("(call_indirect (result i64) (i32.const 7))", more="(table 1 funcref)"),
        "outside of its table",
    ),
    # Time limits.
    "never end": (plugin(f"{LOOP} unreachable"), ENDLESS),
    "never end by calls": (
        plugin("(return_call $f)", more="(func $f (result i64) (return_call $f))"),
        ENDLESS,
    ),
    "never end when it starts": (plugin(more=f"(func $s {LOOP}) (start $s)"), ENDLESS),
    "never end when it is set up": (
        plugin(more=f'(func (export "_initialize") {LOOP})'),
        ENDLESS,
    ),
    "never end when asked for room": (plugin(alloc=f"{LOOP} unreachable"), ENDLESS),
    "never end by asking the host": (
        plugin(
            "(loop $on (drop (call $asked)) (br $on)) unreachable",
            imports=f'(import "{WASI}" "sched_yield" (func $asked (result i32)))',
        ),
        ENDLESS,
    ),
    "call itself without end": (
        plugin("(call $f)", more="(func $f (result i64) (i64.add (call $f) (i64.const 1)))"),
        "the module overflowed its stack",
    ),
    # Invalid responses and allocations.
    "answer with what is not its own": (
        plugin(f"(i64.const {0xFFFF0000 << 32 | 64})"),
        "a response address outside of its memory",
    ),
    "answer without end": (plugin("(i64.const 0xffffffff)"), "but the maximum is 4,194,304"),
    "room that is not its own": (plugin(alloc="(i32.const -64)"), "not in its memory"),
    "no room": (plugin(alloc="(i32.const 0)"), "alloc function could not allocate"),
}


@pytest.fixture(scope="module")
def sandbox() -> Sandbox:
    return Sandbox(_loaded)


def _loaded(engine: wasmtime.Engine, digest: str) -> wasmtime.Module:
    inspection, loaded = compile_and_inspect(engine, MODULES[digest])
    if loaded is None:
        raise PluginCallError(" ".join(inspection.problems))
    return loaded


SEARCHING = plugin(
    """
    (loop $on
      (if (i32.eq (i32.load (local.get $size)) (i32.const 0x21736968))
        (then (return (call $say (i32.const 1)))))
      (local.set $size (i32.add (local.get $size) (i32.const 1)))
      (br_if $on (i32.lt_u (local.get $size) (i32.const 65532))))
    (call $say (i32.const 0))"""
)
"""Module that searches its whole memory for `his!`."""
COUNTING = plugin(
    """
    (global.set $n (i32.add (global.get $n) (i32.const 1)))
    (if (i32.eq (global.get $n) (i32.const 3)) (then unreachable))
    (call $say (global.get $n))""",
    more="(global $n (mut i32) (i32.const 0))",
)
"""Module that counts its calls and traps on the third."""
RANDOM_MODULE = plugin(
    "(drop (call $asked (i32.const 64) (i32.const 8))) (i64.const 0x4000000008)",
    imports=f'(import "{WASI}" "random_get" (func $asked (param i32 i32) (result i32)))',
)
TIME = plugin(
    "(drop (call $asked (i32.const 0) (i64.const 1) (i32.const 64))) (i64.const 0x4000000008)",
    imports=f'(import "{WASI}" "clock_time_get" (func $asked (param i32 i64 i32) (result i32)))',
)
MODULES = {name: data for name, (data, _) in CONTAINED_MODULES.items()}
MODULES |= {"searching": SEARCHING, "keeping": constant_plugin("kept"), "counting": COUNTING}
MODULES |= {"chance": RANDOM_MODULE, "time": TIME}


def run(
    sandbox: Sandbox, name: str, given: bytes = b"{}", terms: CallLimits = TERMS
) -> PluginCallResult:
    return sandbox.call(PluginCall(digest=name, hook="validate", given=given, terms=terms))


SLOW_MODULES = ("never end when it starts", "never end when it is set up")
QUICK_MODULES = [name for name in CONTAINED_MODULES if name not in SLOW_MODULES]


@pytest.mark.parametrize("name", [*QUICK_MODULES, *slow_cases(*SLOW_MODULES)])
def test_a_module_gets_nothing_that_was_not_granted(sandbox: Sandbox, name: str) -> None:
    done = run(sandbox, name)
    expected = CONTAINED_MODULES[name][1]
    assert expected == done.answer.decode() or expected in done.fault


def test_a_module_cannot_read_the_input_of_another_module(sandbox: Sandbox) -> None:
    assert run(sandbox, "keeping", b"his! " * 900).answer == b"kept"
    assert run(sandbox, "searching").answer == b"0"
    assert run(sandbox, "searching", b"his!").answer == b"1"


def test_an_instance_that_trapped_is_discarded(sandbox: Sandbox) -> None:
    results = [run(sandbox, "counting") for _ in range(5)]
    assert [result.answer for result in results] == [b"1", b"2", b"", b"1", b"2"]
    assert "the module executed an unreachable instruction" in results[2].fault


def test_random_numbers_are_deterministic_without_the_random_grant(sandbox: Sandbox) -> None:
    other, granted = CallLimits(timeout_ms=49), CallLimits(grants=("random",))
    assert run(sandbox, "chance").answer == run(sandbox, "chance", terms=other).answer
    assert run(sandbox, "chance").answer != run(sandbox, "chance", terms=granted).answer


def test_the_real_time_requires_the_clock_grant(sandbox: Sandbox) -> None:
    now = int.from_bytes(run(sandbox, "time", terms=CallLimits(grants=("clock",))).answer, "little")
    assert abs(now / 1e9 - time.time()) < 3600
    assert int.from_bytes(run(sandbox, "time").answer, "little") / 1e9 == pytest.approx(946684800)


def test_large_inputs_are_passed_intact_up_to_the_size_limit(sandbox: Sandbox) -> None:
    MODULES["echo"] = plugin(
        "(i64.or (i64.shl (i64.extend_i32_u (local.get $at)) (i64.const 32))"
        "(i64.extend_i32_u (local.get $size)))",
        memory="40",
    )
    terms = CallLimits(memory_mib=16)
    for size in (10, 100_000, 20, 2_000_000):
        payload = b"a" * (size - 1) + b"b"
        assert run(sandbox, "echo", payload, terms).answer == payload
    assert "the maximum is 4,194,304" in run(sandbox, "echo", b"a" * (5 << 20), terms).fault


def test_the_instance_cache_is_bounded(sandbox: Sandbox) -> None:
    sandbox.call(
        PluginCall(digest="keeping", hook="validate", given=b"", terms=CallLimits(memory_mib=3))
    )
    for number in range(300):
        terms = CallLimits(memory_mib=3, timeout_ms=number + 100)
        assert run(sandbox, "keeping", terms=terms).answer == b"kept"
    assert len(sandbox._instances) <= 200
