"""Mixin for resource kinds that can refer to a connection, even in another namespace."""

from __future__ import annotations

from typing import TYPE_CHECKING


class ConnectionMixin:
    """Mixin for resource specs that have a `connection` field.

    List it before `Spec` in the base classes. Each kind declares the field itself.
    """

    if TYPE_CHECKING:  # a real field here would be ordered before the kind's own
        connection: str

    def uses(self, namespace: str) -> tuple[str, ...]:
        """Return the namespace of the resource's connection, if it has one."""
        return (self.connection_in(namespace).partition("/")[0],) if self.connection else ()

    def connection_in(self, namespace: str) -> str:
        """Return the connection as `namespace/name`, resolving a bare name in `namespace`."""
        return self.connection if "/" in self.connection else f"{namespace}/{self.connection}"
