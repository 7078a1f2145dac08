"""Tests the vendors' real credential libraries against mocks, and who may use a node's identity."""

from __future__ import annotations

import asyncio
import json
import os
import sys
import time
from base64 import urlsafe_b64decode
from collections.abc import AsyncIterator, Iterator
from pathlib import Path
from typing import Any
from urllib.parse import parse_qs, urlsplit

import httpx
import pytest

from app.config.load import load_config
from app.features.backups.locations import LocationResolver
from app.features.backups.storage import Storage
from engine.core.clock import SystemClock
from engine.core.errors import ChronosError
from engine.dispatch.dispatcher import Request, WorkerLimits
from engine.dispatch.egress import Route
from engine.dispatch.protocols.kubernetes.api import Api
from engine.dispatch.replies import Refusal
from engine.dispatch.secrets.resolver import Resolver
from engine.dispatch.secrets.substitution import await_secrets
from engine.dispatch.source import SourceConfig
from engine.dispatch.sources.s3 import open_s3
from engine.dispatch.worker import Worker
from engine.model.kinds.storage_location import Placed
from engine.model.runs.execution import AttemptResult, Execution, Status, Trigger
from tests.kit.api_node import ApiNode, open_api_node
from tests.kit.certificates import Authority
from tests.kit.cluster import wait_for
from tests.kit.jobs import SECOND, known, spec
from tests.kit.scripted_api import ApiRequest, ApiResponse, scripted_api
from tests.kit.servers.cloud_identity import MockCloud, mock_cloud, web_token
from tests.kit.servers.moto import running_moto
from tests.kit.vaults import Aws

ROLE = "arn:aws:iam::123456789012:role/jobs"
AWS = {"auth": "aws", "scope": "eu-west-1/execute-api"}
AWS_NODE = AWS | {"node_identity": True}
AWS_KEY = AWS | {"username": "AKIAOWN", "password": "secret-of-own"}
REFUSED = "dispatcher.node_identity.namespaces"
STRICT = "dispatcher.node_identity.strict"


class Node:
    """A node that lends its identity to the namespaces `default` and `ops`."""

    def __init__(self, api_node: ApiNode, client: httpx.AsyncClient, cloud: MockCloud):
        self.opener, self.client, self.cloud = api_node.opener, client, cloud
        self._results: list[AttemptResult] = []
        self.worker = Worker(
            limits=WorkerLimits(),
            clock=api_node.clock,
            may_send=lambda: True,
            on_results=self._results.extend,
            resolver=Resolver(
                open_connection=self.opener.connection,
                cloud_login=self.opener.cloud_login,
                reach_of=self.opener.reach,
            ),
        )
        self.worker.start()

    async def create(self, plural: str, **body: Any) -> None:
        response = await self.client.post(f"/api/v1/{plural}", json=body)
        assert response.status_code == 201, response.text

    async def connect(self, **fields: Any) -> None:
        await self.create(
            "connections", **{"name": "c", "url": f"{self.cloud.url}/target"} | fields
        )

    def run(self, **fields: Any) -> AttemptResult:
        count = len(self._results)
        fields = {"webhook": {"connection": "default/c", "url": "/run"}} | fields
        job = known("job_1", spec("a", **fields), version=time.monotonic_ns())
        execution = Execution(
            id=f"exe_{count}",
            job_id=job.id,
            job_version=1,
            trigger=Trigger.SCHEDULE,
            scheduled_us=1,
            status=Status.RUNNING,
        )
        self.worker.submit([Request(execution=execution, job=job)])
        wait_for(lambda: len(self._results) > count)
        return self._results[-1]

    def login_of_run(self, **fields: Any) -> dict[str, str]:
        """Run a job, and return the headers that its target received."""
        result = self.run(**fields)
        assert result.error == ""
        for secret in ("token-of-", "session-of-", "eyJ"):
            assert secret not in result.response + result.trace
        return self.cloud.requests_to("/target")[-1].headers


