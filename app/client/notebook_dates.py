"""Finds a notebook that would overwrite the date that its run passes to it."""

from __future__ import annotations

import json
import re
from typing import Final

_DATE_NAME: Final = "(?:day|period_start|period_end)"
_FIXED_DAY: Final = re.compile(
    rf"^{_DATE_NAME}\s*(?::[^=\n]*)?=(?!=)(?!.*(?:\b{_DATE_NAME}\b|CHRONOS_))"
    r".*(?:\b20\d\d|today\b|now\().*",
    re.MULTILINE,
)


def overwriting_line(notebook: bytes) -> str:
    """Return the line that gives a date of the run its own value after papermill has set it, or "".

    Papermill sets it after the first cell with the tag `parameters`, or else before all cells.
    """
    try:
        cells = [cell for cell in json.loads(notebook)["cells"] if cell["cell_type"] == "code"]
        tagged = ["parameters" in cell.get("metadata", {}).get("tags", ()) for cell in cells]
        later = cells[tagged.index(True) + 1 :] if any(tagged) else cells
        source = "\n".join("".join(cell["source"]) for cell in later)
    except ValueError, KeyError, TypeError, AttributeError:
        return ""  # papermill reports what is wrong with the file
    found = _FIXED_DAY.search(source)
    return found[0].strip() if found else ""
