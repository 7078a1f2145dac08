"""The options that `try` and `run debug` share."""

from __future__ import annotations

from pathlib import Path
from typing import Annotated

import typer

Secrets = Annotated[
    list[str] | None,
    typer.Option(
        "--secret",
        metavar="NAME[=VALUE]",
        help="Supply a secret. Without a value, it is read from the variable NAME in upper case.",
    ),
]
Results = Annotated[
    Path | None, typer.Option("--to", help="The folder for results. By default, .chronos/results.")
]
