"""One instance of a plugin module: its memory, and its hooks, which exchange JSON.

A module exports `alloc(size)`, which returns the address of a buffer for the input. It also exports
one function per hook, which takes the input's address and length, and returns those of its output
packed into one number.
"""

from __future__ import annotations

import ctypes
from ctypes import POINTER, byref
from typing import Any, Final

import wasmtime
from wasmtime import _ffi as ffi
from wasmtime import _func as func

from app.features.plugins.host_functions import HostFunctions
from app.features.plugins.protocol import HOOKS, START_MS, CallLimits
from engine.core import limits

FUEL_PER_MS: Final = 5_000_000
"""Fuel per millisecond of timeout, set above what a fast core executes.

On an overloaded machine that gives a plugin little time, the fuel runs out first.
"""
TICK_MS: Final = 5
TABLE_MAX: Final = 100_000
INPUT_BUFFER_MIN: Final = 16 << 10
MEMORY: Final = "memory"
ALLOC: Final = "alloc"
INITIALIZE: Final = "_initialize"
_U32: Final = 0xFFFFFFFF
_MEMORY_FULL_RATIO: Final = 0.9

_REASONS: Final = {
    wasmtime.TrapCode.OUT_OF_FUEL: (
        "the module was stopped because it did not finish within {timeout} ms"
    ),
    wasmtime.TrapCode.INTERRUPT: (
        "the module was stopped because it did not finish within {timeout} ms"
    ),
    wasmtime.TrapCode.STACK_OVERFLOW: (
        "the module overflowed its stack, probably through endless recursion"
    ),
    wasmtime.TrapCode.MEMORY_OUT_OF_BOUNDS: "the module accessed an address outside of its memory",
    wasmtime.TrapCode.UNREACHABLE: (
        "the module executed an unreachable instruction: a panic or a failed check"
    ),
    wasmtime.TrapCode.INTEGER_DIVISION_BY_ZERO: "the module divided by zero",
    wasmtime.TrapCode.INDIRECT_CALL_TO_NULL: "the module called a null function pointer",
    wasmtime.TrapCode.TABLE_OUT_OF_BOUNDS: "the module called a function outside of its table",
    wasmtime.TrapCode.BAD_SIGNATURE: "the module called a function with the wrong signature",
}


class PluginCallError(Exception):
    """A plugin call failed, and its instance cannot be reused. The message says why."""


class StaleModuleError(PluginCallError):
    """The compiled machine code of a plugin module cannot be loaded."""


class _Function:
    """An exported function of a plugin instance, called through Wasmtime's C API.

    `wasmtime.Func` looks up its type on each call, which takes longer than most plugins run.
    """

    def __init__(self, store: wasmtime.Store, function: wasmtime.Func, takes: int):
        self._context = store._context()
        self._function = function  # keeps alive what `_ref` points to
        self._ref = byref(function._func)
        self._arguments = (ffi.wasmtime_val_t * takes)()
        for argument in self._arguments:
            argument.kind = ffi.WASMTIME_I32
        self._results = (ffi.wasmtime_val_t * 1)()
        result_types = function.type(store).results
        self._result_count = len(result_types)
        self._is_long = result_types == [wasmtime.ValType.i64()]

    def __call__(self, *given: int) -> int:
        for index, value in enumerate(given):
            self._arguments[index].of.i32 = value
        trap = POINTER(ffi.wasm_trap_t)()
        error = ffi.wasmtime_func_call(
            self._context,
            self._ref,
            self._arguments,
            len(given),
            self._results,
            self._result_count,
            byref(trap),
        )
        if error:
            raise wasmtime.WasmtimeError._from_ptr(error)
        if trap:
            raise wasmtime.Trap._from_ptr(trap)
        result = self._results[0].of
        return int(result.i64 if self._is_long else result.i32)


