"""The layout of recorded JSON files."""

import json


def to_lines(value, depth):
    """JSON with one line for each entry `depth` levels down: compact, and easy to search."""
    if depth == 0 or not isinstance(value, dict) or not value:
        return json.dumps(value, separators=(",", ":"), ensure_ascii=False)
    lines = (f"{json.dumps(key)}:{to_lines(item, depth - 1)}" for key, item in value.items())
    return "{\n" + ",\n".join(lines) + "\n}"
