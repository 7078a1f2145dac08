"""API models for logins, sessions and permissions."""

from __future__ import annotations

from typing import NotRequired, TypedDict

from app.api.envelope import ApiModel, ResponseModel

_WhereExcept = TypedDict("_WhereExcept", {"except": NotRequired[list[str] | None]})


class Where(ResponseModel, _WhereExcept):
    """The scope of a permission: the listed `namespaces`, or `everywhere` with exceptions."""

    namespaces: NotRequired[list[str] | None]
    everywhere: NotRequired[bool | None]


class WhoAmI(ResponseModel):
    """The authenticated caller and their permissions."""

    name: str
    home_namespace: NotRequired[str]
    """The namespace that clients use if none is given: the caller's only one, or `default`."""
    timezone: str
    """The time zone of a new job that names none."""
    permissions: dict[str, Where]


class CanI(ResponseModel):
    """Whether the caller is allowed to perform an action."""

    allowed: bool
    ask: list[str]
    """Some of the users who can grant the permission."""


class WhoCan(ResponseModel):
    """The users and API keys that have a permission."""

    users: list[str]
    keys: list[str]


class Credentials(ApiModel):
    """The user name and password of a local account."""

    user: str
    password: str


class NewPassword(ApiModel):
    """A request to set a password, which must have at least 12 characters.

    `old_password` is required when users change their own password.
    """

    password: str
    old_password: str = ""


class LoggedIn(ResponseModel):
    """A login session. There is no token if the request set another user's password."""

    user: str
    token: str | None
    """Session token. Send it in the header Authorization: Bearer <token>."""
    expires_at: str | None


class LoggedOut(ResponseModel):
    """The user who was logged out, and whether all of their sessions ended."""

    user: str
    everywhere: bool
