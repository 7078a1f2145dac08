"""The stored results of test modules, from which `.ci/run --all` continues.

`python -m tests.kit.results` lists the modules that have failed. With `--passed`, it also notes
that the run is complete, so that these are forgotten once the source changes.
"""

from __future__ import annotations

import contextlib
import json
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import Any

FILE = Path("data/var/test-results.jsonl")
"""Each line is one of these objects:

* `suite`, `module` and `fingerprint`, with `failed` (a test's ID) or, if it passed, `seconds`;
* `leaked`, a process that was left behind;
* `source`, at the start of a pytest run, and `complete`, after a run that passed.
"""


def read(root: Path) -> list[dict[str, Any]]:
    entries = []
    with contextlib.suppress(FileNotFoundError):
        for line in (root / FILE).read_text().splitlines():
            with contextlib.suppress(ValueError):  # the writer was killed
                entries.append(json.loads(line))
    return entries


def append(root: Path, **entry: Any) -> None:
    (root / FILE).parent.mkdir(parents=True, exist_ok=True)
    with (root / FILE).open("a") as file:
        file.write("\n" + json.dumps(entry))


def begin(root: Path, source: str) -> None:
    """Note the start of a pytest run. Forget a complete run of another source."""
    entries = read(root)
    sources = [entry["source"] for entry in entries if "source" in entry]
    if entries and "complete" in entries[-1] and sources[-1:] != [source]:
        (root / FILE).unlink()
    append(root, source=source)


def passed(root: Path, suite: str, fingerprints: dict[str, str]) -> dict[str, dict[str, float]]:
    """Return the modules that passed as they are now, with their columns of the CPU record."""
    latest = {
        entry["module"]: entry
        for entry in read(root)
        if entry.get("suite") == suite and entry["fingerprint"] == fingerprints.get(entry["module"])
    }
    return {module: entry["seconds"] for module, entry in latest.items() if "seconds" in entry}


def describe_failures(root: Path) -> Iterator[str]:
    """Yield a line for each module that has ever failed, and for each leaked process."""
    entries = read(root)
    failures: dict[tuple[Any, Any], list[dict[str, Any]]] = {}
    verdicts: dict[tuple[Any, Any], str] = {}
    for entry in entries:
        key = entry.get("module"), entry.get("suite")
        if "failed" in entry:
            failures.setdefault(key, []).append(entry)
            verdicts[key] = "FAILED"
        elif key in failures:
            is_same = any(each["fingerprint"] == entry["fingerprint"] for each in failures[key])
            if is_same or verdicts[key] == "FAILED":
                verdicts[key] = (
                    f"FAILED, THEN PASSED {'UNCHANGED' if is_same else 'AFTER A CHANGE'}"
                )
    for (module, suite), verdict in sorted(verdicts.items()):
        if (root / module).exists():
            tests = [*dict.fromkeys(entry["failed"] for entry in failures[module, suite])]
            more = f" and {len(tests) - 1} more" if len(tests) > 1 else ""
            yield f"{verdict} ({suite}) {tests[0]}{more}"
    yield from (f"LEFT A PROCESS BEHIND {each['leaked']}" for each in entries if "leaked" in each)


if __name__ == "__main__":
    lines = [*describe_failures(Path.cwd())]
    heading = "== each of these is a bug to fix:" if lines else "== no module has failed"
    sys.stdout.write("\n".join([heading, *lines, ""]))
    if "--passed" in sys.argv:
        append(Path.cwd(), complete=True)
