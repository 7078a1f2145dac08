"""Diagnoses why a webhook signature is rejected, by trying common mistakes one by one.

The request's signature, and the one that the user's own program computed, are compared with the
signature that each mistake would produce. The mistake that matches is the cause.
"""

from __future__ import annotations

import hmac
import json
from base64 import b64decode, b64encode
from collections.abc import Callable, Iterator, Mapping
from contextlib import suppress
from typing import Any, Final, NamedTuple
from urllib.parse import parse_qs, parse_qsl, unquote_plus, urlencode

from engine.core.clock import SECOND_US
from engine.core.ids import Instant
from engine.model.events.signatures import (
    AGE_S_MAX,
    SCHEMES,
    Hook,
    Scheme,
    SignatureParts,
    constant_time_equal,
    is_fresh,
)

MAX_BODY_BYTES_FOR_VARIANTS: Final = 1 << 20
"""Largest body for which alternative encodings are tried when diagnosing a signature."""
MILLISECOND_TIMESTAMP_DIGITS: Final = 13
"""Number of digits in a Unix timestamp in milliseconds."""


class SignatureProblem(NamedTuple):
    """One problem with a webhook signature: a machine-readable cause, a description and a fix."""

    cause: str
    what: str
    remedy: str


class Diagnosis(NamedTuple):
    """Whether a webhook request is validly signed and, if not, why.

    `expected` is the signature that the request should carry, and `age_s` is the request's age.
    """

    is_signed: bool
    reasons: tuple[SignatureProblem, ...] = ()
    expected: str = ""
    age_s: int | None = None


class SigningMistake(NamedTuple):
    """The key or body that a common signing mistake would use, with a description and a fix."""

    value: bytes
    what: str = ""
    remedy: str = ""


def diagnose(sender: str, secret: str, hook: Hook, now: Instant, computed: str = "") -> Diagnosis:
    """Check a webhook request's signature and explain why it is invalid, if it is.

    Args:
        sender: the signature scheme, one of `SCHEMES`.
        secret: the signing secret.
        hook: the request.
        now: the time at which the request is checked or was received.
        computed: the signature that the user's own program computed for the request.
    """
    scheme = SCHEMES[sender]
    signature = scheme.parse_signature(hook)
    reasons = [*_header_problems(sender, scheme, hook, signature)]
    age_s = now // SECOND_US - int(signature.at) if _is_unix_seconds(signature.at) else None
    try:
        key = scheme.key(secret)
    except ValueError:
        remedy = "copy the whole secret from the sender's settings; it begins with whsec_"
        reasons.append(SignatureProblem("secret", "the secret is not a base64-encoded key", remedy))
        key = b""
    expected = scheme.digest(key, scheme.message(signature, hook.body)) if key else ""
    is_right = any(constant_time_equal(digest, expected) for digest in signature.digests) and bool(
        expected
    )
    if signature.digests and not is_right:
        mistake = _find_mistake(scheme, secret, hook, signature, signature.digests)
        reasons.append(mistake or _unexplained_mismatch(hook))
    if age_s is not None and not is_fresh(signature.at, now):
        reasons.append(_clock_problem(age_s))
    if computed:
        reasons += _check_computed_signature(
            scheme, secret, hook, signature, computed.strip(), expected
        )
    written = f"{scheme.prefix}{expected}" if expected else ""
    is_signed = is_right and (not scheme.at or is_fresh(signature.at, now))
    return Diagnosis(is_signed, tuple(reasons), written, age_s)


def senders_of(hook: Hook) -> list[str]:
    """Return the senders whose signature headers are present in a webhook request."""
    return [name for name, scheme in SCHEMES.items() if scheme.parse_signature(hook).digests]


# ---- headers -------------------------------------------------------------------------------------


