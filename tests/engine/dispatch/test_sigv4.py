"""AWS Signature Version 4, checked against the test vectors that AWS publishes."""

from __future__ import annotations

import gzip
import re
from hashlib import sha256
from pathlib import Path

import botocore
import pytest
from botocore.auth import SigV4Auth
from botocore.awsrequest import AWSRequest
from botocore.credentials import Credentials

from engine.dispatch.credentials.signing import aws_headers
from engine.dispatch.credentials.sigv4 import AwsCredentials, authorization, aws_credentials_for
from engine.model.connection import Connection

ACCESS = AwsCredentials(
    "AKIDEXAMPLE", "wJalrXUtnFEMI/K7MDENG+bPxRfiCYEXAMPLEKEY", "us-east-1", "service"
)
EMPTY = sha256(b"").hexdigest()
HEADERS = {"host": "example.amazonaws.com", "x-amz-date": "20150830T123600Z"}
VANILLA = "5fa00fa31553b73ebf1942676e86291e8372ff2a2260956d9b8aae1d763fbf31"
SPACED = {"my-header1": " value1", "my-header2": ' "a   b   c"'}
FORM = b"Param1=value1"
BODY = {
    "content-length": "13",
    "content-type": "application/x-www-form-urlencoded",
    "x-amz-content-sha256": sha256(FORM).hexdigest(),
}


@pytest.mark.parametrize(
    ("method", "path", "query", "more", "body", "signature"),
    [
        ("GET", "/", "", {}, b"", VANILLA),
        ("GET", "/./", "", {}, b"", VANILLA),
        (
            *("GET", "/ሴ", "", {}, b""),
            "8318018e0b0f223aa2bbf98705b62bb787dc9c0e678f255a891fd03141be5d85",
        ),
        (
            *("GET", "/example space/", "", {}, b""),
            "652487583200325589f1fba4c7e578f72c47cb61beeca81406b39ddec1366741",
        ),
        (
            *("GET", "//example//", "", {}, b""),
            "9a624bd73a37c9a373b5312afbebe7a714a789de108f0bdfe846570885f57e84",
        ),
        (
            *("GET", "/", "Param2=value2&Param1=value1", {}, b""),
            "b97d918cfa904a5beff61c982a1b6f458b799221646efd99d3219ec94cdf2500",
        ),
        (
            *("GET", "/", "Param-3=Value3&Param=Value2&%E1%88%B4=Value1", {}, b""),
            "371d3713e185cc334048618a97f809c9ffe339c62934c032af5a0e595648fcac",
        ),
        (
            *("GET", "/", "ሴ=bar", {}, b""),
            "2cdec8eed098649ff3a119c94853b13c643bcf08f8b0a1d91e12c9027818dd04",
        ),
        (
            *("GET", "/", "", SPACED, b""),
            "acc3ed3afb60bb290fc8d2dd0098b9911fcaa05412b367055dee359757a9c736",
        ),
        (
            *("POST", "/", "Param1=value1", {}, b""),
            "28038455d6de14eafc1f9222cf5aa6f1a96197d7deb8263271d420d138af7f11",
        ),
        (
            *("POST", "/", "", BODY, FORM),
            "d3875051da38690788ef43de4db0d8f280229d82040bfac253562e56c3f20e0b",
        ),
    ],
)
def test_signatures_match_the_aws_test_vectors(
    method: str, path: str, query: str, more: dict[str, str], body: bytes, signature: str
) -> None:
    digest = sha256(body).hexdigest()
    header = authorization(ACCESS, method, path, query, HEADERS | more, digest)
    scope = "AKIDEXAMPLE/20150830/us-east-1/service/aws4_request"
    assert header.startswith(f"AWS4-HMAC-SHA256 Credential={scope}, SignedHeaders=")
    assert header.endswith(f", Signature={signature}")


@pytest.mark.parametrize(
    ("host", "scope", "found"),
    [
        ("sqs.eu-west-1.amazonaws.com", "", ("eu-west-1", "sqs")),
        ("abc.lambda-url.us-gov-west-1.on.aws", "", ("us-gov-west-1", "lambda")),
        ("b.s3.cn-north-1.amazonaws.com.cn", "", ("cn-north-1", "s3")),
        ("bedrock-runtime-fips.us-east-1.amazonaws.com", "", ("us-east-1", "bedrock")),
        ("a1-ats.iot.eu-west-1.amazonaws.com", "", ("eu-west-1", "iotdata")),
        ("b.s3.dualstack.eu-west-1.amazonaws.com", "", ("eu-west-1", "s3")),
        ("127.0.0.1", "eu-west-1/sqs", ("eu-west-1", "sqs")),
        ("sqs.eu-west-1.amazonaws.com", "eu-west-2/other", ("eu-west-2", "other")),
    ],
)
def test_region_and_service_come_from_the_scope_or_the_host(
    host: str, scope: str, found: tuple[str, str]
) -> None:
    assert aws_credentials_for("id", "secret", scope, host)[2:] == found


@pytest.mark.parametrize("scope", ["", "eu-west-1", "a b/c"])
def test_region_and_service_are_not_guessed(scope: str) -> None:
    with pytest.raises(ValueError, match="region and service"):
        aws_credentials_for("id", "secret", scope, "api.example.com")


def test_the_signing_name_of_every_service_matches_botocore() -> None:
    expected = {}
    for model in Path(botocore.__file__).parent.glob("data/*/*/service-2.json*"):
        with (gzip.open if model.suffix == ".gz" else open)(model, "rb") as file:
            start = file.read(3_000).decode(errors="ignore")  # the metadata comes first
        names = dict(re.findall(r'"(endpointPrefix|signingName)": ?"(.*?)"', start))
        host = f"{names['endpointPrefix']}.eu-west-1.amazonaws.com"
        expected[host] = names.get("signingName", names["endpointPrefix"])
    assert len(expected) > 300
    assert {host: aws_credentials_for("", "", "", host).service for host in expected} == expected


@pytest.mark.parametrize("token", ["", "session/token="])
def test_a_lambda_signature_matches_botocore(token: str) -> None:
    server = Connection("https://lambda.eu-west-1.amazonaws.com", *ACCESS[:2], session_token=token)
    url = server.at("/2015-03-31/functions/arn%3Aaws%3Alambda%3Aeu-west-1%3A1%3Af/invocations")
    headers = {"content-type": "application/json", "x-amz-invocation-type": "Event"}
    sent = headers | aws_headers(server, "POST", url, headers, b"{}", 1_700_000_000_000_000)
    assert sent.get("x-amz-security-token", "") == token
    proof = sent.pop("Authorization")
    request = AWSRequest("POST", url, sent, b"{}")
    request.context["timestamp"] = sent["x-amz-date"]
    signer = SigV4Auth(Credentials(ACCESS.key_id, ACCESS.secret), "lambda", "eu-west-1")
    text = signer.string_to_sign(request, signer.canonical_request(request))
    assert proof.endswith(f"Signature={signer.signature(text, request)}")
