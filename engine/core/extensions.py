"""Loads the extensions that other installed Python packages provide as entry points.

    [project.entry-points."chronos.detectors"]
    quiet = "chronos_quiet.detector:Quiet"

Each entry point is loaded together with the registry that it extends. If one cannot be used, the
problem is recorded and loading continues.
"""

from __future__ import annotations

from collections.abc import Callable
from contextlib import suppress
from functools import cache
from importlib.metadata import EntryPoint, entry_points
from typing import Any, Final, NamedTuple

from engine.core.errors import ChronosError
from engine.core.version import VERSION

PREFIX: Final = "chronos."
DISTRIBUTION_NAME: Final = "chronos-cron"
_UNUSED_GROUP: Final = "is in an entry-point group that this process does not load"
_problems: Final[dict[EntryPoint, str]] = {}


class UnusableExtension(ChronosError):
    """An extension cannot be used. The message is written to follow its package's name."""


class InstalledExtension(NamedTuple):
    """An extension from an installed package. `problem` is empty if it can be used."""

    name: str
    adds: str
    package: str
    version: str
    problem: str


def load(group: str, known: dict[str, Any], add: Callable[[str, Any], None]) -> None:
    """Load the extensions of an entry-point group into a registry.

    Args:
        group: the entry-point group.
        known: the registry's contents. Anything that a failing extension added is removed again.
        add: registers an object under a name, or raises an exception if it cannot.
    """
    for point in _entry_points():
        if point.group != group:
            continue
        before = frozenset(known)
        try:
            _check_version(point)
            add(point.name, point.load())
        except (Exception, SystemExit) as error:  # importing a package can raise anything
            for name in known.keys() - before:
                del known[name]
            _problems[point] = _describe_load_error(error)
        else:
            _problems[point] = ""


def extension_names(group: str) -> list[str]:
    """Return the names of all extensions in an entry-point group, usable or not."""
    return sorted({point.name for point in _entry_points() if point.group == group})


def reject_extension(group: str, name: str, problem: str) -> None:
    """Record why the extensions with a given group and name cannot be used."""
    for point in _entry_points():
        if (point.group, point.name) == (group, name):
            _problems[point] = problem


def extension_problem(group: str, name: str) -> str:
    """Return why the named extension cannot be used, or "" if there is no problem."""
    matches = (
        extension
        for extension in installed()
        if (PREFIX + extension.adds, extension.name) == (group, name)
    )
    return next(
        (
            f"{extension.package} {extension.version} {extension.problem}"
            for extension in matches
            if extension.problem
        ),
        "",
    )


def installed() -> list[InstalledExtension]:
    """Return all installed extensions, with any problems found while loading them."""
    extensions = []
    for point in _entry_points():
        package = version = ""
        with suppress(Exception):  # an interrupted installation has no metadata
            assert point.dist is not None
            package, version = point.dist.name, point.dist.version
        problem = _problems.get(point, _UNUSED_GROUP)
        adds = point.group.removeprefix(PREFIX)
        extensions.append(InstalledExtension(point.name, adds, package, version, problem))
    return sorted(extensions)


@cache
def _entry_points() -> tuple[EntryPoint, ...]:
    """Return all Chronos entry points, in the same order on every node.

    The result is cached, so packages that are installed later need a restart.
    """
    all_points = entry_points()
    groups = (group for group in all_points.groups if group.startswith(PREFIX))
    points = (point for group in groups for point in all_points.select(group=group))
    return tuple(sorted(points, key=lambda point: (point.group, point.name, point.value)))


def _check_version(point: EntryPoint) -> None:
    requirements = [
        text for text in (point.dist and point.dist.requires) or () if DISTRIBUTION_NAME in text
    ]
    if not requirements:
        return
    from packaging.requirements import Requirement  # only needed if such packages are installed

    for requirement in map(Requirement, requirements):
        holds = requirement.marker is None or requirement.marker.evaluate({"extra": ""})
        is_supported = requirement.specifier.contains(VERSION, prereleases=True)
        if holds and requirement.name == DISTRIBUTION_NAME and not is_supported:
            raise UnusableExtension(
                f"requires {DISTRIBUTION_NAME} {requirement.specifier}, "
                f"but this is version {VERSION}"
            )


def _describe_load_error(error: BaseException) -> str:
    if isinstance(error, UnusableExtension):
        return str(error)
    if isinstance(error, ModuleNotFoundError):
        return f"needs {error.name}, which is not installed here"
    return f"cannot be loaded: {str(error) or type(error).__name__}"
