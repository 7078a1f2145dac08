"""Reads the fields that an upgrade can write into a job, which are listed in `_DEFAULTS`.

The files that users maintain lack what an upgrade wrote, so a document that omits such a value
keeps it. Once a user has changed the value, the field is like any other. Only `compatibility` is
always kept, so that the same files also work for a copy of the job on another cluster.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, Final

from msgspec import structs

from engine.model.jobs.compatibility import REQUEST_BEHAVIORS, Behavior
from engine.model.jobs.job import READ_BACK_FIELD, Document, Guarantee, JobSpec
from engine.model.validation.reader import Reader, one_of, shown

_DEFAULTS: Final[dict[str, Any]] = {
    "compatibility": (),
    "separate_streams": False,
    "repeatable": False,
}
_NAMES: Final = [behavior.value for behavior in Behavior]


def with_upgrade_fields(
    reader: Reader, written: Mapping[str, Any], spec: JobSpec, stored: JobSpec | None
) -> JobSpec:
    """Return a spec with these fields from its document, or else from the job that it edits.

    `written` is the document without the defaults of the short form.
    """
    values: dict[str, Any] = {
        "compatibility": _behaviors(reader),
        "separate_streams": reader.flag("separate_streams", False),
        "repeatable": reader.flag("repeatable", False) and spec.guarantee is Guarantee.AT_MOST_ONCE,
    }
    if stored is None or not (stored.set_by_upgrade or stored.compatibility):
        return structs.replace(spec, **values)
    unchanged = [
        name
        for name in {*stored.set_by_upgrade, "compatibility"}
        if written.get(name) is None or values[name] == getattr(stored, name)
    ]
    values |= {name: getattr(stored, name) for name in unchanged}
    # A patch is merged into the stored document, so its user has not written the list either.
    lists_behaviors = written.get("compatibility") and READ_BACK_FIELD not in written
    if "compatibility" in unchanged and not lists_behaviors and not stored.has_same_request(spec):
        values["compatibility"] = tuple(sorted({*stored.compatibility} - REQUEST_BEHAVIORS))
    set_by_upgrade = tuple(name for name in stored.set_by_upgrade if name in unchanged)
    return structs.replace(spec, **values, set_by_upgrade=set_by_upgrade)


def _behaviors(reader: Reader) -> tuple[Behavior, ...]:
    names = reader.take("compatibility")
    if names is None:
        return ()
    if not isinstance(names, list):
        hint = f"such as [{Behavior.SHEBANG_IS_COMMENT}], or [] for today's behavior"
        reader.add_problem("compatibility", f"{shown(names)} is not a list", hint)
        return ()
    for index, name in enumerate(names):
        if name not in _NAMES:
            reason = f"{shown(name)} is unknown"
            reader.add_problem(f"compatibility[{index}]", reason, one_of(name, _NAMES))
    return tuple(sorted(behavior for behavior in Behavior if behavior in names))


def without_upgrade_values(document: Document, spec: JobSpec) -> Document:
    """Return a job's document without what an upgrade wrote, to compare it with its source."""
    return {name: value for name, value in document.items() if name not in spec.set_by_upgrade}


def spec_without_upgrade_values(spec: JobSpec) -> JobSpec:
    """Return a job's spec without what an upgrade wrote, to compare it with its source."""
    cleared = {name: _DEFAULTS[name] for name in spec.set_by_upgrade}
    return structs.replace(spec, **cleared, set_by_upgrade=())