class Instance:
    """An instantiated plugin module whose hooks can be called within its limits.

    Args:
        engine: the process's WebAssembly engine.
        module: a module in which `module_problems` found no problem.
        terms: the limits that apply to all of its calls.

    Attributes:
        size: the size of its memory in bytes, which never shrinks.

    Raises:
        PluginCallError: the module fails to initialize.
    """

    def __init__(self, engine: wasmtime.Engine, module: wasmtime.Module, terms: CallLimits):
        self.terms = terms
        self.host_functions = HostFunctions(terms)
        self._store = store = wasmtime.Store(engine)
        store.set_limits(
            memory_size=terms.memory_mib << 20,
            table_elements=TABLE_MAX,
            instances=1,
            tables=10,
            memories=1,
        )
        self._set_time_limit(START_MS)
        try:
            instance = wasmtime.Instance(store, module, self.host_functions.imports(store, module))
            exports = instance.exports(store)
            memory = exports[MEMORY]
            assert isinstance(memory, wasmtime.Memory)
            self._memory = byref(memory._memory)
            self._keep_alive = memory, instance
            self._context = store._context()
            pointer = ffi.wasmtime_memory_data(self._context, self._memory)
            self._base = ctypes.addressof(pointer.contents)
            self.size = self._size()
            if INITIALIZE in exports:
                self._function(exports[INITIALIZE], 0)()
        except (wasmtime.WasmtimeError, wasmtime.Trap) as error:
            raise self._call_error(error, START_MS) from None
        self._alloc = self._function(exports[ALLOC], 1)
        self._hooks = {hook: self._function(exports[hook], 2) for hook in HOOKS if hook in exports}
        self._buffer_address = self._buffer_size = 0

    def _function(self, export: Any, takes: int) -> _Function:
        return _Function(self._store, export, takes)

    def _size(self) -> int:
        return int(ffi.wasmtime_memory_data_size(self._context, self._memory))

    def call(self, hook: str, given: bytes) -> tuple[bytes, int]:
        """Call a plugin hook, and return its output and the number of instructions executed.

        Raises:
            PluginCallError: the call failed, or its output cannot be read.
        """
        if hook not in self._hooks:
            raise PluginCallError(f"the plugin's module does not export the hook function {hook}")
        if len(given) > limits.PLUGIN_MESSAGE.maximum:
            raise PluginCallError(
                f"the input for the plugin has {len(given):,} bytes, "
                f"but the maximum is {limits.PLUGIN_MESSAGE.maximum:,}"
            )
        self.host_functions.printed.clear()
        fuel = self._set_time_limit(self.terms.timeout_ms)
        try:
            if len(given) > self._buffer_size:
                self._allocate_input_buffer(len(given))
            ctypes.memmove(self._base + self._buffer_address, given, len(given))
            packed = self._hooks[hook](self._buffer_address, len(given))
        except (wasmtime.WasmtimeError, wasmtime.Trap) as error:
            raise self._call_error(error, self.terms.timeout_ms) from None
        spent = fuel - self._store.get_fuel()
        size = self.size = self._size()
        address, length = packed >> 32 & _U32, packed & _U32
        if not length:
            return b"", spent
        if length > limits.PLUGIN_MESSAGE.maximum:
            raise PluginCallError(
                f"the plugin's response has {length:,} bytes, "
                f"but the maximum is {limits.PLUGIN_MESSAGE.maximum:,}"
            )
        if address + length > size:
            raise PluginCallError("the plugin returned a response address outside of its memory")
        return ctypes.string_at(self._base + address, length), spent

    def _allocate_input_buffer(self, size: int) -> None:
        """Have a plugin module allocate an input buffer, which later calls reuse."""
        capacity = max(INPUT_BUFFER_MIN, size)
        self._buffer_address = self._alloc(capacity) & _U32
        if not self._buffer_address:
            raise PluginCallError(
                f"the plugin's alloc function could not allocate {capacity:,} bytes for the input"
            )
        if self._buffer_address + capacity > self._size():
            raise PluginCallError(
                "the plugin's alloc function returned a buffer that is not in its memory"
            )
        self._buffer_size = capacity

    def _set_time_limit(self, timeout_ms: int) -> int:
        """Set the deadline and the instruction budget (Wasmtime fuel) of the next plugin call."""
        fuel = timeout_ms * FUEL_PER_MS
        self._store.set_fuel(fuel)
        self._store.set_epoch_deadline(timeout_ms // TICK_MS + 1)
        return fuel

    def _call_error(
        self, error: wasmtime.WasmtimeError | wasmtime.Trap, timeout_ms: int
    ) -> PluginCallError:
        func.LAST_EXCEPTION = None  # otherwise Wasmtime would raise it on the next failure
        if self.host_functions.ended:
            return PluginCallError(self.host_functions.ended)
        if isinstance(error, wasmtime.Trap):
            code = error.trap_code
            template = _REASONS.get(code, "") if code else ""
            reason = template.format(timeout=timeout_ms) or str(error).split("\n")[-1].strip()
        else:
            reason = " ".join(str(error).split())
        if hasattr(self, "_context") and self._size() > _MEMORY_FULL_RATIO * (
            self.terms.memory_mib << 20
        ):
            reason += f"; its {self.terms.memory_mib} MiB of memory are full"
        return PluginCallError(reason)
