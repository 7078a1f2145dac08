"""Converts the lock that a repository has for a job's packages.

A node resolves no packages, because uv could then build them, and would send requests that bypass
the node's outbound rules. Here uv is offline, and sees neither the repository's files nor its
settings, but only a copy of `uv.lock`.
"""

from __future__ import annotations

import json
import shutil
from collections.abc import Mapping
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any, Final

from packaging.requirements import Requirement
from packaging.specifiers import SpecifierSet
from packaging.utils import canonicalize_name

from app.client.code_lock import (
    EXPORT_OPTIONS,
    Declaration,
    parse_toml,
    portable_lock,
    read_text,
    run_uv,
)
from engine.core.errors import InvalidDocument, Problem

_ISOLATION: Final = (
    *("--frozen", "--offline", "--no-build", "--no-config", "--no-cache"),
    "--no-python-downloads",
)
_REMOTE_SOURCES: Final = frozenset({"registry", "url", "git"})


class NotLocked(InvalidDocument):
    """A folder's packages can be locked only on the user's machine."""

    def __init__(self, reason: str):
        super().__init__([Problem("code", reason)])


def convert_lock(folder: Path, declaration: Declaration) -> str:
    """Return a folder's own lock as a `pylock.toml`.

    Raises:
        InvalidDocument: it has none that covers its packages, or that is out of date.
    """
    if declaration.source == "pylock.toml":
        return portable_lock(read_text(folder, "pylock.toml"))
    if declaration.source != "uv.lock" or declaration.requirements:
        raise NotLocked("its Python packages are not locked, or have changed since")
    if not (folder / "pyproject.toml").is_file():
        raise NotLocked("it has uv.lock, but no pyproject.toml")
    lock, settings = (parse_toml(read_text(folder, n), n) for n in ("uv.lock", "pyproject.toml"))
    try:
        _check(lock, settings["project"])
        project = _bare_project(settings)
    except AttributeError, LookupError, TypeError, ValueError:
        raise NotLocked("its uv.lock or pyproject.toml has an unexpected form") from None
    with TemporaryDirectory() as name:
        shutil.copyfile(folder / "uv.lock", Path(name, "uv.lock"))
        Path(name, "pyproject.toml").write_text(project, encoding="utf-8")
        arguments = ("export", *_ISOLATION, *EXPORT_OPTIONS, "--format", "pylock.toml")
        try:
            exported = run_uv(Path(name), *arguments, env={"HOME": name, "PATH": ""})
        except InvalidDocument as error:
            raise NotLocked(error.problems[0].reason.replace(name, ".")) from None
    return portable_lock(exported)


def _check(lock: Mapping[str, Any], project: Mapping[str, Any]) -> None:
    """Refuse a lock that names local paths, or other dependencies than the project has."""
    name, locked = canonicalize_name(project["name"]), []
    for package in lock["package"]:
        if package["name"] == name and [*package["source"].values()] == ["."]:
            locked = package.get("metadata", {}).get("requires-dist", [])
        elif not _is_remote(package):
            raise NotLocked(f"the package {package['name']} in its uv.lock is a local path")
    extras = project.get("optional-dependencies", {}).values()
    lines = [*project.get("dependencies", ()), *(line for extra in extras for line in extra)]
    declared = [*map(Requirement, lines)]
    has_same_names = {each["name"] for each in locked} == {
        canonicalize_name(each.name) for each in declared
    }
    if not (has_same_names and all(any(_is_same(d, each) for each in locked) for d in declared)):
        reason = "its uv.lock does not match the dependencies in pyproject.toml"
        raise InvalidDocument([Problem("code", reason, "run uv lock, and commit uv.lock")])


def _is_remote(package: Mapping[str, Any]) -> bool:
    files = [*package.get("wheels", ()), package.get("sdist", {})]
    addresses = [value for key, value in package["source"].items() if key in _REMOTE_SOURCES]
    addresses += [file["url"] for file in files if "url" in file]
    return (
        bool(addresses)
        and all(address.startswith(("https://", "http://", "ssh://")) for address in addresses)
        and not any("path" in file for file in files)
    )


def _is_same(declared: Requirement, locked: Mapping[str, Any]) -> bool:
    has_address = not locked.keys().isdisjoint({"url", "git"})  # uv then records no versions
    return (
        locked["name"] == canonicalize_name(declared.name)
        and {*locked.get("extras", ())} == {*map(canonicalize_name, declared.extras)}
        and (has_address or SpecifierSet(locked.get("specifier", "")) == declared.specifier)
    )


def _bare_project(settings: Mapping[str, Any]) -> str:
    """Return a `pyproject.toml` with only the names that decide which packages are exported."""
    defaults = settings.get("tool", {}).get("uv", {}).get("default-groups", [])
    groups = "".join(f"{json.dumps(name)} = []\n" for name in settings.get("dependency-groups", ()))
    return (
        f'[project]\nname = {json.dumps(settings["project"]["name"])}\nversion = "0"\n'
        f"[dependency-groups]\n{groups}"
        f"[tool.uv]\ndefault-groups = {json.dumps(defaults)}\n"
        "[tool.uv.workspace]\nmembers = []\n"  # or uv would look for one in the parent folders
    )