def _header_problems(
    sender: str, scheme: Scheme, hook: Hook, signature: SignatureParts
) -> Iterator[SignatureProblem]:
    """Yield the signature problems that can be found from the request headers alone."""
    text = hook.get_header(scheme.header.lower())
    other_senders = [SCHEMES[name].title for name in senders_of(hook) if name != sender]
    if not text:
        if other_senders:
            problem = (
                f"the request has no {scheme.header} header, but it has a {other_senders[0]} "
                "signature"
            )
            yield SignatureProblem("header", problem, f"verify it as a {other_senders[0]} webhook")
        elif sender == "github" and hook.get_header("x-hub-signature"):
            problem = "the request has only the older X-Hub-Signature header, which uses SHA-1"
            yield SignatureProblem(
                "header", problem, "let the X-Hub-Signature-256 header through, and verify that one"
            )
        else:
            remedy = (
                f"set the secret in {scheme.title} too; if it is already set, check "
                "whether a proxy drops headers"
            )
            yield SignatureProblem("header", f"the request has no {scheme.header} header", remedy)
    elif not signature.digests:
        problem = f"{scheme.header} has no part that begins with {scheme.prefix}"
        if scheme.separator == " " and "v1a," in text:
            problem = (
                "the request is signed with a private key (v1a), so a shared secret cannot "
                "verify it"
            )
            yield SignatureProblem("header", problem, "verify it with the public key (whpk_...)")
        else:
            yield SignatureProblem(
                "header", problem, "make sure that the header arrives complete and unmodified"
            )
    for name in filter(None, (scheme.at if scheme.at != "t" else "", scheme.identity)):
        if text and not hook.get_header(name.lower()):
            problem = f"the request has no {name} header, which is part of the signed content"
            yield SignatureProblem(
                "header", problem, "make sure that all of the sender's headers are forwarded"
            )
    if scheme.at and signature.at and not _is_unix_seconds(signature.at):
        problem = f"the timestamp {signature.at[:40]!r} is not in seconds since 1970"
        is_fine = signature.at.isdecimal() and len(signature.at) == MILLISECOND_TIMESTAMP_DIGITS
        yield SignatureProblem(
            "clock", problem + (", but in milliseconds" if is_fine else ""), "send seconds"
        )


def _is_unix_seconds(text: str) -> bool:
    return text.isascii() and text.isdecimal() and len(text) < MILLISECOND_TIMESTAMP_DIGITS


def _clock_problem(age_s: int) -> SignatureProblem:
    if age_s < 0:
        problem = (
            f"the request's timestamp is {-age_s:,} s in the future, according to this "
            "machine's clock"
        )
        return SignatureProblem(
            "clock", problem, "synchronize the clocks of both machines with NTP"
        )
    problem = (
        f"the request was signed {age_s:,} s before it was checked, but a signature is only "
        f"valid for {AGE_S_MAX} s"
    )
    remedy = (
        "verify requests on arrival, with a clock synchronized by NTP; a redelivered request "
        "gets a new signature"
    )
    return SignatureProblem("clock", problem, remedy)


# ---- common mistakes -----------------------------------------------------------------------------


def _find_mistake(
    scheme: Scheme, secret: str, hook: Hook, signature: SignatureParts, digests: tuple[str, ...]
) -> SignatureProblem | None:
    """Return the signing mistake that produces one of `digests`, or None.

    Single mistakes are tried before combinations of a key mistake and a body mistake.
    """
    keys = [*_key_variants(scheme, secret)]
    bodies = (
        [*_body_variants(hook)]
        if len(hook.body) <= MAX_BODY_BYTES_FOR_VARIANTS
        else [SigningMistake(hook.body)]
    )
    pairs = sorted(
        ((key, body) for key in keys for body in bodies),
        key=lambda pair: bool(pair[0].what) + bool(pair[1].what),
    )
    bare_digests = {_strip_prefix(digest) for digest in digests}
    for key, body in pairs:
        message = scheme.message(signature, body.value)
        mac = hmac.digest(key.value, message, "sha256")
        if {mac.hex(), b64encode(mac).decode()} & bare_digests:
            cause = "secret" if key.what else "body"
            both = filter(None, (key, body))
            mistakes = [guess for guess in both if guess.what]
            if not mistakes:
                forms = ("hexadecimal", "base64")[:: -1 if scheme.is_base64 else 1]
                problem = f"the digest is correct, but written in {forms[1]} instead of {forms[0]}"
                return SignatureProblem(
                    "header", problem, f"encode the digest the way {scheme.title} does"
                )
            problem = ", and ".join(mistake.what for mistake in mistakes)
            return SignatureProblem(
                cause, problem, "; ".join(mistake.remedy for mistake in mistakes)
            )
    return None


