"""Client methods shared by all resource kinds, such as secrets and channels."""

from __future__ import annotations

from typing import TYPE_CHECKING, Generic, TypeVar

from .asking import Asking, Asks, AsyncAsking, AsyncAsks

if TYPE_CHECKING:
    from . import types

Written = TypeVar("Written")
Patch = TypeVar("Patch")
Found = TypeVar("Found")


class Kind(Asking, Generic[Written, Patch, Found]):
    """Client for the resources of one kind. A `ref` is a name or `namespace/name`."""

    def __init__(self, asks: Asks, plural: str):
        super().__init__(asks)
        self._plural = plural
        self._path = f"/api/v1/{plural}"

    def list(self, *, namespace: str | None = None) -> list[Found]:
        """List the resources of this kind, without their secret values."""
        resources: list[Found] = self._asks("GET", self._path, {"namespace": namespace})[
            self._plural
        ]
        return resources

    def create(
        self, document: Written, *, comment: str | None = None, idempotency_key: str | None = None
    ) -> Found:
        """Create a resource. The request is refused if the name is already in use."""
        params = {"comment": comment}
        resource: Found = self._asks(
            "POST", self._path, params, document=document, key=idempotency_key
        )
        return resource

    def read(self, ref: str) -> Found:
        """Return a resource, without its secret values."""
        resource: Found = self._asks("GET", f"{self._path}/{ref}")
        return resource

    def update(
        self,
        ref: str,
        document: Written,
        *,
        comment: str | None = None,
        if_match: int | str | None = None,
        idempotency_key: str | None = None,
    ) -> Found:
        """Replace a resource. Omitted fields are reset to their defaults."""
        resource: Found = self._asks(
            "PUT",
            f"{self._path}/{ref}",
            {"comment": comment},
            document=document,
            key=idempotency_key,
            if_match=if_match,
        )
        return resource

    def patch(
        self,
        ref: str,
        document: Patch,
        *,
        comment: str | None = None,
        if_match: int | str | None = None,
        idempotency_key: str | None = None,
    ) -> Found:
        """Change some fields of a resource. A null value resets a field."""
        resource: Found = self._asks(
            "PATCH",
            f"{self._path}/{ref}",
            {"comment": comment},
            document=document,
            key=idempotency_key,
            if_match=if_match,
        )
        return resource

    def delete(
        self, ref: str, *, comment: str | None = None, idempotency_key: str | None = None
    ) -> Found:
        """Delete a resource, provided that nothing refers to it."""
        params = {"comment": comment}
        resource: Found = self._asks("DELETE", f"{self._path}/{ref}", params, key=idempotency_key)
        return resource

    def versions(self, ref: str) -> types.ResourceVersions:
        """List a resource's versions, newest first, even if it has been deleted."""
        versions: types.ResourceVersions = self._asks("GET", f"{self._path}/{ref}/-/versions")
        return versions

    def roll_back(
        self, ref: str, number: int, *, idempotency_key: str | None = None
    ) -> types.RolledBackResource:
        """Roll back a resource by saving an earlier version as the newest one."""
        path = f"{self._path}/{ref}/-/rollback/{number}"
        result: types.RolledBackResource = self._asks("POST", path, key=idempotency_key)
        return result


class AsyncKind(AsyncAsking, Generic[Written, Patch, Found]):
    """Async client for the resources of one kind. A `ref` is a name or `namespace/name`."""

    def __init__(self, asks: AsyncAsks, plural: str):
        super().__init__(asks)
        self._plural = plural
        self._path = f"/api/v1/{plural}"

    async def list(self, *, namespace: str | None = None) -> list[Found]:
        """List the resources of this kind, without their secret values."""
        page = await self._asks("GET", self._path, {"namespace": namespace})
        resources: list[Found] = page[self._plural]
        return resources

    async def create(
        self, document: Written, *, comment: str | None = None, idempotency_key: str | None = None
    ) -> Found:
        """Create a resource. The request is refused if the name is already in use."""
        params = {"comment": comment}
        resource: Found = await self._asks(
            "POST", self._path, params, document=document, key=idempotency_key
        )
        return resource

    async def read(self, ref: str) -> Found:
        """Return a resource, without its secret values."""
        resource: Found = await self._asks("GET", f"{self._path}/{ref}")
        return resource

    async def update(
        self,
        ref: str,
        document: Written,
        *,
        comment: str | None = None,
        if_match: int | str | None = None,
        idempotency_key: str | None = None,
    ) -> Found:
        """Replace a resource. Omitted fields are reset to their defaults."""
        resource: Found = await self._asks(
            "PUT",
            f"{self._path}/{ref}",
            {"comment": comment},
            document=document,
            key=idempotency_key,
            if_match=if_match,
        )
        return resource

    async def patch(
        self,
        ref: str,
        document: Patch,
        *,
        comment: str | None = None,
        if_match: int | str | None = None,
        idempotency_key: str | None = None,
    ) -> Found:
        """Change some fields of a resource. A null value resets a field."""
        resource: Found = await self._asks(
            "PATCH",
            f"{self._path}/{ref}",
            {"comment": comment},
            document=document,
            key=idempotency_key,
            if_match=if_match,
        )
        return resource

    async def delete(
        self, ref: str, *, comment: str | None = None, idempotency_key: str | None = None
    ) -> Found:
        """Delete a resource, provided that nothing refers to it."""
        params = {"comment": comment}
        resource: Found = await self._asks(
            "DELETE", f"{self._path}/{ref}", params, key=idempotency_key
        )
        return resource

    async def versions(self, ref: str) -> types.ResourceVersions:
        """List a resource's versions, newest first, even if it has been deleted."""
        versions: types.ResourceVersions = await self._asks("GET", f"{self._path}/{ref}/-/versions")
        return versions

    async def roll_back(
        self, ref: str, number: int, *, idempotency_key: str | None = None
    ) -> types.RolledBackResource:
        """Roll back a resource by saving an earlier version as the newest one."""
        path = f"{self._path}/{ref}/-/rollback/{number}"
        result: types.RolledBackResource = await self._asks("POST", path, key=idempotency_key)
        return result
