"""Determines the user or service client, and its groups, from an identity provider token."""

from __future__ import annotations

from collections.abc import Mapping
from contextlib import suppress
from functools import reduce
from typing import Any, Final, NamedTuple

from app.auth.jwks import Issuer, Json, Untrusted
from app.config.auth import IssuerSettings, OidcSettings
from engine.core.clock import SECOND_US
from engine.core.ids import Instant
from engine.core.lazy_imports import jwt

CLIENT_PREFIX: Final = "client:"
"""Prefix of the names of service clients that authenticate through the identity provider."""
NAME_LENGTH_MAX: Final = 200
SUBJECT_LENGTH_MAX: Final = 255
_NAME_CLAIMS: Final = ("preferred_username", "email", "sub")
_ACCESS_TOKEN_TYPES: Final = ("at+jwt", "application/at+jwt")
"""Values of the JWT `typ` header that mark an access token."""
_ID_TOKEN_CLAIMS: Final = frozenset({"nonce", "at_hash", "c_hash", "events"})
"""Claims that mark an ID token or logout token, as opposed to an access token."""


class Principal(NamedTuple):
    """The user or service client that a token describes.

    Only the names of clients contain a colon.

    Attributes:
        subject: a user's immutable ID at `issuer`. Empty for a client, whose name is its ID.
        is_named: false for a user whose token has no name besides the subject.
        issued_us: when the token was issued; 0 if the token does not say.
        alias: the user name that earlier releases gave this client.
        has_groups_overage: whether the provider omitted the groups because there are too many.
    """

    name: str
    groups: tuple[str, ...] = ()
    issuer: str = ""
    subject: str = ""
    is_named: bool = False
    issued_us: Instant = 0
    alias: str = ""
    has_groups_overage: bool = False


class TokenVerifier:
    """Verifies the bearer tokens (JWTs) that API clients present.

    Args:
        settings: the trusted issuers and accepted audiences.
        issuers: every trusted issuer, keyed by URL.
    """

    def __init__(self, settings: OidcSettings, issuers: Mapping[str, Issuer]):
        self._settings = settings
        self._issuers = issuers
        self._other_issuers = {issuer.issuer: issuer for issuer in settings.issuers}

    async def read(self, token: str) -> Principal:
        """Verify an access token and return its principal.

        Raises:
            Untrusted: the token is not a valid access token for this cluster.
        """
        issuer = _issuer_of(token)
        extra_issuer, settings = self._other_issuers.get(issuer), self._settings
        audiences = extra_issuer.audiences if extra_issuer else settings.audiences
        if issuer not in self._issuers or not audiences:
            raise Untrusted(
                "the auth.oidc configuration does not trust the token's issuer for API access"
            )
        skew_s = settings.clock_skew_us / SECOND_US
        claims = await self._issuers[issuer].claims(token, audiences, skew_s)
        if not _is_access_token(claims, jwt.get_unverified_header(token)):
            raise Untrusted(
                "the token is an ID token, which gives no access to the API; send an access token"
            )
        return (
            _external_principal(claims, extra_issuer)
            if extra_issuer
            else client_or_user(claims, settings)
        )


def client_or_user(claims: Json, settings: OidcSettings) -> Principal:
    """Return the user or service client for an access token from the main identity provider."""
    client, alias = claims.get("client_id", claims.get("azp")), ""
    if claims["sub"] != client:  # RFC 9068 makes them equal for a client; most vendors do not
        client = client or claims.get("cid") or claims.get("appid")
        if not isinstance(client, str) or not _is_service_token(claims, client):
            return person_of(claims, settings)
        with suppress(Untrusted):
            alias = person_of(claims, settings).name
    name = CLIENT_PREFIX + _validate_name(client)
    groups = (name, *_own_groups(claims, settings))
    return _principal(claims, name, groups, settings.groups_claim)._replace(alias=alias)


def _is_service_token(claims: Json, client: str) -> bool:
    """Return whether vendor-specific claims show that a token has a client but no user.

    A user's token names its client too, and users may be able to choose their names. Each test
    therefore includes a claim that only the provider controls.
    """
    subject = claims["sub"]
    # `idtyp` is optional. Without it, only an application's `sub` equals its `oid`.
    is_application = "tid" in claims and subject == claims.get("oid")
    is_entra = "scp" not in claims and claims.get("idtyp", is_application and "app") == "app"
    is_okta = subject == claims.get("cid") and "uid" not in claims
    # Auth0's RFC 9068 profile has no `gty`; the subjects of its users begin with a connection.
    grant = claims.get("gty", "client-credentials")
    is_auth0 = (
        "cid" not in claims and subject == f"{client}@clients" and grant == "client-credentials"
    )
    # Keycloak adds `client_id` (once `clientId`) and `clientHost` for service accounts.
    username = claims.get("preferred_username")
    is_keycloak = (
        claims.get("typ") == "Bearer"
        and client == claims.get("client_id", claims.get("clientId"))
        and (
            username == f"service-account-{client.lower()}" if username else "clientHost" in claims
        )
    )
    return is_entra or is_okta or is_auth0 or is_keycloak


