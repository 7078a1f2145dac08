"""Declarations of features, and their discovery.

A feature is a package whose `__init__.py` defines `FEATURE`. Built-in features are the packages
under `app/features`; other distributions name theirs in the entry-point group `chronos.features`.

A declaration refers to code as `"module:attribute"`, relative to its package. Reading it therefore
imports nothing, and each program imports only the parts that it uses.

An error in a third-party feature must not affect the rest of Chronos, so its code runs under
`Feature.isolate`.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass, replace
from enum import StrEnum
from functools import cache, partial
from importlib import import_module
from operator import attrgetter
from pathlib import Path
from types import UnionType
from typing import TYPE_CHECKING, Any, Final, Literal, NamedTuple

if TYPE_CHECKING:
    from app.config.node import Config
    from app.node.context import NodeContext

ENTRY_POINT_GROUP: Final = "chronos.features"
_FOLDER: Final = Path(__file__).parent / "features"
_failures: Final[dict[tuple[str, str], str]] = {}


def always(_: object) -> bool:
    return True


def any_resource(*kinds: str) -> Callable[[NodeContext], bool]:
    """Return a condition that holds while the cluster has a resource of one of these kinds."""
    return lambda node: any(node.view.resources(kind) for kind in kinds)


def is_set(setting: str) -> Callable[[Config], bool]:
    """Return a condition that holds if a setting, such as `search.model`, is not empty or false."""
    return lambda config: bool(attrgetter(setting)(config))


class Settings(NamedTuple):
    """A top-level section of the node's settings.

    Attributes:
        section: its key in the configuration file, and in `CHRONOS_<SECTION>__<KEY>` variables.
        ref: a `Section` whose fields all have defaults. Read it with `config.section(TheClass)`.
    """

    section: str
    ref: str


class Routes(NamedTuple):
    """HTTP routes of a feature.

    Attributes:
        ref: a router, a Starlette route, or a sequence of either.
        under: path prefixes that cover all of the routes; `*` matches any text. The first request
            under one of them imports the routes. Without prefixes, they load at start-up.
        when: whether the node's settings enable the routes.
    """

    ref: str
    under: tuple[str, ...] = ()
    when: Callable[[Config], bool] = always


class Heading(StrEnum):
    """The headings of `chronosctl --help`, in order."""

    START = "Get started"
    OPERATE = "Operate"
    RESOURCES = "Manage resources of any kind"
    BUILD = "Build"
    UNDERSTAND = "Analyze"
    GOVERN = "Administer"


class Command(NamedTuple):
    """A `chronosctl` command.

    Attributes:
        name: the words that follow `chronosctl`. A name such as `job why` adds the command to a
            group, which may belong to another feature.
        ref: a Typer application, or a function for a single command.
        heading: where `chronosctl --help` lists the command, if it is a top-level one.
    """

    name: str
    ref: str
    heading: Heading = Heading.OPERATE


class Service(NamedTuple):
    """A background task, which the node's supervisor restarts if it fails.

    Attributes:
        name: the task's name in logs, metrics and `/health`.
        ref: a factory that takes the `NodeContext` and returns an object with `async run()`.
        on: whether the task runs only on the leader or on every node.
        enabled: whether the node's settings enable the task.
        when: delays the import and the start of the task until this condition first holds. Without
            one, the task is created before the node reads its log, so it may subscribe to the log.
        may_return: whether the task is finite. Otherwise, returning counts as a failure.
    """

    name: str
    ref: str
    on: Literal["leader", "every node"] = "leader"
    enabled: Callable[[Config], bool] = always
    when: Callable[[NodeContext], bool] | None = None
    may_return: bool = False


@dataclass(frozen=True, slots=True, kw_only=True)
class Feature:
    """Everything that a feature adds to a node, to `chronosctl` and to the console.

    Attributes:
        requires: the other built-in features whose modules this one imports.
        public_paths: paths that can be requested without an API key. A compiled regular expression
            must match the whole path.
        pages: modules with a `PAGE` and a `render` function. A page's URL is its module name. They
            are in `pages/<feature>/` for a built-in feature, and in its own package for any other.
        metrics: factories that take the `NodeContext` and return a Prometheus collector.
        alarms: a function that takes the `NodeContext` and the namespaces that the caller may see,
            and yields `Alarm`s or texts. It loads at start-up, so its module should be small.
        lifespan: a context manager function that takes the `NodeContext`. It is entered before the
            API starts, and left after the API has stopped.
        setup: a function that takes the `NodeContext`, and sets its `hooks` or subscribes to the
            log. It runs before any part of the node starts. Only built-in features can declare it,
            because errors in hooks cannot be isolated from jobs.
        server_commands: functions that become commands of the `chronos` program, under their own
            names. Only built-in features can declare them.
        package: set on discovery.
    """

    requires: tuple[str, ...] = ()
    settings: tuple[Settings, ...] = ()
    routes: tuple[Routes, ...] = ()
    public_paths: tuple[str | re.Pattern[str], ...] = ()
    commands: tuple[Command, ...] = ()
    pages: tuple[str, ...] = ()
    services: tuple[Service, ...] = ()
    metrics: tuple[str, ...] = ()
    alarms: str = ""
    lifespan: str = ""
    setup: str = ""
    server_commands: tuple[str, ...] = ()
    package: str = ""

    @property
    def is_builtin(self) -> bool:
        return self.package.startswith("app.features.")

    @contextmanager
    def isolate(self, part: str) -> Iterator[None]:
        """Suppress and record an error in a part of a third-party feature.

        The error is logged once, and `failed_parts` lists the part until it succeeds. An error in a
        built-in feature propagates, because a node must not run without, say, its access control.
        """
        key = self.package, part
        try:
            yield
        except (Exception, SystemExit) as error:
            if self.is_builtin:
                raise
            if key not in _failures:
                _failures[key] = f"{type(error).__name__}: {error}"
                _log_failure(*key)
        else:
            _failures.pop(key, None)

    def resolve(self, ref: str) -> Any:
        """Import and return the object that a reference of this declaration names."""
        module, _, attribute = ref.partition(":")
        return getattr(import_module(f"{self.package}.{module}"), attribute)

    def page_modules(self) -> list[str]:
        """Return the full module names of this feature's console pages."""
        name = self.package.removeprefix("app.features.")
        package = f"pages.{name}" if self.is_builtin else self.package
        return [f"{package}.{page}" for page in self.pages]


