"""Entry point of a plugin sandbox process, which reads calls and writes their results.

It is started as `... running FOLDER`, and `PluginProcess` is the other end. Modules have no access
to the system, and this process has little: even if a module escapes its sandbox, it cannot write a
file or start a process.
"""

from __future__ import annotations

import resource
import signal
import sys
from pathlib import Path
from threading import Thread
from typing import Final

import msgspec
import wasmtime

from app.features.plugins.files import ModuleFiles
from app.features.plugins.frames import read_frame, write_frame
from app.features.plugins.instance import StaleModuleError
from app.features.plugins.protocol import PluginCall
from app.features.plugins.sandbox import ModuleLoader, Sandbox
from app.node.worker_main import exit_when_node_ends
from engine.core.system.limits import limit_memory

MEMORY_MAX: Final = 1 << 30


def main() -> None:
    """Serve plugin calls until standard input closes."""
    signal.signal(signal.SIGINT, signal.SIG_IGN)  # ignore Ctrl-C; the node stops this process
    sandbox = Sandbox(load_from(ModuleFiles(Path(sys.argv[1]))))
    Thread(target=exit_when_node_ends, daemon=True).start()
    limit_memory(resource.RLIMIT_DATA, MEMORY_MAX)
    for limit in (resource.RLIMIT_FSIZE, resource.RLIMIT_CORE, resource.RLIMIT_NPROC):
        resource.setrlimit(limit, (0, 0))
    source, sink = sys.stdin.buffer, sys.stdout.buffer
    decoder, encoder = msgspec.msgpack.Decoder(PluginCall), msgspec.msgpack.Encoder()
    write_frame(sink, b"")  # signal readiness: the imports take most of a second
    while (frame := read_frame(source)) is not None:
        write_frame(sink, encoder.encode(sandbox.call(decoder.decode(frame))))


def load_from(files: ModuleFiles) -> ModuleLoader:
    """Return a loader that memory-maps compiled modules, which cost little until they run."""

    def load(engine: wasmtime.Engine, digest: str) -> wasmtime.Module:
        try:
            return wasmtime.Module.deserialize_file(engine, str(files.compiled_path(digest)))
        except wasmtime.WasmtimeError as error:
            raise StaleModuleError(
                f"its module has to be recompiled: {error}".partition("\n")[0]
            ) from None

    return load


if __name__ == "__main__":
    main()
