"""The policies that ship with Chronos, which users can install or adapt."""

from __future__ import annotations

from functools import lru_cache
from pathlib import Path
from typing import Final

from app.formats.definitions import read_yaml
from engine.model.jobs.job import Document

FOLDER: Final = Path(__file__).parents[3] / "data" / "policies"


@lru_cache(maxsize=1)
def load_builtin_policies() -> tuple[Document, ...]:
    """Return the built-in policy definitions, sorted by ID, which is also the file name."""
    policies = []
    for path in sorted(FOLDER.glob("*.yaml")):
        (document,) = read_yaml(path.read_text(encoding="utf-8"), path.name)
        policies.append(dict(document))
    return tuple(policies)