@pytest.fixture
def cloud(monkeypatch: pytest.MonkeyPatch) -> Iterator[MockCloud]:
    # If a library called any other host, it would get no further than this closed port.
    for name in ("http_proxy", "https_proxy"):
        monkeypatch.setenv(name, f"http://{os.environ['GCE_METADATA_HOST']}")
    monkeypatch.setenv("no_proxy", "127.0.0.1")
    with mock_cloud() as server:
        monkeypatch.setenv("AWS_ENDPOINT_URL_STS", f"{server.url}/sts")
        yield server


@pytest.fixture
async def node(tmp_path: Path, cloud: MockCloud) -> AsyncIterator[Node]:
    # One mock is both the metadata server and the target here, which `strict` would deny.
    identity = {"namespaces": ["default", "ops"], "strict": False}
    config = load_config(None, {"dispatcher": {"node_identity": identity}})
    async with open_api_node(tmp_path / "node", config, SystemClock()) as (api_node, client):
        instance = Node(api_node, client, cloud)
        yield instance
        instance.worker.stop(SECOND)
        api_node.history.discard()


@pytest.fixture
def container_role(cloud: MockCloud, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("AWS_CONTAINER_CREDENTIALS_FULL_URI", f"{cloud.url}/container")


@pytest.fixture
def google_file(cloud: MockCloud, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """The node's credential file for workload identity federation."""
    (tmp_path / "subject").write_text("subject-of-pod")
    document = {
        "type": "external_account",
        "audience": "//iam.test/pool",
        "subject_token_type": "urn:ietf:params:oauth:token-type:jwt",
        "token_url": f"{cloud.url}/v1/token",
        "credential_source": {"file": str(tmp_path / "subject")},
    }
    (file := tmp_path / "google.json").write_text(json.dumps(document))
    monkeypatch.setenv("GOOGLE_APPLICATION_CREDENTIALS", str(file))
    return file


@pytest.fixture(scope="module")
def moto() -> Iterator[Aws]:
    with running_moto() as port:
        yield Aws(port)


# ---- AWS --------------------------------------------------------------------------------------


@pytest.mark.parametrize("source", ["variables", "profile", "container", "instance", "web"])
async def test_the_node_identity_comes_from_each_aws_source(
    node: Node, cloud: MockCloud, tmp_path: Path, monkeypatch: pytest.MonkeyPatch, source: str
) -> None:
    keys = {
        "AWS_ACCESS_KEY_ID": "ASIANODE",
        "AWS_SECRET_ACCESS_KEY": "secret-of-node",
        "AWS_SESSION_TOKEN": "session-of-node-1",
    }
    profile, token = tmp_path / "profile", tmp_path / "token"
    profile.write_text("[jobs]\n" + "".join(f"{k.lower()}={v}\n" for k, v in keys.items()))
    token.write_text("subject-of-pod")
    variables = {
        "variables": keys,
        "profile": {"AWS_PROFILE": "jobs", "AWS_SHARED_CREDENTIALS_FILE": profile},
        "container": {"AWS_CONTAINER_CREDENTIALS_FULL_URI": f"{cloud.url}/container"},
        "instance": {
            "AWS_EC2_METADATA_SERVICE_ENDPOINT": cloud.url,
            "AWS_EC2_METADATA_DISABLED": "false",
        },
        "web": {"AWS_WEB_IDENTITY_TOKEN_FILE": token, "AWS_ROLE_ARN": ROLE},
    }
    for name, value in variables[source].items():
        monkeypatch.setenv(name, str(value))
    await node.connect(**AWS_NODE)
    whose = "role" if source == "web" else "node"
    for _ in range(2):  # the second run uses the cache
        login = node.login_of_run()
        assert f"Credential=ASIA{whose.upper()}/" in login["authorization"]
        assert "x-amz-security-token" in login["authorization"]
        assert login["x-amz-security-token"] == f"session-of-{whose}-1"


async def test_temporary_keys_need_no_extra(node: Node, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setitem(sys.modules, "botocore.session", None)
    await node.connect(**AWS_KEY, session_token="session-of-own")
    webhook = {"connection": "c", "url": "/run", "headers": {"X-Amz-Security-Token": "old"}}
    assert node.login_of_run(webhook=webhook)["x-amz-security-token"] == "session-of-own"
    assert "session-of-own" not in (await node.client.get("/api/v1/connections/c")).text


async def test_any_namespace_can_assume_a_role_with_its_own_key(node: Node) -> None:
    await node.create("namespaces", name="web")
    await node.connect(**AWS_KEY, namespace="web", role=ROLE, external_id="shop")
    login = node.login_of_run(namespace="web", webhook={"connection": "c", "url": "/run"})
    assert login["x-amz-security-token"] == "session-of-role-1"
    (request,) = node.cloud.requests_to("/sts")
    assert "Credential=AKIAOWN/" in request.headers["authorization"]
    form = parse_qs(request.body)
    assert (form["RoleArn"], form["ExternalId"]) == ([ROLE], ["shop"])


@pytest.mark.usefixtures("container_role")
async def test_a_role_without_a_key_does_not_fall_back_to_the_node_identity(node: Node) -> None:
    await node.connect(**AWS, username="AKIAOWN", role=ROLE)
    assert "has no access key" in node.run().error
    assert node.cloud.received == []


async def test_the_sts_endpoint_must_be_an_allowed_host(node: Node, cloud: MockCloud) -> None:
    await node.create("namespaces", name="web", allowed_hosts=[urlsplit(cloud.url).netloc])
    with mock_cloud() as other:
        await node.connect(**AWS_KEY, namespace="web", role=ROLE, token_url=f"{other.url}/sts")
        assert "is not among the hosts" in node.run(webhook={"connection": "web/c"}).error
        assert other.received == []


@pytest.mark.usefixtures("container_role")
async def test_a_lambda_is_invoked_with_a_role_of_the_node(node: Node) -> None:
    await node.connect(**AWS_NODE, role=ROLE)
    dispatch = {"type": "lambda", "lambda": {"connection": "c", "function": "f"}}
    login = node.login_of_run(webhook=None, dispatch=dispatch)
    assert login["x-amz-security-token"] == "session-of-role-2"
    assert node.cloud.requests_to("/sts")[0].headers["x-amz-security-token"] == "session-of-node-1"


async def test_an_oversized_lambda_context_is_not_sent(node: Node) -> None:
    await node.connect(**AWS_KEY)
    options = {"connection": "c", "function": "f", "headers": {"A": "a" * 3000}}
    result = node.run(webhook=None, dispatch={"type": "lambda", "lambda": options})
    assert "at most 3583" in result.error
    assert (result.reached, result.retry_after_us, node.cloud.received) == (False, None, [])


@pytest.mark.slow
async def test_a_kinesis_record_never_goes_to_another_account(node: Node, moto: Aws) -> None:
    moto.trust(1_000)
    kinesis = moto._client("kinesis", *moto.key)
    kinesis.create_stream(StreamName="orders", ShardCount=1)
    own = kinesis.describe_stream(StreamName="orders")["StreamDescription"]["StreamARN"]
    await node.connect(**AWS_KEY, url=f"http://127.0.0.1:{moto.port}")

    def send(arn: str) -> str:
        options = {"connection": "c", "arn": arn, "parameters": {"PartitionKey": "a"}}
        return node.run(webhook=None, dispatch={"type": "aws", "aws": options}).error

    assert send(own) == ""
    assert send("arn:aws:kinesis:eu-west-1:999999999999:stream/orders") != ""
    assert send("arn:aws:kinesis:eu-west-1:000000000000:stream/orders") == ""
    shard = {"ShardId": "shardId-000000000000", "ShardIteratorType": "TRIM_HORIZON"}
    start = kinesis.get_shard_iterator(StreamName="orders", **shard)["ShardIterator"]
    assert len(kinesis.get_records(ShardIterator=start)["Records"]) == 2


def send_to_firehose(node: Node, account: str) -> AttemptResult:
    options = {
        "connection": "c",
        "arn": f"arn:aws:firehose:eu-west-1:{account}:deliverystream/logs",
    }
    return node.run(webhook=None, dispatch={"type": "aws", "aws": options})


@pytest.mark.slow
async def test_a_firehose_record_never_goes_to_another_account(node: Node, moto: Aws) -> None:
    moto.trust(1_000)
    s3, region = moto._client("s3", *moto.key), {"LocationConstraint": "eu-west-1"}
    s3.create_bucket(Bucket="logs", CreateBucketConfiguration=region)
    moto._client("firehose", *moto.key).create_delivery_stream(
        DeliveryStreamName="logs",
        ExtendedS3DestinationConfiguration={"RoleARN": ROLE, "BucketARN": "arn:aws:s3:::logs"},
    )
    await node.connect(**AWS_KEY, url=f"http://127.0.0.1:{moto.port}")
    refused = send_to_firehose(node, "999999999999")
    assert ("account 999999999999" in refused.error, refused.retry_after_us) == (True, None)
    assert send_to_firehose(node, "123456789012").error == ""
    assert send_to_firehose(node, "000000000000").error == ""
    assert s3.list_objects_v2(Bucket="logs")["KeyCount"] == 2


async def test_firehose_needs_only_the_permission_to_put_records(node: Node) -> None:
    denial = "User: arn:aws:sts::123456789012:assumed-role/jobs/chronos is not authorized"
    lookups = [ApiResponse(400, {"__type": "AccessDeniedException", "Message": denial})]
    lookups.append(ApiResponse(503))

    def respond(request: ApiRequest) -> ApiResponse:
        is_put = request.headers["x-amz-target"].endswith("PutRecord")
        return ApiResponse(body={"RecordId": "1"}) if is_put else lookups.pop()

    with scripted_api(respond) as api:
        await node.connect(**AWS_KEY, url=api.url)
        failed = send_to_firehose(node, "123456789012")
        assert ("HTTP 503" in failed.error, failed.is_in_doubt) == (True, False)
        assert send_to_firehose(node, "123456789012").error == ""
        assert "account 999999999999" in send_to_firehose(node, "999999999999").error
    assert len(api.requests) == 3


@pytest.mark.slow
async def test_a_vault_and_a_bucket_use_a_role_of_the_node(
    node: Node, moto: Aws, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    url = f"http://127.0.0.1:{moto.port}"
    monkeypatch.setenv("AWS_ENDPOINT_URL_STS", url)
    monkeypatch.setenv("AWS_ACCESS_KEY_ID", moto.key[0])
    monkeypatch.setenv("AWS_SECRET_ACCESS_KEY", moto.key[1])
    moto.trust(1_000)
    moto.secrets.create_secret(Name="db", SecretString="hunter2")
    region = {"LocationConstraint": "eu-west-1"}
    moto._client("s3", *moto.key).create_bucket(Bucket="files", CreateBucketConfiguration=region)

    await node.connect(**AWS_NODE | {"scope": "eu-west-1/s3"}, url=url, role=moto.role)
    place = Placed(place="files/in", connection="c")
    location = await LocationResolver("n1", node.opener.egress, ()).find(place)
    assert location.session_token
    (tmp_path / "a").write_text("a")
    Storage(location, tmp_path).put(tmp_path / "a", "a.csv")
    server, _ = await node.opener.egress.open("default/c", "default")
    source = await open_s3(SourceConfig(server, "files/in/", "r", 0, WorkerLimits(), SystemClock()))
    assert await source.lag() == 1
    await source.close()

    vault = {"provider": "aws", "url": url, "region": "eu-west-1", "namespaces": ["default"]}
    await node.create("vaults", name="v", auth="node", username=moto.role, **vault)
    await node.create(
        "vaults",
        name="temporary",
        username=location.key,
        password=location.secret,
        session_token=location.session_token,
        **vault,
    )
    moto.trust(1)  # after the role is assumed, moto checks the signature and the session token
    assert (await await_secrets(lambda: node.opener.secret("v/db#"))).value == "hunter2"
    assert await node.opener.vaults.check("temporary") == ""


@pytest.mark.usefixtures("container_role")
async def test_an_eks_client_signs_a_new_token_when_its_keys_change(node: Node) -> None:
    await node.connect(**AWS_NODE, audience="prod")
    server, _ = await node.opener.egress.open("default/c")
    api = Api(server, Route())
    await api.get("version")
    server.lease.discard()
    node.cloud.target_status = 403
    with pytest.raises(Refusal, match=r"^Bearer \*\*\* $"):
        await api.get("version")
    await api.close()
    for number, request in enumerate(node.cloud.requests_to("/target"), 1):
        token = request.headers["authorization"].removeprefix("Bearer k8s-aws-v1.")
        query = parse_qs(urlsplit(urlsafe_b64decode(token + "==").decode()).query)
        assert query["Action"] == ["GetCallerIdentity"]
        assert query["X-Amz-SignedHeaders"] == ["host;x-k8s-aws-id"]
        assert query["X-Amz-Security-Token"] == [f"session-of-node-{number}"]


# ---- Google and Azure -------------------------------------------------------------------------


@pytest.mark.usefixtures("google_file")
async def test_google_workload_federation_serves_jobs_and_vaults(node: Node) -> None:
    await node.connect(auth="google", node_identity=True, scope="storage")
    assert node.login_of_run()["authorization"] == "Bearer token-of-node-1"
    form = parse_qs(node.cloud.requests_to("/v1/token")[0].body)
    assert (form["subject_token"], form["scope"]) == (["subject-of-pod"], ["storage"])
    vault = {"provider": "google", "url": f"{node.cloud.url}/target", "project": "shop"}
    await node.create("vaults", name="v", auth="node", namespaces=["default"], **vault)
    assert (await await_secrets(lambda: node.opener.secret("v/db#"))).value == "hunter2"
    assert node.cloud.received[-1].headers["authorization"] == "Bearer token-of-node-2"


@pytest.mark.usefixtures("google_file")
async def test_cloud_run_is_called_with_the_node_identity(node: Node) -> None:
    await node.connect(auth="google", node_identity=True, scope="run")
    node.cloud.target_status = 404
    options = {"connection": "c", "job": "projects/shop/locations/eu/jobs/nightly"}
    result = node.run(webhook=None, dispatch={"type": "cloudrun", "cloudrun": options})
    assert "HTTP 404: Bearer ***" in result.error
    assert node.cloud.received[-1].headers["authorization"] == "Bearer token-of-node-1"


async def test_google_workload_federation_gives_identity_tokens(
    node: Node, google_file: Path
) -> None:
    await node.connect(auth="google", node_identity=True, audience="https://function.test")
    assert "names a service account" in node.run().error
    account = f"{node.cloud.url}/v1/projects/-/serviceAccounts/a@shop.test:generateAccessToken"
    document = json.loads(await asyncio.to_thread(google_file.read_text))
    document["service_account_impersonation_url"] = account
    await asyncio.to_thread(google_file.write_text, json.dumps(document))
    assert node.login_of_run()["authorization"].startswith("Bearer eyJ")
    (request,) = node.cloud.requests_to(":generateIdToken")
    assert json.loads(request.body)["audience"] == "https://function.test"
    assert request.headers["authorization"] == "Bearer token-of-node-1"


@pytest.mark.parametrize(
    ("fields", "token"), [({"scope": "storage"}, "token-of-node"), ({"audience": "a"}, "eyJ")]
)
async def test_the_google_metadata_server_gives_tokens(
    node: Node, monkeypatch: pytest.MonkeyPatch, fields: dict[str, str], token: str
) -> None:
    address = urlsplit(node.cloud.url).netloc
    monkeypatch.setenv("GCE_METADATA_IP", address)
    # The library reads these two variables only when it is imported.
    monkeypatch.setattr("google.auth.compute_engine._metadata._GCE_METADATA_HOST", address)
    monkeypatch.setattr("google.auth.compute_engine._metadata._NO_GCE_CHECK", False)
    await node.connect(auth="google", node_identity=True, **fields)
    assert node.login_of_run()["authorization"].startswith(f"Bearer {token}")


async def test_a_google_credential_file_is_not_accepted_as_a_password(
    node: Node, google_file: Path
) -> None:
    await node.connect(auth="google", password=await asyncio.to_thread(google_file.read_text))
    assert "set GOOGLE_APPLICATION_CREDENTIALS" in node.run().error
    assert node.cloud.received == []


@pytest.mark.parametrize("host", ["machine", "app service"])
async def test_azure_managed_identities_give_tokens(
    node: Node, monkeypatch: pytest.MonkeyPatch, host: str
) -> None:
    if host == "machine":
        monkeypatch.setenv("AZURE_POD_IDENTITY_AUTHORITY_HOST", node.cloud.url)
    else:
        monkeypatch.setenv("IDENTITY_ENDPOINT", f"{node.cloud.url}/msi/token")
        monkeypatch.setenv("IDENTITY_HEADER", "header")
    await node.connect(auth="azure", node_identity=True, username="app", scope="api://x/.default")
    assert node.login_of_run()["authorization"] == "Bearer token-of-node-1"
    query = parse_qs(urlsplit(node.cloud.received[0].path).query)
    assert (query["client_id"], query["resource"]) == (["app"], ["api://x"])


async def test_a_key_vault_is_read_with_the_managed_identity(
    node: Node, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("AZURE_POD_IDENTITY_AUTHORITY_HOST", node.cloud.url)
    vault = {"provider": "azure", "url": f"{node.cloud.url}/target", "namespaces": ["default"]}
    await node.create("vaults", name="v", auth="node", **vault)
    assert (await await_secrets(lambda: node.opener.secret("v/db#"))).value == "hunter2"
    assert node.cloud.received[-1].headers["authorization"] == "Bearer token-of-node-1"


async def test_azure_workload_identity_presents_the_token_file(
    node: Node, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    authority = Authority(tmp_path / "tls")
    (tmp_path / "subject").write_text("subject-of-pod")
    with mock_cloud(authority.issue("entra")) as entra:
        monkeypatch.setenv("AZURE_AUTHORITY_HOST", entra.url)
        monkeypatch.setenv("REQUESTS_CA_BUNDLE", str(authority.file))
        monkeypatch.setenv("AZURE_FEDERATED_TOKEN_FILE", str(tmp_path / "subject"))
        monkeypatch.setenv("AZURE_CLIENT_ID", "app")
        await node.connect(auth="azure", node_identity=True, tenant="shop")
        assert node.login_of_run()["authorization"] == "Bearer token-of-node-1"
    (request,) = entra.requests_to("/shop/oauth2/v2.0/token")
    assert parse_qs(request.body)["client_assertion"] == ["subject-of-pod"]


async def test_an_azure_federated_token_is_sent_as_an_assertion(node: Node) -> None:
    token = web_token(sub="pod")
    url = f"{node.cloud.url}/token"
    await node.connect(auth="azure", username="app", password=f"{token}\n", token_url=url)
    node.login_of_run()
    form = parse_qs(node.cloud.received[0].body)
    assert (form["client_assertion"], "client_secret" in form) == ([token], False)


# ---- who may use the node's identity ----------------------------------------------------------


@pytest.mark.usefixtures("container_role")
async def test_by_default_no_namespace_may_use_the_node_identity(
    client: httpx.AsyncClient, cloud: MockCloud
) -> None:
    await client.post("/api/v1/connections", json={"name": "c", "url": cloud.url, **AWS_NODE})
    assert REFUSED in (await client.post("/api/v1/connections/c/-/test")).text
    assert cloud.received == []


@pytest.mark.usefixtures("container_role")
@pytest.mark.parametrize(
    ("owner", "user"), [("web", "web"), ("web", "default"), ("default", "web")]
)
async def test_both_the_owner_and_the_user_of_a_connection_must_be_allowed(
    node: Node, owner: str, user: str
) -> None:
    await node.create("namespaces", name="web")
    await node.connect(**AWS_NODE, name="warm")
    node.login_of_run(webhook={"connection": "warm"})  # equal credentials are now cached
    await node.connect(**AWS_NODE, namespace=owner)
    name = f"{owner}/c"
    dispatch = {"type": "lambda", "lambda": {"connection": name, "function": "f"}}
    for target in ({"webhook": {"connection": name}}, {"webhook": None, "dispatch": dispatch}):
        result = node.run(namespace=user, **target)
        assert (REFUSED in result.error, result.retry_after_us) == (True, None)
    with pytest.raises(ChronosError, match="namespace web"):
        await node.opener.egress.open(name, user)
    if owner == "web":
        with pytest.raises(ChronosError, match="namespace web"):
            await node.opener.egress.open_for_cluster(name)
    assert len(node.cloud.requests_to("/target")) == 1


@pytest.mark.parametrize("namespaces", [["*"], ["default", "web"]])
async def test_a_vault_cannot_lend_the_node_identity_to_other_namespaces(
    node: Node, namespaces: list[str]
) -> None:
    await node.create("namespaces", name="web")
    vault = {"provider": "azure", "url": node.cloud.url, "auth": "node", "namespaces": namespaces}
    await node.create("vaults", name="v", **vault)
    with pytest.raises(ChronosError, match=REFUSED):
        node.opener.secret("v/db#")
    assert node.cloud.received == []


async def test_saving_warns_if_the_namespace_may_not_use_the_node_identity(node: Node) -> None:
    await node.create("namespaces", name="web")

    async def is_warned(plural: str, **body: Any) -> bool:
        response = await node.client.post(f"/api/v1/{plural}", json=body)
        assert response.status_code == 201, response.text
        return any(REFUSED in value for value in response.headers.values())

    job = {"name": "a", "schedule": "@daily", "webhook": {"connection": "default/c", "url": "/"}}
    connection = {"name": "c", "url": node.cloud.url, **AWS_NODE}
    vault = {"provider": "azure", "url": node.cloud.url, "auth": "node"}
    for namespace, is_refused in (("default", False), ("web", True)):
        assert await is_warned("connections", namespace=namespace, **connection) == is_refused
        assert await is_warned("jobs", namespace=namespace, **job) == is_refused
        assert (
            await is_warned("vaults", name=namespace, namespaces=[namespace], **vault) == is_refused
        )


@pytest.fixture
async def strict(
    tmp_path: Path, cloud: MockCloud, monkeypatch: pytest.MonkeyPatch
) -> AsyncIterator[tuple[Node, MockCloud]]:
    """A node with `strict`, as by default, and the mock that stands in for its metadata server."""
    settings = {"node_identity": {"namespaces": ["default"]}}
    with mock_cloud() as metadata:
        monkeypatch.setenv("AWS_CONTAINER_CREDENTIALS_FULL_URI", f"{metadata.url}/container")
        config = load_config(None, {"dispatcher": settings})
        async with open_api_node(tmp_path / "node", config, SystemClock()) as (api_node, client):
            instance = Node(api_node, client, cloud)
            yield instance, metadata
            instance.worker.stop(SECOND)
            api_node.history.discard()


async def test_strict_lets_only_the_node_call_its_metadata_server(
    strict: tuple[Node, MockCloud],
) -> None:
    node, metadata = strict
    by_name = metadata.url.replace("127.0.0.1", "localhost")
    await node.connect(**AWS_KEY, name="named", url=by_name)
    function = {"type": "lambda", "lambda": {"connection": "named", "function": "f"}}
    for target in (
        {"webhook": {"url": f"{metadata.url}/container"}},
        {"webhook": {"url": f"{by_name}/container"}},
        {"webhook": None, "dispatch": function},
    ):
        assert node.run(**target).error
    assert STRICT in node.run(webhook={"url": metadata.url}).error
    assert STRICT in (await node.client.post("/api/v1/connections/named/-/test")).text
    assert metadata.received == []

    await node.connect(**AWS_NODE)
    assert node.login_of_run()["x-amz-security-token"] == "session-of-node-1"


async def test_strict_storage_must_request_the_node_identity(
    strict: tuple[Node, MockCloud],
) -> None:
    node, _ = strict
    locations = LocationResolver("n1", node.opener.egress, ())
    await node.connect(name="anonymous")
    with pytest.raises(ChronosError, match=STRICT):
        await locations.find(Placed(connection="default/anonymous", place="bucket/backups"))
    await node.connect(**AWS_NODE)
    location = await locations.find(Placed(connection="default/c", place="bucket/backups"))
    assert location.session_token == "session-of-node-1"


@pytest.mark.parametrize("setting", ["google_identity", "azure_identity"])
def test_strict_refuses_the_settings_that_serve_every_namespace(setting: str) -> None:
    settings = {"http": {setting: "http://127.0.0.1:9"}}
    load_config(None, {"dispatcher": settings | {"node_identity": {"strict": False}}})
    with pytest.raises(ChronosError, match=f"remove dispatcher.http.{setting}"):
        load_config(None, {"dispatcher": settings})


# ---- renewal and errors -----------------------------------------------------------------------


@pytest.mark.usefixtures("container_role")
async def test_credentials_are_replaced_after_half_of_their_lifetime(
    node: Node, monkeypatch: pytest.MonkeyPatch
) -> None:
    await node.connect(**AWS_NODE)
    assert node.login_of_run()["x-amz-security-token"] == "session-of-node-1"
    clock = node.opener._broker._cache._clock

    class Later:
        def monotonic_us(self) -> int:
            return clock.monotonic_us() + 1801 * SECOND

    monkeypatch.setattr(node.opener._broker._cache, "_clock", Later())
    assert node.login_of_run()["x-amz-security-token"] == "session-of-node-2"


@pytest.mark.usefixtures("google_file")
async def test_a_rejected_token_is_replaced_for_the_retry(node: Node) -> None:
    await node.connect(auth="google", node_identity=True, scope="storage")
    node.cloud.target_status = 401
    assert node.run().retry_after_us == 0
    node.cloud.target_status = 200
    assert node.login_of_run()["authorization"] == "Bearer token-of-node-2"


@pytest.mark.parametrize(
    ("auth", "module"),
    [("aws", "botocore.session"), ("google", "google.auth"), ("azure", "azure.identity")],
)
async def test_a_missing_extra_is_named(
    node: Node, monkeypatch: pytest.MonkeyPatch, auth: str, module: str
) -> None:
    monkeypatch.setitem(sys.modules, module, None)
    await node.connect(auth=auth, node_identity=True)
    assert f"the extra {auth} is not installed" in node.run().error


async def test_a_node_without_credentials_fails_the_attempt(node: Node) -> None:
    await node.connect(**AWS_NODE)
    result = node.run()
    assert "could not get aws credentials: this node has none" in result.error
    assert (result.reached, result.retry_after_us) == (False, 0)


@pytest.mark.parametrize(
    ("fields", "reason"),
    [
        ({"node_identity": True}, "node_identity needs auth aws, google or azure"),
        (AWS_KEY | {"node_identity": True}, "username is not used with node_identity"),
        ({"auth": "google", "node_identity": True, "password": "{}"}, "password is not used"),
        ({"auth": "azure", "node_identity": True, "token_url": "http://a.test"}, "token_url is"),
        ({"auth": "google", "role": ROLE}, "role needs auth aws"),
        (AWS_KEY | {"external_id": "a"}, "external_id needs role"),
    ],
)
async def test_fields_that_would_be_ignored_are_rejected(
    client: httpx.AsyncClient, fields: dict[str, Any], reason: str
) -> None:
    body = {"name": "c", "url": "https://a.test", **fields}
    assert reason in (await client.post("/api/v1/connections", json=body)).text