def _strip_prefix(digest: str) -> str:
    """Remove any signature scheme prefix from a digest."""
    for scheme in SCHEMES.values():
        digest = digest.removeprefix(scheme.prefix) if scheme.prefix else digest
    return digest


def _key_variants(scheme: Scheme, secret: str) -> Iterator[SigningMistake]:
    """Yield the correct signing key, then the keys that common mistakes would derive."""
    exact_copy_remedy = "use the secret exactly as the sender shows it"
    with suppress(ValueError):
        yield SigningMistake(scheme.key(secret))
    trimmed = secret.strip().strip("\"'")
    if trimmed != secret:
        problem = (
            "this secret has spaces, a line break or quotes around it that the sender's "
            "secret does not have"
        )
        yield SigningMistake(trimmed.encode(), problem, exact_copy_remedy)
    yield SigningMistake(
        f"{secret}\n".encode(), "the signer's secret ends in a line break", exact_copy_remedy
    )
    bare = trimmed.removeprefix("whsec_")
    if scheme.is_packed:
        problem = "the text of the secret was used as the key"
        remedy = "base64-decode the part after whsec_ and use those bytes as the key"
        yield SigningMistake(trimmed.encode(), problem, remedy)
        yield SigningMistake(bare.encode(), f"{problem}, without whsec_", remedy)
        return
    if bare != trimmed:
        problem = "the secret was used without whsec_"
        yield SigningMistake(
            bare.encode(), problem, f"{scheme.title} signs with the whole secret, including whsec_"
        )
    remedy = f"{scheme.title} signs with the text of the secret, without decoding it"
    for name, decode in _DECODERS.items():
        try:
            yield SigningMistake(decode(bare), f"the secret was decoded from {name} first", remedy)
        except ValueError:
            continue


_DECODERS: Final[Mapping[str, Callable[[str], bytes]]] = {
    "base64": lambda text: b64decode(text + "=" * (-len(text) % 4), validate=True),
    "hexadecimal": bytes.fromhex,
}
_USE_RAW_BODY: Final = (
    "sign and verify the raw bytes of the body, before anything parses or rewrites them"
)
_JSON_STYLES: Final[Mapping[str, Mapping[str, Any]]] = {
    "without spaces": {"separators": (",", ":"), "ensure_ascii": False},
    "without spaces, and with \\u escapes": {"separators": (",", ":")},
    "with spaces": {"ensure_ascii": False},
    "with spaces, and with \\u escapes": {},
    "on multiple lines, indented by 2": {"indent": 2, "ensure_ascii": False},
    "on multiple lines, indented by 4": {"indent": 4, "ensure_ascii": False},
    "with sorted keys, without spaces": {"separators": (",", ":"), "sort_keys": True},
    "with sorted keys and spaces": {"sort_keys": True},
}
"""JSON formatting styles used by the libraries of common languages."""


