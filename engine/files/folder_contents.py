"""Tells by their names which files of a working folder are caches, logs, sources or data."""

from __future__ import annotations

import re
from collections.abc import Iterable
from typing import Final

CACHE_MARKERS: Final = frozenset({"CACHEDIR.TAG", "pyvenv.cfg"})
"""The files by which a folder of any name shows that a tool can build it again."""
_CACHE_NAMES: Final = frozenset(
    {
        *("__pycache__", ".ipynb_checkpoints", ".pytest_cache", ".mypy_cache", ".ruff_cache"),
        *(".venv", "node_modules", ".Rproj.user", ".chronos"),
    }
)
_DBT_PROJECT: Final = "dbt_project.yml"
# Other files in `target` stay, because many projects keep their DuckDB database there.
_DBT_CACHE: Final = re.compile(
    r"dbt_packages|\.user\.yml|logs/(dbt\.log[.\d]*|query_log\.sql)"
    r"|target/(compiled|run|[^/]+\.(json|msgpack|gpickle|html))"
)
_DATABASE_SUFFIXES: Final = (".db", ".ddb", ".duckdb", ".sqlite", ".sqlite3")
_LOG: Final = re.compile(r".*\.log(\.[\d_-]+)?|(.*/)?nohup\.out", re.IGNORECASE | re.DOTALL)
_LOCK_SUFFIXES: Final = (".lock", "-lock.json", "-lock.yaml", "-lock.yml")
_MARKERS: Final = frozenset({"_SUCCESS", "__init__.py", ".gitignore", ".gitkeep", ".keep"})
_REPLACEABLE_SUFFIXES: Final = (
    *(".py", ".ipynb", ".r", ".rmd", ".qmd", ".sql", ".sh", ".js"),
    *_LOCK_SUFFIXES,
    *(".html", ".pdf", ".png", ".jpg", ".svg"),
)


class ToolCaches:
    """Recognizes what tools keep for themselves, given the paths of a job's code."""

    def __init__(self, code_paths: Iterable[str]):
        projects = (path for path in code_paths if path.rpartition("/")[2] == _DBT_PROJECT)
        self._dbt_folders = [path.removesuffix(_DBT_PROJECT) for path in projects]

    def is_cache(self, path: str) -> bool:
        """Return whether a file or folder is a cache, if no folder above it is one."""
        name = path.rpartition("/")[2]
        if name in _CACHE_NAMES or name.endswith(".egg-info"):
            return True
        return any(
            path.startswith(folder) and _DBT_CACHE.fullmatch(path, len(folder))
            for folder in self._dbt_folders
        )

    def is_in_cache(self, path: str) -> bool:
        """Return whether a path is a cache, or lies in one."""
        return any(map(self.is_cache, (path, *folders_above(path))))


def folders_above(path: str) -> list[str]:
    """Return the folders that contain a path.

    >>> folders_above("a/b/c")
    ['a', 'a/b']
    """
    return [path[:end] for end, character in enumerate(path) if character == "/"]


def is_database(path: str) -> bool:
    """Return whether a file is one that runs add to, so that losing it is never harmless."""
    return path.lower().endswith(_DATABASE_SUFFIXES)


def is_log(path: str) -> bool:
    """Return whether a file is a program's log.

    >>> is_log("logs/etl.log.2"), is_log("catalog")
    (True, False)
    """
    return _LOG.fullmatch(path) is not None


def is_marker(path: str) -> bool:
    """Return whether a file is a lock or a marker, which any step may create in the same way."""
    return path.lower().endswith(_LOCK_SUFFIXES) or path.rpartition("/")[2] in _MARKERS


def is_replaceable(path: str) -> bool:
    """Return whether a file is a source or a rendering, in which no data adds up."""
    return path.lower().endswith(_REPLACEABLE_SUFFIXES)
