"""Registries that look up pluggable components, such as protocols, by name.

A registry scans the package that holds its components, and adds extensions from installed packages.
A module whose library is missing causes no error until it is requested, and then the error says
what to install.
"""

from __future__ import annotations

import difflib
import threading
from collections.abc import Callable, Collection, Iterable, Mapping
from importlib import import_module
from importlib.util import find_spec
from pkgutil import iter_modules
from typing import Any, Final

from engine.core.errors import ChronosError
from engine.core.extensions import UnusableExtension, extension_problem, load, reject_extension
from engine.core.extras import install_advice


def import_all(package: str, path: Iterable[str]) -> None:
    """Import every module of a package, so that their declarations are registered.

    The package calls this on itself.
    """
    for module in iter_modules(path):
        import_module(f"{package}.{module.name}")


class UnknownName(ChronosError):
    """Nothing is registered under a name. The message suggests valid or similar names."""


class Registry[T]:
    """Components of one kind by name, loaded lazily on the first lookup.

    Args:
        noun: what a component is called in messages, such as "protocol".
        package: the package whose modules register the built-in components, if any.
        group: the entry-point group for extensions. An entry point's name is the component's name.
        modules: maps a component's name to the module that registers it, if the two differ.
        has: the attributes that a component from an extension must have.
    """

    def __init__(
        self,
        noun: str,
        *,
        group: str,
        package: str = "",
        modules: Mapping[str, str] | None = None,
        has: Collection[str] = ("__call__",),
    ):
        self._noun = noun
        self._package = package
        self._group = group
        self._modules = modules or {}
        self._required_attributes = has
        self._by_name: dict[str, T] = {}
        self._added: frozenset[str] = frozenset()
        self._missing_libraries: dict[str, str] = {}
        self._scanned = self._extensions_loaded = False
        # Other threads wait until a scan is complete; a module that it imports may query again.
        self._lock = threading.RLock()
        _REGISTRIES.append(self)

    def register(self, name: str) -> Callable[[T], T]:
        """Return a decorator that registers a component under `name`.

        Raises:
            ValueError: another component is already registered under the name.
        """

        def keep(thing: T) -> T:
            if self._by_name.get(name, thing) is not thing:
                if name not in self._added:
                    raise ValueError(f"the {self._noun} {name} is registered twice")
                # a built-in component overrides an extension that was loaded earlier
                self._added -= {name}
                reject_extension(self._group, name, self._duplicate_message(name))
            self._by_name[name] = thing
            return thing

        return keep

    def get(self, name: str) -> T:
        """Return the component registered under a name, importing it if necessary.

        Raises:
            UnknownName: there is no such component, or its library is not installed.
        """
        if name not in self._by_name:  # first import only the module that should register it
            module = self._modules.get(name, name)
            if self._package and module.isidentifier():
                self._load(module)
        if name not in self._by_name:
            self.add_installed()
        if name not in self._by_name:
            self._scan()
        if name in self._by_name:
            return self._by_name[name]
        if name in self._missing_libraries:
            missing = f"needs {self._missing_libraries[name]}, which is not installed here"
            raise UnknownName(f"the {self._noun} {name} {missing}; {install_advice(name)}")
        if problem := extension_problem(self._group, name):
            raise UnknownName(f"the {self._noun} {name} cannot be used here: {problem}")
        close = difflib.get_close_matches(name, self._by_name, n=1)
        hint = f"did you mean {close[0]}?" if close else f"one of {', '.join(self.names())}"
        raise UnknownName(f"{name!r} is not a known {self._noun}; {hint}")

    def names(self) -> tuple[str, ...]:
        """Return the sorted names of all available components."""
        self._scan()
        return tuple(sorted(self._by_name))

    def needs_import(self, name: str) -> bool:
        """Return whether `get` would first have to import a built-in component."""
        module = self._modules.get(name, name)
        return name not in self._by_name and self._has_module(module)

    def is_added(self, name: str) -> bool:
        """Return whether a component comes from an extension package."""
        return name in self._added

    def add_installed(self) -> None:
        """Load the components from installed extension packages, if not already done."""
        with self._lock:
            if not self._extensions_loaded:
                self._extensions_loaded = True
                self._load_entry_points()

    def _load_entry_points(self) -> None:
        built_in, before = frozenset(self._by_name), dict[str, Any](self._by_name)

        def add(name: str, component: Any) -> None:
            existing = before.get(name, component)
            if existing is not component or self._has_module(self._modules.get(name, name)):
                raise UnusableExtension(self._duplicate_message(name))
            if name not in self._by_name:  # it may have registered itself
                self.register(name)(component)
            before[name] = component
            if missing := [
                attribute
                for attribute in self._required_attributes
                if not hasattr(self._by_name[name], attribute)
            ]:
                raise UnusableExtension(
                    f"cannot be loaded: it is not a valid {self._noun} because it has no "
                    f"{missing[0]}"
                )

        load(self._group, self._by_name, add)
        self._added = frozenset(self._by_name) - built_in

    def _has_module(self, module: str) -> bool:
        return bool(
            self._package and module.isidentifier() and find_spec(f"{self._package}.{module}")
        )

    def _duplicate_message(self, name: str) -> str:
        return f"cannot be loaded: the {self._noun} {name} already exists"

    def _load(self, module: str) -> None:
        """Import a module of the package if it exists, and record any missing library."""
        path = f"{self._package}.{module}"
        try:
            import_module(path)
        except ModuleNotFoundError as error:
            if error.name != path:
                self._missing_libraries[module] = error.name or "a library"

    def _scan(self) -> None:
        with self._lock:
            if self._scanned:
                return
            self._scanned = True
            for module in iter_modules(
                import_module(self._package).__path__ if self._package else []
            ):
                self._load(module.name)
            self.add_installed()


_REGISTRIES: Final[list[Registry[Any]]] = []


def add_installed() -> None:
    """Load installed extensions into all registries in this process."""
    for registry in _REGISTRIES:
        registry.add_installed()
