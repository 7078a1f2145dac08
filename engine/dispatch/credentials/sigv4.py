"""AWS Signature Version 4, which authenticates requests to AWS and compatible services.

It does not use botocore, so that access keys work without an extra. Tests compare the two.
"""

from __future__ import annotations

import hmac
import posixpath
import re
from collections.abc import Mapping
from hashlib import sha256
from typing import Final, NamedTuple
from urllib.parse import quote, unquote

ALGORITHM: Final = "AWS4-HMAC-SHA256"
REGION: Final = r"[a-z]{2}(?:-[a-z]+)+-[0-9]+"
_HOST: Final = re.compile(
    rf"((?:.+\.)?[a-z0-9-]+)\.({REGION})\.(?:amazonaws\.com(?:\.cn)?|api\.aws|on\.aws)"
)
_SCOPE: Final = re.compile(r"([a-z0-9-]+)/([a-z0-9-]+)")


class AwsCredentials(NamedTuple):
    """An AWS access key, with the region and service that it signs requests for."""

    key_id: str
    secret: str
    region: str
    service: str


def aws_credentials_for(key_id: str, secret: str, scope: str, host: str) -> AwsCredentials:
    """Return the AWS credentials, region and service for signing a request to a host.

    `scope` gives `region/service` for hosts whose name does not contain them.

    >>> aws_credentials_for("", "", "", "x1.execute-api.eu-west-1.amazonaws.com")[2:]
    ('eu-west-1', 'execute-api')

    Raises:
        ValueError: neither the scope nor the host name gives the region and service.
    """
    if match := _SCOPE.fullmatch(scope):
        return AwsCredentials(key_id, secret, match[1], match[2])
    if scope or not (match := _HOST.fullmatch(host)):
        hint = "set them as the connection's scope, such as eu-west-1/sqs"
        raise ValueError(f"cannot determine the AWS region and service of {host}: {hint}")
    from engine.dispatch.credentials.signing_names import signing_name  # few nodes need it

    return AwsCredentials(key_id, secret, match[2], signing_name(match[1]))


def authorization(
    access: AwsCredentials,
    method: str,
    path: str,
    query: str,
    headers: Mapping[str, str],
    digest: str,
) -> str:
    """Return the value of the SigV4 Authorization header for a request.

    Args:
        access: the credentials to sign with.
        method: the HTTP method.
        path: the path exactly as it is sent.
        query: the query string as it is sent, without the question mark.
        headers: the headers to sign, by lower-case name, including `x-amz-date`.
        digest: the SHA-256 of the body, in hexadecimal.
    """
    timestamp = headers["x-amz-date"]
    names = sorted(headers)
    signed = ";".join(names)
    lines = [f"{name}:{' '.join(headers[name].split())}" for name in names]
    parts = [
        method,
        _canonical_path(path, access.service),
        _canonical_query(query),
        *lines,
        "",
        signed,
        digest,
    ]
    scope = f"{timestamp[:8]}/{access.region}/{access.service}/aws4_request"
    string_to_sign = "\n".join(
        [ALGORITHM, timestamp, scope, sha256("\n".join(parts).encode()).hexdigest()]
    )
    key = f"AWS4{access.secret}".encode()
    for part in scope.split("/"):
        key = hmac.digest(key, part.encode(), "sha256")
    signature = hmac.digest(key, string_to_sign.encode(), "sha256").hex()
    credential = f"{ALGORITHM} Credential={access.key_id}/{scope}"
    return f"{credential}, SignedHeaders={signed}, Signature={signature}"


def _canonical_path(path: str, service: str) -> str:
    """Return the canonical SigV4 path: encoded once for S3, and twice for other services."""
    if service == "s3":
        return quote(unquote(path), safe="/~") or "/"
    normalized = posixpath.normpath(path or "/").replace("//", "/")
    if path.endswith("/") and normalized != "/":
        normalized += "/"
    return quote(normalized, safe="/~")


def _canonical_query(query: str) -> str:
    pairs = (pair.partition("=") for pair in query.split("&") if pair)
    encoded = [
        (quote(unquote(name), safe="~"), quote(unquote(value), safe="~"))
        for name, _, value in pairs
    ]
    return "&".join(f"{name}={value}" for name, value in sorted(encoded))
