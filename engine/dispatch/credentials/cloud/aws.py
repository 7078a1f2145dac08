"""AWS credentials from botocore. These functions block, and import it on first use."""

from __future__ import annotations

import re
from base64 import urlsafe_b64encode
from collections.abc import Callable, Mapping
from types import SimpleNamespace
from typing import Any, Final
from urllib.parse import urlsplit

from engine.dispatch.credentials.cloud.issued import IssuedCredentials, expiry_of
from engine.dispatch.credentials.grants import NoToken
from engine.dispatch.credentials.sigv4 import REGION
from engine.model.connection import Connection

TIMEOUT_S: Final = 15
SESSION_NAME: Final = "chronos"
_HOST_REGION: Final = re.compile(rf"\.({REGION})\.")

Post = Callable[[str, Mapping[str, str], bytes], tuple[int, bytes]]
"""A function that posts to a URL with headers and a body, and returns the status and body."""


def keys_of(server: Connection) -> IssuedCredentials:
    """Return the access key that a connection holds."""
    return IssuedCredentials(server.password, server.username, server.session_token)


def node_keys() -> IssuedCredentials:
    """Return the keys from botocore's default chain, which only the node's environment controls."""
    credentials = _session().get_credentials()
    if credentials is None:
        raise NoToken("this node has none in its environment, profile, container or instance role")
    keys = credentials.get_frozen_credentials()
    expiry = getattr(credentials, "_expiry_time", None)  # botocore has no public name for it
    return IssuedCredentials(keys.secret_key, keys.access_key, keys.token or "", expiry_of(expiry))


def assume_role(server: Connection, keys: IssuedCredentials, post: Post) -> IssuedCredentials:
    """Exchange keys for those of the connection's role.

    The connection's author chooses the endpoint, so `post` sends the request in place of botocore,
    under the namespace's egress rules.
    """
    from botocore.awsrequest import AWSResponse

    def send(request: Any, **_: object) -> Any:
        headers = {
            name: value.decode() if isinstance(value, bytes) else value
            for name, value in request.headers.items()
        }
        body = request.body
        status, content = post(request.url, headers, body.encode() if type(body) is str else body)
        return AWSResponse(request.url, status, {}, SimpleNamespace(stream=lambda: [content]))

    client = _sts_client(server, keys, server.token_url or None)
    client.meta.events.register("before-send.sts", send)
    external_id = {"ExternalId": server.external_id} if server.external_id else {}
    response = client.assume_role(RoleArn=server.role, RoleSessionName=SESSION_NAME, **external_id)
    role = response["Credentials"]
    return IssuedCredentials(
        role["SecretAccessKey"],
        role["AccessKeyId"],
        role["SessionToken"],
        expiry_of(role["Expiration"]),
    )


def eks_token(server: Connection) -> str:
    """Return a bearer token for the EKS cluster that `audience` names, without any request.

    The token is a presigned STS request, which the cluster accepts for 15 minutes.
    """

    def name_cluster(request: Any, **_: object) -> None:
        request.headers["x-k8s-aws-id"] = server.audience

    client = _sts_client(server, keys_of(server), None)
    client.meta.events.register("before-sign.sts", name_cluster)
    url = client.generate_presigned_url("get_caller_identity", ExpiresIn=60, HttpMethod="GET")
    return f"k8s-aws-v1.{urlsafe_b64encode(url.encode()).decode().rstrip('=')}"


def _session() -> Any:
    """Return a new botocore session, so that changed profiles and token files take effect."""
    from botocore.config import Config
    from botocore.session import Session

    session = Session()
    retries = {"total_max_attempts": 1}  # the job's retry policy applies instead
    session.set_default_client_config(
        Config(connect_timeout=TIMEOUT_S, read_timeout=TIMEOUT_S, retries=retries)
    )
    return session


def _sts_client(server: Connection, keys: IssuedCredentials, endpoint: str | None) -> Any:
    if not (keys.key_id and keys.secret):  # botocore would use the node's own credentials instead
        raise NoToken("the connection has no access key; set username and password")
    session = _session()
    in_host = _HOST_REGION.search(urlsplit(server.url).hostname or "")
    region = server.scope.partition("/")[0] or (in_host[1] if in_host else "")
    return session.create_client(
        "sts",
        region_name=region or session.get_config_variable("region") or "us-east-1",
        endpoint_url=endpoint,
        aws_access_key_id=keys.key_id,
        aws_secret_access_key=keys.secret,
        aws_session_token=keys.session_token or None,
    )
