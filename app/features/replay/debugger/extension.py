"""Builds the VS Code extension for the debugger: a .vsix with a manifest and no code."""

from __future__ import annotations

import json
import shutil
import sys
import zipfile
from pathlib import Path
from typing import Any, Final

NAME: Final = "chronos.vsix"
DECLARED: Final = Path(__file__).parents[4] / "data" / "editors" / "vscode.json"


def write_extension(destination: Path) -> Path:
    """Write the VS Code extension to a file, or to a directory under its default name."""
    file = destination / NAME if destination.is_dir() else destination
    declared = json.loads(DECLARED.read_text(encoding="utf-8"))
    declared["contributes"]["debuggers"][0] |= _program()
    with zipfile.ZipFile(file, "w", zipfile.ZIP_DEFLATED) as packed:
        packed.writestr("extension/package.json", json.dumps(declared, indent=2))
    return file


def _program() -> dict[str, Any]:
    """Return the absolute command with which VS Code starts this debugger.

    An editor launched from the desktop does not have the shell's PATH.
    """
    executable = shutil.which(sys.argv[0])
    if executable is not None:
        return {"runtime": str(Path(executable).absolute()), "runtimeArgs": ["debug"]}
    return {"runtime": sys.executable, "runtimeArgs": [*sys.orig_argv[1:3], "debug"]}
