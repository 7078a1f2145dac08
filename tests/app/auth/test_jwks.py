"""Tests for validating an issuer's tokens and caching its signing keys."""

from __future__ import annotations

import time
from collections.abc import Iterator
from types import SimpleNamespace

import jwt
import pytest
from cryptography.hazmat.primitives.asymmetric import ec

from app.auth.jwks import CACHE_TTL_US, PAUSE_US, REFRESH_US, Issuer, IssuerUnavailable, Untrusted
from tests.kit.provider import Signer

CLOCK = SimpleNamespace(at=10**12, monotonic_us=lambda: CLOCK.at)
REQUESTS_PER_FETCH = 2
"""One request for the discovery document and one for the keys."""


@pytest.fixture(scope="module")
def serving() -> Iterator[Signer]:
    signer = Signer()
    yield signer
    signer.stop()


@pytest.fixture
def signer(serving: Signer) -> Signer:
    serving.asked, serving.is_up, serving.names_keys = 0, True, True
    return serving


@pytest.fixture
def issuer(signer: Signer) -> Issuer:
    return Issuer(signer.url, CLOCK)


async def read(issuer: Issuer, token: str) -> str:
    """Return a token's subject, or the reason why the token was rejected."""
    try:
        return (await issuer.claims(token, ["chronos"], 60))["sub"]
    except Untrusted as error:
        return str(error)


async def test_token_needs_a_valid_signature_issuer_audience_and_time(
    signer: Signer, issuer: Issuer
) -> None:
    now = int(time.time())
    assert await read(issuer, signer.token()) == "ann"
    assert await read(issuer, signer.token(exp=now - 30)) == "ann", "clocks may differ by a minute"
    assert await read(issuer, signer.token(exp=now - 90)) == "the token has expired"
    assert await read(issuer, signer.token(nbf=now + 90)) == "the token is not valid yet"
    assert (
        await read(issuer, signer.token(aud=["other"]))
        == "the token is intended for a different audience"
    )
    assert (
        await read(issuer, signer.token(iss="https://other.test"))
        == "the token comes from a different issuer"
    )
    assert "missing" in await read(issuer, signer.token(exp=None))
    assert await read(issuer, "a.b.c") == "the token is not a signed JWT"
    forged = signer.token(key=ec.generate_private_key(ec.SECP256R1()))
    assert await read(issuer, forged) == f"the token is not signed by {signer.url}"


async def test_only_asymmetric_algorithms_are_accepted(signer: Signer, issuer: Issuer) -> None:
    claims = jwt.decode(signer.token(), options={"verify_signature": False})
    secret = jwt.Key.load("a-secret-that-nobody-else-should-know", "HS256")
    for algorithm, key in (("HS256", secret), ("none", None)):
        token = jwt.encode(claims, key, algorithm, headers={"kid": signer.name})
        assert "not accepted" in await read(issuer, token)
    assert signer.asked == REQUESTS_PER_FETCH


async def test_new_key_is_fetched_and_bad_tokens_do_not_cause_repeated_fetches(
    signer: Signer, issuer: Issuer
) -> None:
    old = signer.token()
    assert await read(issuer, old) == "ann"
    signer.rotate()
    assert await read(issuer, signer.token()) == "ann"
    assert signer.asked == 2 * REQUESTS_PER_FETCH
    for _ in range(20):
        assert "does not identify a signing key" in await read(issuer, old)
    assert signer.asked == 3 * REQUESTS_PER_FETCH
    signer.rotate()
    assert "does not identify a signing key" in await read(issuer, signer.token())
    CLOCK.at += PAUSE_US
    assert await read(issuer, signer.token()) == "ann"


async def test_key_without_an_id_is_found_and_can_be_rotated(
    signer: Signer, issuer: Issuer
) -> None:
    signer.names_keys = False
    assert await read(issuer, signer.token()) == "ann"
    signer.rotate()
    assert await read(issuer, signer.token()) == "ann"


async def test_cached_keys_survive_an_outage_for_a_day(signer: Signer, issuer: Issuer) -> None:
    token = signer.token()
    assert await read(issuer, token) == "ann"
    signer.is_up = False
    CLOCK.at += REFRESH_US
    requests_before = signer.asked
    for _ in range(5):
        assert await read(issuer, token) == "ann"
    assert signer.asked == requests_before + 1
    CLOCK.at += CACHE_TTL_US
    with pytest.raises(IssuerUnavailable, match="does not answer"):
        await issuer.claims(token, ["chronos"], 60)