def _body_variants(hook: Hook) -> Iterator[SigningMistake]:
    """Yield the request body, then the variants of it that may have been signed by mistake."""
    body = hook.body
    yield SigningMistake(body)
    if not body:
        return
    read = "the body had already been read, so nothing was left of it"
    yield SigningMistake(
        b"",
        f"an empty body was signed: {read}",
        "save the bytes when the body is first read, and reuse them",
    )
    for variant, form in (
        ("without its trailing line break", body.rstrip(b"\r\n")),
        ("with an added trailing line break", body + b"\n"),
        ("with Unix line endings", body.replace(b"\r\n", b"\n")),
        ("with Windows line endings", body.replace(b"\r\n", b"\n").replace(b"\n", b"\r\n")),
        ("in base64", b64encode(body)),
        ("after being decoded with the wrong character encoding", body.decode("latin-1").encode()),
        ("after its invalid UTF-8 bytes were replaced", body.decode(errors="replace").encode()),
    ):
        if form != body:
            yield SigningMistake(form, f"the body was signed {variant}", _USE_RAW_BODY)
    if "urlencoded" in hook.get_header("content-type"):
        yield from _form_variants(body.decode(errors="replace"))
    try:
        value = json.loads(body)
    except ValueError, RecursionError:
        return
    for style, options in _JSON_STYLES.items():
        text = json.dumps(value, **options)
        variant = f"the body was signed after its JSON was parsed and reserialized, {style}"
        yield SigningMistake(text.encode(errors="replace"), variant, _USE_RAW_BODY)


def _form_variants(text: str) -> Iterator[SigningMistake]:
    """Yield the variants of a URL-encoded form body that parsing it may have produced."""
    inner = parse_qs(text).get("payload", [""])[0]
    for variant, form in (
        ("only its payload field was", inner),
        ("it was decoded before it was", unquote_plus(text)),
        ("it was parsed and re-encoded before it was", urlencode(parse_qsl(text))),
    ):
        if form != text:
            yield SigningMistake(
                form.encode(), f"the body is a form, and {variant} signed", _USE_RAW_BODY
            )


def _unexplained_mismatch(hook: Hook) -> SignatureProblem:
    """Return the likely reason for a signature mismatch that no common mistake explains."""
    length = hook.get_header("content-length")
    if length.isdecimal() and int(length) != len(hook.body):
        problem = f"the body has {len(hook.body):,} bytes, but {int(length):,} were sent"
        return SignatureProblem("body", problem, _USE_RAW_BODY)
    problem = "the request is signed with another secret, or its body was modified in transit"
    remedy = (
        "compare the secret with the one that the sender shows for this endpoint: each "
        "endpoint has its own secret, and so do test mode and live mode"
    )
    return SignatureProblem("secret", problem, remedy)


def _check_computed_signature(
    scheme: Scheme, secret: str, hook: Hook, signature: SignatureParts, computed: str, expected: str
) -> Iterator[SignatureProblem]:
    """Yield the mistakes that explain the signature computed by the user's own program."""
    if expected and constant_time_equal(_strip_prefix(computed), expected):
        if computed != f"{scheme.prefix}{expected}":
            problem = f"your program computes the correct digest, but {scheme.header} writes it "
            yield SignatureProblem(
                "program",
                f"{problem}as {scheme.prefix}...",
                "compare both values in the same format",
            )
        return
    mistake = _find_mistake(scheme, secret, hook, signature, (computed,))
    if mistake is None and scheme.before:
        alone = scheme._replace(before="")
        mistake = _find_mistake(alone, secret, hook, signature, (computed,))
        body_digest = alone.digest(scheme.key(secret), hook.body) if expected else ""
        if mistake or constant_time_equal(_strip_prefix(computed), body_digest):
            problem = "only the body is signed" + (f", and {mistake.what}" if mistake else "")
            before = scheme.before.format(at="TIME", identity="ID")
            mistake = SignatureProblem("program", problem, f"sign {before}BODY")
    if mistake is None:
        problem = "your program's signature matches neither this body nor this secret"
        yield SignatureProblem(
            "program",
            problem,
            "make your program print the lengths of the body and the secret that it uses",
        )
    else:
        yield SignatureProblem("program", f"in your program, {mistake.what}", mistake.remedy)
