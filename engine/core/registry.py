"""One name, one object: how a protocol, or anything else that is one file, is found.

A registry scans the package where its kind lives, and adds what installed packages bring. A module
whose library is absent is not an error until somebody asks for it; then the answer says what to
install.
"""

from __future__ import annotations

import difflib
import threading
from collections.abc import Callable, Collection, Iterable, Mapping
from importlib import import_module
from importlib.util import find_spec
from pkgutil import iter_modules
from typing import Any, Final, Generic, TypeVar

from engine.core.additions import Unfit, load, problem_of, refuse
from engine.core.errors import ChronosError

T = TypeVar("T")


def import_all(package: str, path: Iterable[str]) -> None:
    """Import every module of a package, so that what each declares is known; called by itself."""
    for module in iter_modules(path):
        import_module(f"{package}.{module.name}")


class UnknownName(ChronosError):
    """Nothing is registered under the name; the message names what is, and the nearest."""


class Registry(Generic[T]):
    """Objects of one kind by name; filled by the first question that is asked of it.

    Args:
        noun: what one of them is called in messages, "protocol".
        package: the package whose every module is imported, each registering what it holds.
        group: the entry-point group of other distributions; the entry's name is the object's.
        modules: by name, the module that registers it where that has another name.
        has: what an object of another distribution must have to be one.
    """

    def __init__(
        self,
        noun: str,
        *,
        package: str,
        group: str,
        modules: Mapping[str, str] | None = None,
        has: Collection[str] = ("__call__",),
    ):
        self._noun = noun
        self._package = package
        self._group = group
        self._modules = modules or {}
        self._has = has
        self._known: dict[str, T] = {}
        self._added: frozenset[str] = frozenset()
        self._absent: dict[str, str] = {}
        self._scanned = self._looked = False
        # Other threads wait until a scan is complete; a module that it imports may query again.
        self._lock = threading.RLock()
        _REGISTRIES.append(self)

    def register(self, name: str) -> Callable[[T], T]:
        """Decorate the object that `name` means.

        Raises:
            ValueError: the name is taken by another object.
        """

        def keep(thing: T) -> T:
            if self._known.get(name, thing) is not thing:
                if name not in self._added:
                    raise ValueError(f"the {self._noun} {name} is registered twice")
                self._added -= {name}  # ours was imported later, and goes first
                refuse(self._group, name, self._taken(name))
            self._known[name] = thing
            return thing

        return keep

    def get(self, name: str) -> T:
        """The object of that name.

        Raises:
            UnknownName: there is none, or its library is not installed.
        """
        if name not in self._known:  # no other module is imported than that which registers it
            module = self._modules.get(name, name)
            if module.isidentifier():
                self._load(module)
        if name not in self._known:
            self.add_installed()
        if name not in self._known:
            self._scan()
        if name in self._known:
            return self._known[name]
        if name in self._absent:
            missing = f"needs {self._absent[name]}, which is not installed here"
            bring = f"pip install 'chronos-cron[{name}]' brings it"
            raise UnknownName(f"the {self._noun} {name} {missing}; {bring}")
        if problem := problem_of(self._group, name):
            raise UnknownName(f"the {self._noun} {name} cannot be used here: {problem}")
        close = difflib.get_close_matches(name, self._known, n=1)
        hint = f"did you mean {close[0]}?" if close else f"one of {', '.join(self.names())}"
        raise UnknownName(f"{name!r} is not a known {self._noun}; {hint}")

    def names(self) -> tuple[str, ...]:
        """Every name that `get` answers, sorted."""
        self._scan()
        return tuple(sorted(self._known))

    def is_added(self, name: str) -> bool:
        """Whether another package brought it."""
        return name in self._added

    def add_installed(self) -> None:
        """Add what installed packages bring, once."""
        with self._lock:
            if not self._looked:
                self._looked = True
                self._load_entry_points()

    def _load_entry_points(self) -> None:
        ours, before = frozenset(self._known), dict[str, Any](self._known)

        def add(name: str, thing: Any) -> None:
            module = f"{self._package}.{self._modules.get(name, name)}"
            known = before.get(name, thing)
            if known is not thing or (name.isidentifier() and find_spec(module)):
                raise Unfit(self._taken(name))
            if name not in self._known:  # it may have registered itself
                self.register(name)(thing)
            before[name] = thing
            if lacking := [one for one in self._has if not hasattr(self._known[name], one)]:
                raise Unfit(f"cannot be loaded: it is no {self._noun}, as it has no {lacking[0]}")

        load(self._group, self._known, add)
        self._added = frozenset(self._known) - ours

    def _taken(self, name: str) -> str:
        return f"cannot be loaded: the {self._noun} {name} is there already"

    def _load(self, module: str) -> None:
        """Import a module of the package, if there is one and its library is here."""
        path = f"{self._package}.{module}"
        try:
            import_module(path)
        except ModuleNotFoundError as error:
            if error.name != path:
                self._absent[module] = error.name or "a library"

    def _scan(self) -> None:
        with self._lock:
            if self._scanned:
                return
            self._scanned = True
            for module in iter_modules(import_module(self._package).__path__):
                self._load(module.name)
            self.add_installed()


_REGISTRIES: Final[list[Registry[Any]]] = []


def add_installed() -> None:
    """Add what installed packages bring to all registries that this process has."""
    for registry in _REGISTRIES:
        registry.add_installed()
