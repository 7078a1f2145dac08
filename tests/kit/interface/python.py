"""The SDK, and the names and entry-point groups that third-party packages use."""

import inspect
import re
from dataclasses import is_dataclass
from importlib import import_module
from pkgutil import iter_modules
from typing import NotRequired, get_origin, get_type_hints, is_typeddict

from pydantic import BaseModel

import chronos_client
from engine.core import registry
from tests.kit.cluster import ROOT

EXTENSION_IMPORTS = {
    "analytics.models.detector": "Detector Judgement Signal banded detectors",
    "analytics.models.runs": "Runs",
    "analytics.reports.registry": "ReportKind kinds",
    "app.api.chat.asking": "Asked Command command",
    "app.exporters.exporter": "Exporter exporters",
    "app.importers.importer": "Found Importer Options importers",
    "app.notify.sending": "Note",
    "engine.dispatch.carrier": "Carrier",
    "engine.dispatch.dispatcher": "Dispatcher Request dispatchers",
    "engine.dispatch.looped": "Looped",
    "engine.dispatch.replies": "NotSent Refusal Reply",
    "engine.dispatch.source": "Came Portion Source Wanted sources",
    "engine.dispatch.vaults.calls": "NoSecret",
    "engine.dispatch.vaults.provider": "Found Provider found_in providers",
    "engine.model.connection": "Connection",
    "engine.model.kinds": "Spec kind",
    "engine.model.targets": "Options protocol",
    "engine.model.targets.server": "Message Server hosts_of",
}
"""Used by the released example package, or needed for an entry-point group.

These import paths are public. If one of the modules moves, its old path must keep working.
"""

OWN_PACKAGES = ("analytics", "app", "chronos_client", "engine")


def extension_imports():
    return {
        module: {name: _describe(getattr(import_module(module), name)) for name in names.split()}
        for module, names in EXTENSION_IMPORTS.items()
    }


def entry_point_groups():
    """Each group that is loaded, with the names that Chronos itself registers in it."""
    modules = {name: import_module(name) for name in EXTENSION_IMPORTS}
    groups = {known._group: known.names() for known in registry._REGISTRIES}
    groups["chronos.detectors"] += tuple(modules["analytics.models.detector"].REPLACED_DETECTORS)
    groups["chronos.reports"] = [path.stem for path in ROOT.glob("data/reports/*.yaml")]
    # Kinds and protocols have no registry: their modules load the group when they are imported.
    kinds, targets = modules["engine.model.kinds"], modules["engine.model.targets"]
    for decorator, names in ((kinds.kind, kinds.KINDS), (targets.protocol, targets.PROTOCOLS)):
        source = inspect.getsource(inspect.getmodule(decorator))
        groups |= dict.fromkeys(re.findall(r'^load\("(.+?)"', source, re.MULTILINE), names)
    return {
        group: {name: {} for name in sorted(groups[group])}
        for group in sorted(groups)
        if group.startswith("chronos.")
    }


def sdk():
    """The package `chronos_client`. Generated calls appear as users write them: `Client().jobs`."""
    hidden = ("chronos_client.calls", "chronos_client.async_calls")
    modules = ["chronos_client", *_submodules("chronos_client")]
    described = {name: _module(name) for name in modules if name not in hidden}
    for client in (chronos_client.Client(), chronos_client.AsyncClient()):
        described[f"{type(client).__name__}()"] = {
            name: _members(type(group))
            for name, group in vars(client).items()
            if not name.startswith("_")
        }
    return described


def internal_client():
    """`app.client`, which the first two releases offered for scripts."""
    return {name: _module(name) for name in _submodules("app.client")}


def _submodules(package):
    return [info.name for info in iter_modules(import_module(package).__path__, f"{package}.")]


def _module(name):
    """The names in `__all__`, or else the module's own constants, classes and functions."""
    module = import_module(name)
    defined = [key for key, value in vars(module).items() if _module_of(value) == name]
    names = getattr(module, "__all__", [*inspect.get_annotations(module), *defined])
    return {key: _describe(getattr(module, key)) for key in names if not key.startswith("_")}


def _module_of(value):
    return getattr(value, "__module__", None) or ""


def _describe(value):
    if is_typeddict(value):
        hints = get_type_hints(value, include_extras=True)
        return {
            key: {} if get_origin(hint) is NotRequired else {"present": True}
            for key, hint in hints.items()
        }
    if inspect.isclass(value):
        return _constructor(value) | _members(value)
    if inspect.isfunction(value) or inspect.ismethod(value):
        return _parameters(value) | {"is async": inspect.iscoroutinefunction(value)}
    return {}


def _constructor(cls):
    if issubclass(cls, BaseModel):
        return {key: {"required": field.is_required()} for key, field in cls.model_fields.items()}
    is_generated = is_dataclass(cls) or hasattr(cls, "_fields") or hasattr(cls, "__struct_fields__")
    is_own = _module_of(cls.__init__).startswith(OWN_PACKAGES)
    return _parameters(cls) if is_generated or is_own else {}


def _members(cls):
    """Public attributes and methods, except those inherited from libraries."""
    bases = [base for base in cls.__mro__ if _module_of(base).startswith(OWN_PACKAGES)]
    bases += [builtin for builtin in (BaseException, tuple) if issubclass(cls, builtin)]
    names = {name for base in bases for name in (*vars(base), *inspect.get_annotations(base))}
    abstract = getattr(cls, "__abstractmethods__", ())
    members = {}
    for name in sorted(names):
        if not name.startswith(("_", "model_")):
            member = getattr(cls, name, None)
            is_method = inspect.isfunction(member) or inspect.ismethod(member)
            # Subclasses must implement an abstract method, so a new one breaks them.
            members[f"{name}()"] = (_describe(member) if is_method else {}) | (
                {"required": True} if name in abstract else {}
            )
    return members


def _parameters(function):
    described = {}
    for position, parameter in enumerate(inspect.signature(function).parameters.values()):
        entry = described[parameter.name] = {}
        if parameter.kind in (parameter.POSITIONAL_ONLY, parameter.POSITIONAL_OR_KEYWORD):
            entry["position"] = position
        if parameter.default is None or type(parameter.default) in (bool, int, float, str):
            entry["default"] = parameter.default
        elif parameter.kind not in (parameter.VAR_POSITIONAL, parameter.VAR_KEYWORD):
            entry["required"] = parameter.default is parameter.empty
    return described
