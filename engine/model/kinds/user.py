"""Users: their identities and the roles that they hold outside of teams."""

from __future__ import annotations

import re
from typing import Annotated, ClassVar, Final

from pydantic import AfterValidator, Field

from engine.core.ids import Instant
from engine.core.value import Record
from engine.model.kinds import Spec, kind

Roles = Annotated[
    tuple[str, ...],
    Field(
        max_length=100,
        description="The roles granted, such as viewer, developer or a custom role.",
    ),
]
Namespaces = Annotated[
    tuple[str, ...],
    Field(
        max_length=1_000,
        description="The namespaces in which the roles apply. If empty, they apply everywhere.",
    ),
]


_SHA_256: Final = re.compile(r"[0-9a-f]{64}")


def _normalize_certificate(text: str) -> str:
    """Normalize a SHA-256 from `openssl x509` to lower case without colons; keep names."""
    plain = text.replace(":", "").lower()
    return plain if _SHA_256.fullmatch(plain) else text


Certificate = Annotated[
    str,
    AfterValidator(_normalize_certificate),
    Field(
        max_length=500,
        description=(
            "A client certificate that authenticates instead of an API key. Identify it by "
            "its common name, an alternative name (DNS, email, URI) or its SHA-256."
        ),
    ),
]


Account = Annotated[str, Field(max_length=200, pattern=r"^(slack|teams):[\w-]+/[\w-]+$")]


@kind("user", plural="users", is_global=True, guard="admin:users")
class UserSpec(Spec):
    """A person who can log in. Team membership grants additional roles."""

    also_in_names: ClassVar[str] = "@+"  # many identity providers use email addresses as user names

    title: Annotated[str, Field(max_length=200)] = ""
    """The user's full name."""
    email: Annotated[str, Field(max_length=320)] = ""
    """The user's email address."""
    roles: Roles = ()
    namespaces: Namespaces = ()
    certificate: Certificate = ""
    chat: Annotated[tuple[Account, ...], Field(max_length=100)] = ()
    """The chat accounts from which the user runs Chronos commands, such as slack:T0123/U0456.
    Chronos replies to unknown chat users with the value to enter here."""
    sso_subject: Annotated[str, Field(max_length=255)] = ""
    """The user's ID at the identity provider. If it is empty, the user is bound to the ID that
    first logs in with this name. An administrator's first login needs it."""
    sso_binding_version: Annotated[int, Field(ge=0, le=1_000_000_000)] = 0
    """Increase this number to reset the single sign-on binding, so that the next login with this
    name is bound."""
    enabled: bool = True
    """Whether the user can log in and use their roles."""


class Identity(Record, frozen=True, kw_only=True):
    """The single sign-on binding and last known groups of a user or service client.

    Attributes:
        issuer: the issuer that `subject` belongs to.
        subject: the user's immutable ID. Empty for service clients and for users not yet bound.
        is_named: whether the name is more than the subject itself, and so survives a rename.
        groups: the groups that gave a role when they were last presented, sorted.
        issued_us: when the token that presented `groups` was issued.
        alias: the user name that earlier releases gave a service client; its roles still apply.
    """

    issuer: str = ""
    subject: str = ""
    is_named: bool = False
    groups: tuple[str, ...] = ()
    issued_us: Instant = 0
    alias: str = ""
