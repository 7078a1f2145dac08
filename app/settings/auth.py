"""Who may call a node: keys, and providers of identities."""

from __future__ import annotations

import pwd
from pathlib import Path
from typing import Final, Literal

from pydantic import Field, field_validator, model_validator

from app.setting_sources import with_secret
from app.settings.section import Section
from app.settings.values import (
    MINUTE_US,
    SECRET_LENGTH_MIN,
    Duration,
    IssuerUrl,
    Names,
    WebAddresses,
)


class ApiKeySettings(Section):
    """One key and the actor that it stands for."""

    name: str = Field(pattern=r"^[A-Za-z0-9][A-Za-z0-9._@-]{0,63}$")
    key: str = Field(min_length=SECRET_LENGTH_MIN, repr=False)
    key_file: Path | None = None

    @model_validator(mode="before")
    @classmethod
    def _read_file(cls, value: object) -> object:
        return with_secret(value, "key")


NO_ISSUERS: Final = ("key", "client")
"""Names of callers begin with these already."""


class IssuerSettings(Section):
    """An issuer whose JWTs programs may show; its `name` begins all names and groups in them."""

    name: str = Field(pattern=r"^[a-z0-9][a-z0-9._-]{0,63}$")
    issuer: IssuerUrl = Field(min_length=1)
    audiences: tuple[str, ...] = Field(min_length=1)
    name_claim: str = "sub"
    groups_claim: str = "groups"

    @model_validator(mode="after")
    def _has_a_name_of_its_own(self) -> IssuerSettings:
        if self.name in NO_ISSUERS:
            raise ValueError(f"{self.name!r} stands for other callers; choose another name")
        return self


class OidcSettings(Section):
    """The identity provider by which people log in, and whose JWTs programs may show.

    `roles` are those that its groups give everywhere. Answers go to `return_to`, to
    `notifications.console_url` and to loopback only.
    """

    title: str = Field(default="", max_length=60)
    issuer: IssuerUrl = ""
    client_id: str = ""
    client_secret: str = Field(default="", repr=False)
    client_secret_file: Path | None = None
    scopes: Names = ("openid", "profile", "email")
    name_claim: str = ""
    subject_claim: str = ""
    groups_claim: str = "groups"
    roles: dict[str, tuple[str, ...]] = Field(default_factory=dict)
    audiences: Names = ()
    issuers: tuple[IssuerSettings, ...] = ()
    clock_skew_us: Duration = Field(default=MINUTE_US, alias="clock_skew", ge=0, le=10 * MINUTE_US)
    return_to: WebAddresses = ()

    @model_validator(mode="before")
    @classmethod
    def _read_file(cls, value: object) -> object:
        return with_secret(value, "client_secret")

    @model_validator(mode="after")
    def _is_whole(self) -> OidcSettings:
        if bool(self.issuer) != bool(self.client_id):
            raise ValueError("issuer and client_id stand together; the provider gives both")
        if "openid" not in self.scopes:
            raise ValueError("scopes lack openid; [openid, profile, email]")
        names = [one.name for one in self.issuers]
        urls = [self.issuer, *(one.issuer for one in self.issuers)]
        if len(set(names)) < len(names) or len(set(urls)) < len(urls):
            raise ValueError("an issuer stands twice; each has one name and one entry")
        return self


class AuthSettings(Section):
    """Who may call: everybody, or who has a key or a session.

    `none` is refused unless every listener is on loopback; a node beyond it that is told nothing
    asks for logins. With `none`, a cluster that can run commands accepts changes only from the
    node's own user, root and `trusted_users`.
    """

    type: Literal["none", "api_key"] = "none"
    keys: tuple[ApiKeySettings, ...] = ()
    oidc: OidcSettings = OidcSettings()
    trusted_users: Names = ()

    @field_validator("trusted_users", mode="before")
    @classmethod
    def _uids_as_text(cls, users: object) -> object:
        return [str(user) for user in users] if isinstance(users, list) else users

    @field_validator("trusted_users")
    @classmethod
    def _users_exist(cls, users: tuple[str, ...]) -> tuple[str, ...]:
        for user in set(users) - {"*"}:
            _uid(user)
        return users

    @property
    def trusts_everyone(self) -> bool:
        """Whether the check of local users is turned off."""
        return "*" in self.trusted_users

    def trusted_uids(self) -> tuple[int, ...]:
        """Return the uids of `trusted_users`."""
        return tuple(_uid(user) for user in self.trusted_users if user != "*")


def _uid(user: str) -> int:
    try:
        return int(user) if user.isdecimal() else pwd.getpwnam(user).pw_uid
    except KeyError:
        raise ValueError(f"{user!r} is not a user of this machine; use a name or a uid") from None
