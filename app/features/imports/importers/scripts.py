"""Converts scripts with a shebang line into the options of a command job."""

from __future__ import annotations

from typing import Final

from engine.model.jobs.job import Document

_DASH_C_INTERPRETERS: Final = ("sh", "bash", "dash", "zsh", "ksh", "python", "python3")
"""Interpreters that accept a script as the argument of `-c`."""


def script_of(text: str) -> Document | None:
    r"""Convert a script to command options, or None if its interpreter does not accept `-c`.

    >>> script_of("#!/usr/bin/env bash\nid\n")
    {'run': 'id\n', 'shell': '/usr/bin/bash'}
    """
    first, _, body = text.partition("\n")
    if not first.startswith("#!"):
        return {"run": text}
    shebang = first[2:].split()
    if len(shebang) == 2 and shebang[0].endswith("/env"):
        shebang = [f"/usr/bin/{shebang[1]}"]
    if not shebang or shebang[0].rpartition("/")[2] not in _DASH_C_INTERPRETERS:
        return None
    flags = "".join(f"set {flag}\n" for flag in shebang[1:] if "python" not in shebang[0])
    return {"run": flags + body.lstrip("\n"), "shell": shebang[0]}
