"""Plants random bugs in the scheduler and the state machine, and reports which the tests catch.

    python -m tests.mutation --seed 1 --count 30 --whole-suite

The bugs are planted one at a time in a temporary copy of the repository. Some survivors are
harmless, such as the removal of a shortcut; the others show that a test is missing.
"""

from __future__ import annotations

import argparse
import ast
import os
import random
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

from tests.mutation.mutants import Mutant, find_mutants

ROOT = Path(__file__).parents[2]
PACKAGES = ("engine/scheduler", "engine/state")
RELATED_TESTS = (
    "tests/property/test_machine.py",
    "tests/property/test_event_batches.py",
    "tests/features/regions/test_handoffs.py",
    "tests/simulation/test_seeds.py",
)
PYTEST = (sys.executable, "-m", "pytest", "--suite=quick", "-x", "--tb=no", "-rfE")
WHOLE_SUITE = ["-n", "auto", "--dist", "loadfile", "tests"]
TIMEOUT = "--timeout=60"
"""Ends a test that a bug has sent into an endless loop."""


def draw_mutants(tree: Path, seed: int, count: int) -> list[tuple[Path, Mutant]]:
    """Return a uniform sample of all mutants, each with the relative path of its module."""
    mutants = [
        (path.relative_to(tree), mutant)
        for package in PACKAGES
        for path in sorted((tree / package).rglob("*.py"))
        for mutant in find_mutants(ast.parse(path.read_bytes()))
    ]
    return random.Random(seed).sample(mutants, count)


def nearest_tests(tree: Path, module: Path) -> list[str]:
    """List the tests of both packages, starting with those that are named like the module."""
    paths = [path for name in PACKAGES for path in (tree / "tests" / name).glob("test_*.py")]
    package, subject = module.parts[1], module.stem.removesuffix("s")
    paths.sort(key=lambda path: (subject not in path.stem, path.parent.name != package, path))
    return [str(path.relative_to(tree)) for path in paths]


def first_failure(tree: Path, arguments: list[str]) -> str | None:
    """Run tests of the quick suite, and return the ID of the first that fails."""
    environment = os.environ | {"PYTHONPATH": str(tree), "PYTHONDONTWRITEBYTECODE": ""}
    command = [sys.executable, "-m", "tests.kit.reaper", *PYTEST, *arguments]
    result = subprocess.run(
        command, cwd=tree, env=environment, capture_output=True, text=True, check=False
    )
    if result.returncode == 0:
        return None
    for line in result.stdout.splitlines():
        if line.startswith(("FAILED ", "ERROR ")):
            return line.partition(" ")[2].partition(" - ")[0]
    return f"pytest exited with status {result.returncode}: {result.stderr[-200:]}"


def catching_test(tree: Path, module: Path, mutant: Mutant, *, whole_suite: bool) -> str | None:
    """Plant a bug, and return the first test that fails, or None if the bug survives."""
    path = tree / module
    source = path.read_text()
    path.write_text(mutant.plant(source))
    failure = first_failure(tree, [TIMEOUT, *nearest_tests(tree, module)])
    failure = failure or first_failure(tree, [TIMEOUT, *RELATED_TESTS])
    distant = first_failure(tree, WHOLE_SUITE) if whole_suite and not failure else None
    path.write_text(source)
    if distant and first_failure(tree, [distant.partition("[")[0]]):
        sys.exit(f"{distant} also fails without a planted bug; fix that first")
    return failure or distant


def main() -> None:
    parser = argparse.ArgumentParser("python -m tests.mutation", description=__doc__.split("\n")[0])
    parser.add_argument("--seed", type=int, required=True, help="selects the bugs")
    parser.add_argument("--count", type=int, default=30, help="the number of bugs (default: 30)")
    parser.add_argument(
        "--whole-suite",
        action="store_true",
        help="run the whole quick suite for each bug that the nearest tests miss",
    )
    options = parser.parse_args()
    with tempfile.TemporaryDirectory(prefix="chronos-mutation-") as directory:
        tree = Path(directory) / "tree"
        shutil.copytree(ROOT, tree, ignore=shutil.ignore_patterns(".venv", "*_cache", "*.pyc"))
        (tree / ".venv").symlink_to(sys.prefix)
        if failure := first_failure(tree, [*(f"tests/{p}" for p in PACKAGES), *RELATED_TESTS]):
            sys.exit(f"{failure} fails without a planted bug; fix that first")
        caught = 0
        for module, mutant in draw_mutants(tree, options.seed, options.count):
            test = catching_test(tree, module, mutant, whole_suite=options.whole_suite)
            caught += test is not None
            verdict = f"caught by {test}" if test else "SURVIVED"
            print(f"{module}:{mutant}\n    {verdict}", flush=True)  # noqa: T201
    print(f"{caught} of {options.count} bugs were caught")  # noqa: T201


if __name__ == "__main__":
    main()
