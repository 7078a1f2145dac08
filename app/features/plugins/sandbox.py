"""Runs the calls of many plugin modules in sequence, each within its limits.

A sandbox belongs to the thread that creates it. Modules are loaded on their first call, and the
most recently used instances are cached up to a memory limit.
"""

from __future__ import annotations

import math
import threading
import time
from collections import OrderedDict
from collections.abc import Callable
from typing import Final

import wasmtime

from app.features.plugins.engine import new_engine
from app.features.plugins.instance import TICK_MS, Instance, PluginCallError, StaleModuleError
from app.features.plugins.protocol import CallLimits, PluginCall, PluginCallResult
from engine.core.system.limits import thread_cpu_clock

CACHE_BYTES_MAX: Final = 256 << 20
CACHED_INSTANCES_MAX: Final = 200
IDLE_S: Final = 1.0

ModuleLoader = Callable[[wasmtime.Engine, str], wasmtime.Module]
"""Returns a compiled plugin module by its digest, or raises `PluginCallError`."""


class Sandbox:
    """Executes plugin calls, caching their modules and instances.

    Args:
        load: loads a compiled module.
    """

    def __init__(self, load: ModuleLoader):
        self._engine = new_engine()
        self._load = load
        self._modules: dict[str, wasmtime.Module] = {}
        self._instances: OrderedDict[tuple[str, CallLimits], Instance] = OrderedDict()
        self._bytes = 0
        self._called = threading.Event()
        self._cpu_s = thread_cpu_clock()
        self._ended_at = 0.0
        threading.Thread(target=self._tick, name="time of plugins", daemon=True).start()

    def call(self, call: PluginCall) -> PluginCallResult:
        """Execute a plugin call. Any error is reported in the result."""
        began = time.perf_counter_ns()
        key = call.digest, call.terms
        instance = self._instances.pop(key, None)
        if instance is not None:
            self._bytes -= instance.size
        self._ended_at = math.inf  # set before checking whether the timer thread is running
        if not self._called.is_set():
            self._called.set()
        fuel, output, failure, is_stale = 0, b"", "", False
        try:
            if instance is None:
                instance = Instance(self._engine, self.module(call.digest), call.terms)
            output, fuel = instance.call(call.hook, call.given)
        except PluginCallError as error:
            failure, is_stale = str(error), isinstance(error, StaleModuleError)
        size, printed = 0, ""
        if instance is not None:
            size = instance.size
            if instance.host_functions.printed:
                printed = instance.host_functions.printed.decode("utf-8", "replace")
            if not failure:
                self._cache_instance(key, instance)
        ended = time.perf_counter_ns()
        self._ended_at, took_us = ended / 1e9, (ended - began) // 1000
        return PluginCallResult(
            answer=output,
            fault=failure,
            took_us=took_us,
            fuel=fuel,
            memory=size,
            said=printed,
            is_stale=is_stale,
        )

    def _cache_instance(self, key: tuple[str, CallLimits], instance: Instance) -> None:
        """Cache a plugin instance for the next call, evicting the least recently used ones."""
        self._instances[key] = instance
        self._bytes += instance.size
        while len(self._instances) > CACHED_INSTANCES_MAX or self._bytes > CACHE_BYTES_MAX:
            self._bytes -= self._instances.popitem(last=False)[1].size

    def module(self, digest: str) -> wasmtime.Module:
        """Return a compiled plugin module, loading it on first use.

        Raises:
            PluginCallError: the module cannot be loaded.
        """
        module = self._modules.get(digest)
        if module is None:
            module = self._modules[digest] = self._load(self._engine, digest)
        return module

    def _tick(self) -> None:
        """Advance the timer that interrupts plugin calls, pausing when there are none.

        It counts CPU time, because a module cannot sleep and a busy machine gives it little time.
        """
        counted_s = self._cpu_s()
        while True:
            self._called.wait()
            self._called.clear()
            while time.perf_counter() - self._ended_at < IDLE_S:
                time.sleep(TICK_MS / 1e3)
                while self._cpu_s() - counted_s >= TICK_MS / 1e3:
                    counted_s += TICK_MS / 1e3
                    self._engine.increment_epoch()