def _log_failure(package: str, part: str) -> None:
    import logging  # `chronosctl` starts faster without these

    import structlog

    if structlog.is_configured():
        structlog.get_logger(__name__).exception("feature failed", feature=package, part=part)
    else:  # structlog's default would print variables, which may hold secrets, to standard output
        logging.getLogger(__name__).exception("feature failed: %s (%s)", package, part)


_ITEM_TYPES: Final[dict[str, type | UnionType]] = {
    "settings": Settings,
    "routes": Routes,
    "public_paths": str | re.Pattern,
    "commands": Command,
    "pages": str,
    "services": Service,
    "metrics": str,
}


def features(*, first: str = "") -> Iterator[Feature]:
    """Yield the built-in features, and then those of other installed packages."""
    yield from builtin_features(first=first)
    yield from _installed()


def builtin_features(*, first: str = "") -> Iterator[Feature]:
    """Yield the features in `app/features`.

    Args:
        first: start with the features whose names begin with this text. A caller that stops early
            then avoids reading the other declarations.
    """
    for name in sorted(_builtin_names(), key=lambda name: not name.startswith(first)):
        yield _declaration(f"app.features.{name}")


def failed_parts() -> list[tuple[str, str]]:
    """Return the package and the part of each failure that `Feature.isolate` has recorded."""
    return sorted(_failures)


def failure_cause(package: str, part: str) -> str:
    """Return the type and the message of the exception for an entry of `failed_parts`."""
    return _failures[package, part]


@cache
def _builtin_names() -> list[str]:
    return sorted(path.parent.name for path in _FOLDER.glob("*/__init__.py"))


@cache
def _declaration(package: str) -> Feature:
    declared: Feature = import_module(package).FEATURE
    return replace(declared, package=package)


@cache
def _installed() -> list[Feature]:
    """Load the features of other packages. One that cannot be used is left out and reported."""
    from engine.core.extensions import UnusableExtension, load

    installed: dict[str, Feature] = {}

    def add(name: str, package: Any) -> None:
        if not isinstance(getattr(package, "FEATURE", None), Feature):
            raise UnusableExtension("must name a package that defines FEATURE")
        if name in installed or name in _builtin_names():
            raise UnusableExtension(f"declares the feature {name}, which already exists")
        feature = _declaration(package.__name__)
        _validate(feature, [*builtin_features(), *installed.values()])
        installed[name] = _isolate_conditions(feature)

    load(ENTRY_POINT_GROUP, installed, add)
    return list(installed.values())


def _validate(feature: Feature, others: list[Feature]) -> None:
    """Raise `UnusableExtension` if a third-party declaration is malformed or conflicts."""
    from engine.core.extensions import UnusableExtension

    def check_tuple(field: str, items: Any, item_type: type | UnionType) -> None:
        if type(items) not in (tuple, list) or not all(isinstance(i, item_type) for i in items):
            name = getattr(item_type, "__name__", item_type)
            raise UnusableExtension(f"must declare {field} as a tuple of {name}")

    for field in ("setup", "server_commands"):
        if getattr(feature, field):
            raise UnusableExtension(f"declares {field}, which only built-in features can use")
    for field, item_type in _ITEM_TYPES.items():
        check_tuple(field, getattr(feature, field), item_type)
    for routes in feature.routes:
        check_tuple("under", routes.under, str)
    taken = {command.name for other in others for command in other.commands}
    taken |= {name.partition(" ")[0] for name in taken}
    for command in feature.commands:
        if not isinstance(command.heading, Heading):
            raise UnusableExtension("must declare each command with a Heading")
        if command.name in taken:
            raise UnusableExtension(f"declares the command {command.name}, which already exists")


def _isolate_conditions(feature: Feature) -> Feature:
    """Return the feature with conditions on settings that are false if they raise an exception."""

    def holds(ref: str, condition: Callable[[Config], bool], config: Config) -> bool:
        with feature.isolate(f"condition of {ref}"):
            return condition(config)
        return False

    return replace(
        feature,
        routes=tuple(
            routes._replace(when=partial(holds, routes.ref, routes.when))
            for routes in feature.routes
        ),
        services=tuple(
            service._replace(enabled=partial(holds, service.ref, service.enabled))
            for service in feature.services
        ),
    )
