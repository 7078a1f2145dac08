"""Writes YAML whose strings remain strings in YAML 1.1, YAML 1.2 and Go's parsers."""

from __future__ import annotations

import re
from typing import Final

import yaml

from engine.model.jobs.job import Document

_AMBIGUOUS: Final = re.compile(r"[-+]?[0-9._].*|y|n|yes|no|on|off|true|false|null", re.IGNORECASE)
"""Matches keywords and all text that starts like a number or date, on which parsers disagree."""


class _Dumper(yaml.SafeDumper):
    """YAML dumper that quotes ambiguous strings, and writes multi-line strings as blocks."""


def _represent_string(dumper: yaml.SafeDumper, text: str) -> yaml.ScalarNode:
    style = "|" if "\n" in text else "'" if _AMBIGUOUS.fullmatch(text) else None
    return dumper.represent_scalar("tag:yaml.org,2002:str", text, style=style)


_Dumper.add_representer(str, _represent_string)


def write_portable_yaml(document: Document) -> str:
    """Format a document as YAML for another program, keeping the key order."""
    return yaml.dump(document, Dumper=_Dumper, sort_keys=False, allow_unicode=True, width=100)