def person_of(claims: Json, settings: OidcSettings) -> Principal:
    """Return the user that the identity provider's claims describe.

    Raises:
        Untrusted: no claim holds a valid user name, or the subject is missing.
    """
    name = name_in(claims, settings.name_claim)
    if ":" in name:
        raise Untrusted(
            f"the token has the user name {name[:60]!r}, but only names of service clients may "
            "contain a colon"
        )
    claim = settings.subject_claim or _subject_claim(claims, name)
    subject = claims.get(claim)
    if not isinstance(subject, str) or not 0 < len(subject) <= SUBJECT_LENGTH_MAX:
        raise Untrusted(
            f"the token has no usable user ID in the claim {claim}; see auth.oidc.subject_claim"
        )
    person = _principal(claims, name, _own_groups(claims, settings), settings.groups_claim)
    is_named = name != subject or name in (claims.get("preferred_username"), claims.get("email"))
    return person._replace(subject=subject, is_named=is_named)


def _subject_claim(claims: Json, name: str) -> str:
    """Return the claim that identifies a user consistently in ID tokens and access tokens."""
    if "cid" in claims and "uid" in claims:
        return "uid"  # in Okta's access tokens, `sub` is the login name
    if "tid" in claims and "oid" in claims and name != claims["sub"]:
        return "oid"  # Entra's `sub` differs per application, so it serves only as its own name
    return "sub"


def _principal(claims: Json, name: str, groups: tuple[str, ...], groups_claim: str) -> Principal:
    elsewhere = _inside(claims.get("_claim_names"), groups_claim)
    is_omitted = elsewhere or (groups_claim == "groups" and claims.get("hasgroups"))
    return Principal(
        name,
        groups,
        issuer=claims["iss"],
        issued_us=max(int(claims.get("iat", claims.get("nbf", 0))), 0) * SECOND_US,
        has_groups_overage=bool(is_omitted) and groups_claim not in claims,
    )


def name_in(claims: Json, claim: str = "") -> str:
    """Return the name in a given claim, or else in the first standard claim that is set.

    Unverified email addresses are ignored, because anyone could claim them.

    >>> name_in({"sub": "17", "email": "ann@example.org", "email_verified": False})
    '17'

    Raises:
        Untrusted: the token has no usable name.
    """
    for candidate in (claim,) if claim else _NAME_CLAIMS:
        is_anybodys = candidate == "email" and claims.get("email_verified") in (False, "false")
        if claims.get(candidate) and not is_anybodys:
            return _validate_name(claims[candidate])
    searched = claim or ", ".join(_NAME_CLAIMS)
    raise Untrusted(f"the token has no user name in {searched}; see auth.oidc.name_claim")


def groups_in(claims: Json, claim: str) -> tuple[str, ...]:
    """Return the groups listed in a claim.

    If no claim has the exact name, dots in the name select nested claims.

    >>> groups_in({"realm_access": {"roles": ["ops"]}}, "realm_access.roles")
    ('ops',)
    """
    value = claims.get(claim)
    if value is None:
        value = reduce(_inside, claim.split("."), claims)
    listed = [value] if isinstance(value, str) else value
    return tuple(filter(_is_text, listed)) if isinstance(listed, list) else ()


def _external_principal(claims: Json, issuer: IssuerSettings) -> Principal:
    """Return the principal for a token from an additional issuer.

    Its name and groups are prefixed, so that they never collide with those of the main provider.
    """
    name = f"{issuer.name}:{name_in(claims, issuer.name_claim)}"
    groups = (f"{issuer.name}:{group}" for group in groups_in(claims, issuer.groups_claim))
    return _principal(claims, name, (name, *groups), issuer.groups_claim)


def _own_groups(claims: Json, settings: OidcSettings) -> tuple[str, ...]:
    """Return a token's groups, excluding names reserved for clients and other issuers."""
    reserved = (CLIENT_PREFIX, *(f"{issuer.name}:" for issuer in settings.issuers))
    groups = groups_in(claims, settings.groups_claim)
    return tuple(group for group in groups if not group.startswith(reserved))


def _validate_name(name: object) -> str:
    if not isinstance(name, str) or not name.isprintable() or name != name.strip():
        raise Untrusted("the user name in the token is not plain printable text")
    if len(name) > NAME_LENGTH_MAX:
        raise Untrusted(f"the user name in the token has more than {NAME_LENGTH_MAX} characters")
    return name


def _issuer_of(token: str) -> str:
    """Return a token's `iss` claim without verifying the token."""
    try:
        return str(jwt.decode(token, options={"verify_signature": False}).get("iss"))
    except jwt.PyJWTError:
        raise Untrusted("the token is not a signed JWT") from None


def _is_access_token(claims: Json, header: Json) -> bool:
    """Return whether a JWT is an access token, as opposed to an ID token."""
    kind = str(header.get("typ", "JWT")).lower()
    # Keycloak marks access tokens with this claim
    if kind in _ACCESS_TOKEN_TYPES or claims.get("typ") == "Bearer":
        return True
    return kind == "jwt" and "typ" not in claims and not _ID_TOKEN_CLAIMS & claims.keys()


def _inside(value: Any, key: str) -> Any:
    return value.get(key) if isinstance(value, Mapping) else None


def _is_text(value: object) -> bool:
    return isinstance(value, str)
