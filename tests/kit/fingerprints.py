"""Hashes of everything that decides a test module's result, computed without importing it.

| Files | A change affects |
| --- | --- |
| the record of CPU times, and files that tools generate | no module |
| a test module | itself, and the modules that import it |
| other files of a folder such as `tests/simulation` | the modules that are in it or refer to it |
| the manual, other prose, and the hosted workflow | the modules that mention them |
| all others, including the source, `tests/kit` and `tests/data` | every module |
"""

from __future__ import annotations

import hashlib
import os
import re
import sys
from collections import defaultdict
from collections.abc import Iterable, Iterator
from pathlib import Path, PurePosixPath

from tests.kit import cpu_record

GENERATED = re.compile(
    r"data/var|(.*/)?(\.git|\.venv|\.env|\.hypothesis|\.\w+_cache|__pycache__|node_modules)"
    rf"|.*\.(egg-info|pyc)|{cpu_record.FILE.with_suffix('')}\.\w+"
)
TEST_MODULE = re.compile(r"tests/(.*/)?test_\w+\.py")
SHARED_BY_TESTS = re.compile(r"tests/(kit/.*|data/.*|features/\w+/cases\.py|[^/]+)")
TEST_FOLDER = re.compile(r"tests/(features/)?[^/]+(?=/)")
PROSE = re.compile(r"docs/.*\.(md|png|svg)|[^/]+\.md|tests/README\.md|\.ci/.*|\.github/.*")
MENTIONS_PROSE = re.compile(r"docs\b|\.md\b|[Mm]anual|wheel|\.ci\b|\.github\b")
"""It also matches tests that only read the manual through the product, or build it into a wheel."""
KIT_READS_PROSE = re.compile(r'\.md"')
REFERENCE = re.compile(r"""\btests((?:(?:[./]|" / ")\w+)+)""")
IMPORTED_NAMES = re.compile(r"from (tests[\w.]*) import (\([^)]*\)|.*)")


class Fingerprints:
    """Reads a checkout once. `source` is the hash of the files that affect every module."""

    def __init__(self, root: Path):
        self._root = root
        self._hashes = {path: _hash_file(root / path) for path in _list_files(root)}
        self.modules = sorted(filter(TEST_MODULE.fullmatch, self._hashes))
        self._helpers: defaultdict[str, set[str]] = defaultdict(set)
        self._uses: dict[str, set[str]] = {}
        self._prose_readers: set[str] = set()
        prose, shared = [], []
        for path in self._hashes.keys() - {*self.modules}:
            if PROSE.fullmatch(path):
                prose.append(path)
            elif path.startswith("tests/") and not SHARED_BY_TESTS.fullmatch(path):
                self._helpers[_folder_of(path)].add(path)
            else:
                shared.append(path)
        # Tests find the cases without naming them, and pytest loads the plugins of `conftest.py`.
        loaded = [path for path in shared if path.endswith(("/cases.py", "tests/conftest.py"))]
        self.source = self._hash({*shared, *self._closure(loaded)}, sys.version)
        self._prose = self._hash(prose)

    def of(self, module: str) -> str:
        files = self._closure([module])
        prose = "" if files.isdisjoint(self._prose_readers) else self._prose
        return self._hash(files, self.source + prose)

    def _hash(self, paths: Iterable[str], extra: str = "") -> str:
        text = "".join(f"{path} {self._hashes[path]}\n" for path in sorted(paths))
        return hashlib.sha256(os.fsencode(text + extra)).hexdigest()[:20]

    def _closure(self, paths: Iterable[str]) -> set[str]:
        found, pending = set(paths), set(paths)
        while pending:
            path = pending.pop()
            if path not in self._uses:
                self._uses[path] = set(self._used_by(path))
            pending |= self._uses[path] - found
            found |= self._uses[path]
        return found

    def _used_by(self, path: str) -> Iterator[str]:
        """Yield the files below `tests` that one file may import, run or read."""
        if not path.endswith(".py"):
            return
        text = (self._root / path).read_text(encoding="utf-8", errors="replace")
        is_kit = path.startswith("tests/kit/") and not TEST_MODULE.fullmatch(path)
        if (KIT_READS_PROSE if is_kit else MENTIONS_PROSE).search(text):
            self._prose_readers.add(path)
        yield from self._helpers.get(_folder_of(path), ())
        if is_kit:  # it also lists paths to select tests, which it does not read
            text = re.sub(r"\btests/", "", text)
        names = ["tests" + "/".join(re.split(r"\W+", rest)) for rest in REFERENCE.findall(text)]
        for package, imported in IMPORTED_NAMES.findall(text):
            folder = package.replace(".", "/")
            names += [f"{folder}/{name}" for name in re.findall(r"\w+", imported)]
        for name in set(names):
            yield from self._helpers.get(_folder_of(f"{name}/"), ())
            candidates = (f"{prefix}.py" for prefix in (name, *PurePosixPath(name).parents))
            yield from filter(self._hashes.__contains__, candidates)


def _folder_of(path: str) -> str:
    match = TEST_FOLDER.match(path)
    return match[0] if match else ""


def _list_files(root: Path, folder: str = "") -> Iterator[str]:
    with os.scandir(root / folder) as entries:
        for entry in entries:
            if GENERATED.fullmatch(path := folder + entry.name):
                continue
            if entry.is_dir(follow_symlinks=False):
                yield from _list_files(root, f"{path}/")
            elif entry.is_file():
                yield path


def _hash_file(path: Path) -> str:
    return hashlib.sha256(path.read_bytes()).hexdigest()
