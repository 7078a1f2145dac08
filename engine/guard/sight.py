"""What somebody may see: the namespaces of jobs, runs, the audit and other things."""

from __future__ import annotations

from collections import defaultdict
from typing import Final, NamedTuple

from engine.guard.access import FULL, Access
from engine.guard.places import Places
from engine.model.kinds import KINDS


class Sight(NamedTuple):
    """See the module; `resources` by their kind, "" for those that this build does not know."""

    jobs: Places
    runs: Places
    audit: Places
    resources: tuple[tuple[str, Places], ...]

    def rows(self, table: str) -> str:
        """The SQL condition of the rows of a table that somebody sees."""
        return _ROWS[table].format(
            jobs=_condition(self.jobs),
            runs=_condition(self.runs),
            shared_runs=_condition(self.runs, is_shared=True),
            audit=_condition(self.audit, is_shared=True),
            resources=self._of_kinds(),
        )

    def _of_kinds(self) -> str:
        if all(places.is_everywhere for _, places in self.resources):
            return "true"
        known = ", ".join(f"'{kind}'" for kind, _ in self.resources if kind)
        kinds: dict[Places, list[str]] = defaultdict(list)  # who sees thousands names them once
        for kind, places in self.resources:
            kinds[places].append(f"kind = '{kind}'" if kind else f"kind NOT IN ({known})")
        return " OR ".join(
            f"(({' OR '.join(named)}) AND {_condition(places, is_shared=True)})"
            for places, named in kinds.items()
        )


def sight_of(access: Access) -> Sight:
    """What an access lets somebody see."""
    resources = [(kind.name, access.where(kind.permission("read"))) for kind in KINDS.values()]
    return Sight(
        access.where("job:read"),
        access.where("execution:read"),
        access.where("admin:audit"),
        (*resources, ("", access.where(""))),
    )


ALL: Final = sight_of(FULL)
_OF_RUNS: Final = "job_id IN (SELECT job_id FROM executions WHERE {runs})"
_ROWS: Final = {
    "executions": "{runs}",
    "attempts": "{runs}",
    "injections": "{runs}",
    "findings": "{runs}",
    "replay_changes": _OF_RUNS,
    "week_profiles": _OF_RUNS,
    "job_versions": "{jobs}",
    "jobs": "{jobs}",
    "audit": "{audit}",
    "resource_versions": "({resources})",
    "incidents": "{shared_runs}",
    "workflow_steps": "{runs}",
    "workflow_records": "{runs}",
    "events": "{runs}",
    "journal": "{shared_runs}",
    "undelivered": "{runs}",
}


def _condition(places: Places, *, is_shared: bool = False) -> str:
    """The SQL condition of rows with a `namespace` in these places.

    Where rows may be `is_shared`, those without one are for who sees all namespaces.
    """
    if not places.names:
        return "true" if places.others else "false"
    names = ", ".join("'" + name.replace("'", "''") + "'" for name in sorted(places.names))
    # Nobody but who sees everything has a use for what belongs to no namespace.
    also = " AND namespace <> ''" if is_shared and places.others else ""
    return f"namespace {'NOT ' if places.others else ''}IN ({names}){also}"
