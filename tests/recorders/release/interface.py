"""Records the public interface of the code in the current directory.

`python -m tests.recorders.release.interface FOLDER` is run by the release recorder.
"""

import sys
from pathlib import Path

from tests.kit.compatibility import ACCEPTS, RETURNS
from tests.kit.interface import PARTS
from tests.recorders.release.json_lines import to_lines

PROSE = ("description", "summary", "title", "examples", "example", "tags")
NAMED_ENTRIES = ("properties", "$defs", "schemas", "paths")
"""Mappings whose keys are chosen freely, so that a key such as `title` is not prose."""
SKIPPED = ("functions",)
"""Only the first two releases offered all of `app.client`. Later additions to it are internal."""


def without_prose(value, is_schema, has_free_keys=False):
    if isinstance(value, list):
        return [without_prose(item, is_schema) for item in value]
    if not isinstance(value, dict):
        return value
    has_keywords = is_schema and not has_free_keys
    return {
        key: item
        if has_keywords and key == "default"
        else without_prose(
            item, is_schema or key in (ACCEPTS, RETURNS), has_keywords and key in NAMED_ENTRIES
        )
        for key, item in value.items()
        if not (has_keywords and key in PROSE)
    }


def record(folder):
    depths = {"openapi": 3, "sdk": 2, "extensions": 2}
    for name, describe in PARTS.items():
        if name not in SKIPPED:
            document = without_prose(describe(), is_schema=name == "openapi")
            text = to_lines(document, depths.get(name, 1))
            (folder / f"{name}.json").write_text(text + "\n", encoding="utf-8")


if __name__ == "__main__":
    record(Path(sys.argv[1]))
