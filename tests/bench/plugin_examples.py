"""Benchmark that compiles the example plugins and times a call of each."""

from __future__ import annotations

import os
import subprocess
import tempfile
from collections.abc import Iterator
from pathlib import Path
from typing import Final

from app.features.plugins.cli import EXAMPLES
from app.features.plugins.kit import check
from app.features.plugins.protocol import CallLimits
from tests.bench.table import Row

BUILDS: Final = {
    "c": "clang --target=wasm32 -nostdlib -O2 -Wl,--no-entry -Wl,--export=alloc -Wl,--export=after"
    " -o $OUT/plugin.wasm failures.c",
    "rust": "cargo build -q --release --target wasm32-unknown-unknown --target-dir $OUT"
    " && mv $OUT/wasm32-unknown-unknown/release/*.wasm $OUT/plugin.wasm",
    "go": "GOOS=wasip1 GOARCH=wasm go build -buildmode=c-shared -ldflags=-s -o $OUT/plugin.wasm",
    "assemblyscript": "npx --yes --package assemblyscript asc described.ts --optimize"
    " --runtime minimal --outFile $OUT/plugin.wasm",
}
"""Build commands, as documented in the examples."""
SETTINGS: Final = {"key": "k", "header": "X-Sign"}


def plugin_examples() -> Iterator[Row]:
    """Report one row per language, or why its example did not compile."""
    for language, build in BUILDS.items():
        with tempfile.TemporaryDirectory() as out:
            source = Path(out) / "source"
            subprocess.run(["cp", "-r", str(EXAMPLES / language), str(source)], check=True)
            options = {"cwd": source, "env": {**os.environ, "OUT": out}, "capture_output": True}
            done = subprocess.run(build, shell=True, check=False, **options)  # type: ignore[call-overload]  # as above
            if done.returncode:
                yield Row(f"plugin in {language}", f"not compiled: {done.stderr.decode()[-80:]!r}")
                continue
            report, tried = check((Path(out) / "plugin.wasm").read_bytes(), CallLimits(), SETTINGS)
        assert not report.problems, report.problems
        assert not any(trial.fault for trial in tried), tried
        (trial,) = tried
        size = f"{report.size / 1024:,.0f} KiB"
        yield Row(f"plugin in {language}: a call, p50; its module", f"{trial.p50_us} us; {size}")
