"""Builds the command lines, scripts and environments of imported command jobs."""

from __future__ import annotations

import hashlib
import re
import shlex
from collections.abc import Mapping
from typing import Final

from app.features.imports.importers.secrets import ExtractedSecrets
from engine.model.credentials.references import escape
from engine.model.jobs.job import Document
from engine.model.targets.shell_command import holds_secret

SCRIPT_PATH: Final = '"$script"'
"""How the command line that is passed to `with_script_file` refers to the script's file."""
ENVIRONMENT_REMARK: Final = (
    "commands start as they would under cron, in the user's home directory and without the "
    "variables of the old scheduler's process, such as its PATH"
)
_END_MARKER: Final = "END_OF_SCRIPT"
_SHEBANG: Final = re.compile(
    r"#! *(?:\S*/env +|(?P<folder>/\S*/))(?P<name>(?:ba|da|z|k)?sh|python3?)"
    r"(?:(?<=sh) +(?P<flags>-[eux]+))?\s*"
)
"""The shebang line of a script that also runs as the argument of its interpreter's `-c`."""
_OWN_PATH: Final = re.compile(r"\$\{?0|BASH_SOURCE|__file__")


def script_of(text: str) -> Document:
    r"""Convert a script to the command options `run` and, where that is equivalent, `shell`.

    >>> script_of("#!/usr/bin/env bash\nid\n"), script_of("#!/usr/bin/perl\n1")
    ({'run': 'id\n', 'shell': '/usr/bin/bash'}, {'run': '#!/usr/bin/perl\n1'})
    """
    first, _, body = escape(text).partition("\n")
    shebang = _SHEBANG.fullmatch(first)
    if not shebang or _OWN_PATH.search(body):
        return {"run": escape(text)}
    flags = f"set {shebang['flags']}\n" if shebang["flags"] else ""
    shell = f"{shebang['folder'] or '/usr/bin/'}{shebang['name']}"
    return {"run": flags + body.lstrip("\n"), "shell": shell}


def with_script_file(script: str, command_line: str, extension: str = "") -> str:
    """Return shell code that saves a script in a temporary file, and then runs a command line."""
    marker = _END_MARKER
    if marker in script:
        marker += f"_{hashlib.sha256(script.encode(errors='replace')).hexdigest()[:16]}"
    name = f"script.{extension.lstrip('.')}" if extension else "script"
    return "\n".join(
        (
            "folder=$(mktemp -d) || exit",
            "trap 'rm -rf \"$folder\"' EXIT",
            f'script="$folder"/{shlex.quote(name)}',
            f"cat > {SCRIPT_PATH} <<'{marker}' || exit",
            script.removesuffix("\n"),
            marker,
            f'chmod a+rx "$folder" {SCRIPT_PATH}',  # the command line may change the user
            command_line,
        )
    )


def with_error_handler(command: str, handler: str, *, recovers: bool) -> str:
    """Return shell code that runs `handler` if `command` fails.

    If `recovers` is set, the handler's exit status replaces that of the command.
    """
    code = f'(\n{command}\n)\nstatus=$?\n[ "$status" -eq 0 ] && exit\n(\n{handler}\n)'
    return code if recovers else f'{code}\nexit "$status"'


def environment_of(variables: Mapping[str, str], secrets: ExtractedSecrets) -> dict[str, str]:
    """Return the `env` that passes variables unchanged, with secret values stored separately."""
    return {
        name: secrets.store(name, value) if holds_secret(name, escape(value)) else escape(value)
        for name, value in variables.items()
    }
