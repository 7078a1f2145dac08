"""The namespaces whose jobs, runs, audit records and resources a caller may see."""

from __future__ import annotations

from collections import defaultdict
from typing import Final, NamedTuple

from engine.guard.access import FULL_ACCESS, Access
from engine.guard.namespace_set import NamespaceSet
from engine.model.kinds import KINDS
from engine.model.resource import CLUSTER_SETTINGS


class Visibility(NamedTuple):
    """The namespaces in which a caller may see jobs, runs, audit records and resources.

    `resources` is listed by kind, with "" for the kinds that this build does not know.
    """

    jobs: NamespaceSet
    runs: NamespaceSet
    audit: NamespaceSet
    resources: tuple[tuple[str, NamespaceSet], ...]

    def rows(self, table: str) -> str:
        """Return the SQL condition that selects the rows of a table that the caller may see."""
        return _ROWS[table].format(
            jobs=_condition(self.jobs),
            runs=_condition(self.runs),
            shared_runs=_condition(self.runs, is_shared=True),
            audit=_condition(self.audit, is_shared=True),
            resources=self._resource_condition(),
        )

    def _resource_condition(self) -> str:
        if all(namespaces.is_everywhere for _, namespaces in self.resources):
            return "true"
        known_kinds = ", ".join(f"'{kind}'" for kind, _ in self.resources if kind)
        # so that a list of thousands of namespaces appears only once
        kinds: dict[NamespaceSet, list[str]] = defaultdict(list)
        for kind, namespaces in self.resources:
            kinds[namespaces].append(f"kind = '{kind}'" if kind else f"kind NOT IN ({known_kinds})")
        return " OR ".join(
            f"(({' OR '.join(named)}) AND {_condition(namespaces, is_shared=True)})"
            for namespaces, named in kinds.items()
        )


def visibility_of(access: Access) -> Visibility:
    """Return what a caller with the given permissions may see."""
    resources = [
        (kind.name, access.namespaces_with(kind.permission("read"))) for kind in KINDS.values()
    ]
    return Visibility(
        access.namespaces_with("job:read"),
        access.namespaces_with("execution:read"),
        access.namespaces_with("admin:audit"),
        (
            *resources,
            (CLUSTER_SETTINGS, access.namespaces_with("admin:cluster")),
            ("", access.namespaces_with("")),
        ),
    )


FULL_VISIBILITY: Final = visibility_of(FULL_ACCESS)
_ROWS: Final = {
    "executions": "{runs}",
    "attempts": "{runs}",
    "injections": "{runs}",
    "findings": "{runs}",
    "replay_changes": "execution_id IN (SELECT id FROM executions WHERE {runs})",
    "job_versions": "{jobs}",
    "version_origins": "{jobs}",
    "jobs": "{jobs}",
    "audit": "{audit}",
    "resource_versions": "({resources})",
    "incidents": "{shared_runs}",
    "workflow_steps": "{runs}",
    "workflow_records": "{runs}",
    "run_contexts": "{runs}",
    "run_context_parts": "{runs}",
    "attempt_reports": "{runs}",
    "run_metrics": "{runs}",
    "run_files": "{runs}",
    "events": "{runs}",
    "journal": "{shared_runs}",
    "undelivered": "{runs}",
}


def _condition(namespaces: NamespaceSet, *, is_shared: bool = False) -> str:
    """Return the SQL condition for rows whose `namespace` is in a set of namespaces.

    With `is_shared`, rows without a namespace are visible only to callers who see all namespaces.
    """
    if not namespaces.names:
        return "true" if namespaces.others else "false"
    names = ", ".join("'" + name.replace("'", "''") + "'" for name in sorted(namespaces.names))
    # Rows without a namespace are only for callers who see every namespace.
    also = " AND namespace <> ''" if is_shared and namespaces.others else ""
    return f"namespace {'NOT ' if namespaces.others else ''}IN ({names}){also}"
