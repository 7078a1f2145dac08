"""Prints the current work counts and saves their details. See `test_budgets.py`."""

import json
import sys
import tempfile
from pathlib import Path

from tests.budgets.counts import DETAILS, measure

if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as folder:
        counts = measure(Path(folder))
    DETAILS.write_text(json.dumps(counts, indent=0, sort_keys=True) + "\n")
    sys.stdout.writelines(f"{name}: {count.total()}\n" for name, count in counts.items())
