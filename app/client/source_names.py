"""The name by which a row of another system's history refers to its job."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, NamedTuple


class SourceName(NamedTuple):
    """A job's name in a history file.

    Attributes:
        namespace: its namespace or project; "" if the row has none.
        group: its Rundeck group; None if that is unknown.
        is_id: whether `name` is the ID of a job in this cluster.
    """

    namespace: str
    name: str
    group: str | None = None
    is_id: bool = False

    @classmethod
    def of(cls, run: Mapping[str, Any]) -> SourceName:
        """Return the name in a run document of the history import API."""
        if run.get("job_id"):
            return cls("", str(run["job_id"]), is_id=True)
        namespace, name = (str(run.get(field) or "") for field in ("namespace", "job_name"))
        group = run.get("job_group")
        return cls(namespace, name, None if group is None else str(group))

    @property
    def qualified(self) -> SourceName:
        """The name, with the part before a slash as its namespace if it has no other."""
        namespace, slash, name = self.name.partition("/")
        if self.namespace or not slash:
            return self
        return self._replace(namespace=namespace, name=name)

    @property
    def keys(self) -> tuple[str, ...]:
        """The texts by which a user can map this name to a job, the most specific first.

        >>> SourceName("ops", "Rotate logs", "daily").keys
        ('ops/daily/Rotate logs', 'daily/Rotate logs', 'Rotate logs')
        """
        parts = [part for part in (self.namespace, self.group) if part]
        return tuple("/".join([*parts[first:], self.name]) for first in range(len(parts) + 1))

    def __str__(self) -> str:
        return self.keys[0]
