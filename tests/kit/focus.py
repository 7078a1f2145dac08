"""Runs the FinOps Foundation's FOCUS validator, which needs its own Python environment.

`python -m tests.kit.focus` installs that environment into a cache on this machine.
"""

from __future__ import annotations

import re
import subprocess
import sys
from pathlib import Path

from tests.kit.servers import conda

VERSION = "2.2.1"
LIBRARIES = ("pyarrow<21",)
"""Newer pyarrow versions need a newer NumPy than the validator allows."""
FAILED = re.compile(r"^❌ (\S+): FAIL", re.MULTILINE)
ALTERNATIVE_RULES = frozenset({"InvoiceId-C-005-C"})
"""Only one of this rule and InvoiceId-C-004-C must hold; the other is reported as failed."""


def program() -> Path:
    """Return the validator's path, installing it if necessary."""
    python = Path(conda.program("python3.12", "python=3.12", alone=False))
    validator = python.with_name("focus-validator")
    if not validator.exists():
        install = [sys.executable, "-m", "uv", "pip", "install", "-q", "--python", str(python)]
        subprocess.run([*install, f"focus-validator=={VERSION}", *LIBRARIES], check=True)
    return validator


def violated_rules(file: Path) -> set[str]:
    """Return the FOCUS 1.2 rules that a file violates, without downloading rule files."""
    validator = program()
    packages = validator.parents[1] / "lib" / "python3.12" / "site-packages"
    command = [str(validator), "--data-file", str(file), "--validate-version", "1.2"]
    done = subprocess.run(
        [*command, "--block-download"], cwd=packages, capture_output=True, text=True, check=False
    )
    assert "Total: " in done.stdout, done.stdout[-2_000:] + done.stderr[-2_000:]
    return set(FAILED.findall(done.stdout)) - ALTERNATIVE_RULES


if __name__ == "__main__":
    program()
