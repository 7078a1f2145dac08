"""Authentication settings: API keys and identity providers."""

from __future__ import annotations

import pwd
from pathlib import Path
from typing import Final, Literal

from pydantic import Field, field_validator, model_validator

from app.config.section import Section
from app.config.setting_sources import with_secret
from app.config.values import SECRET_LENGTH_MIN, Duration, IssuerUrl, Names, WebAddresses
from engine.core.clock import MINUTE_US


class ApiKeySettings(Section):
    """An API key and the name of the caller that it authenticates."""

    name: str = Field(pattern=r"^[A-Za-z0-9][A-Za-z0-9._@-]{0,63}$")
    key: str = Field(min_length=SECRET_LENGTH_MIN, repr=False)
    key_file: Path | None = None

    @model_validator(mode="before")
    @classmethod
    def _read_file(cls, value: object) -> object:
        return with_secret(value, "key")


RESERVED_ISSUER_NAMES: Final = ("key", "client")
"""Prefixes that caller names already use, so issuers cannot have these names."""


class IssuerSettings(Section):
    """A trusted issuer of JWTs for programs.

    Its `name` becomes the prefix of all caller and group names in its tokens.
    """

    name: str = Field(pattern=r"^[a-z0-9][a-z0-9._-]{0,63}$")
    issuer: IssuerUrl = Field(min_length=1)
    audiences: tuple[str, ...] = Field(min_length=1)
    name_claim: str = "sub"
    groups_claim: str = "groups"

    @model_validator(mode="after")
    def _check_name_not_reserved(self) -> IssuerSettings:
        if self.name in RESERVED_ISSUER_NAMES:
            raise ValueError(f"{self.name!r} is reserved for other callers; choose another name")
        return self


class OidcSettings(Section):
    """The OpenID Connect provider that logs users in and issues JWTs for programs.

    `roles` maps the provider's groups to roles that apply in all namespaces. Login redirects may
    only go to `return_to`, `notifications.console_url` and loopback addresses.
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
    def _check_consistency(self) -> OidcSettings:
        if bool(self.issuer) != bool(self.client_id):
            raise ValueError(
                "issuer and client_id must be set together; get both from the identity provider"
            )
        if "openid" not in self.scopes:
            raise ValueError("scopes must include openid; for example, [openid, profile, email]")
        names = [issuer.name for issuer in self.issuers]
        urls = [self.issuer, *(issuer.issuer for issuer in self.issuers)]
        if len(set(names)) < len(names) or len(set(urls)) < len(urls):
            raise ValueError(
                "an issuer is listed twice; give each issuer one entry and a unique name"
            )
        return self


class AuthSettings(Section):
    """Whether the API is open to everyone or requires an API key or a session.

    `none` is refused unless every listener is on loopback. If `type` is not set, a node that
    listens on other addresses requires authentication. With `none`, only the node's own user,
    root and `trusted_users` can read or change anything. Without a Raft secret, only they can run
    a peer.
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
        """Whether every local user is trusted, because `trusted_users` contains `*`."""
        return "*" in self.trusted_users

    def trusted_uids(self) -> tuple[int, ...]:
        """Return the uids of `trusted_users`."""
        return tuple(_uid(user) for user in self.trusted_users if user != "*")


def _uid(user: str) -> int:
    try:
        return int(user) if user.isdecimal() else pwd.getpwnam(user).pw_uid
    except KeyError:
        raise ValueError(f"{user!r} is not a user of this machine; use a name or a uid") from None
