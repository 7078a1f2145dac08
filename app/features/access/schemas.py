"""API models for logins, sessions and permissions."""

from __future__ import annotations

from pydantic import Field

from app.api.envelope import Shape


class Where(Shape):
    """The scope of a permission: the listed `namespaces`, or `everywhere` with exceptions."""

    namespaces: list[str] | None = None
    everywhere: bool | None = None
    except_: list[str] | None = Field(default=None, alias="except")


class WhoAmI(Shape):
    """The authenticated caller and their permissions."""

    name: str
    permissions: dict[str, Where]


class CanI(Shape):
    """Whether the caller is allowed to perform an action."""

    allowed: bool
    ask: list[str] = Field(description="Some of the users who can grant the permission.")


class WhoCan(Shape):
    """The users and API keys that have a permission."""

    users: list[str]
    keys: list[str]


class Credentials(Shape):
    """The user name and password of a local account."""

    user: str
    password: str


class NewPassword(Shape):
    """A request to set a password, which must have at least 12 characters.

    `old_password` is required when users change their own password.
    """

    password: str
    old_password: str = ""


class LoggedIn(Shape):
    """A login session. There is no token if the request set another user's password."""

    user: str
    token: str | None = Field(
        description="Session token. Send it in the header Authorization: Bearer <token>."
    )
    expires_at: str | None


class LoggedOut(Shape):
    """The user who was logged out, and whether all of their sessions ended."""

    user: str
    everywhere: bool
