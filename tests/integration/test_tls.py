"""Tests of HTTPS over real sockets: client certificates and certificate reloading."""

from __future__ import annotations

import shutil
import ssl
from collections.abc import Iterator
from pathlib import Path
from typing import Any, NamedTuple

import httpx
import pytest
from cryptography import x509
from typer.testing import CliRunner

from app.api import tls as secured
from app.api.limits.buckets import Limit
from app.api.limits.lending import TokenBorrower
from app.cli.main import app
from app.client.connection import connection_options
from app.config.load import load_config
from app.node.keyring import Keyring
from app.node.peers import Peers
from app.node.server import ApiServer
from engine.core.certificates import (
    TlsFiles,
    handshake_error,
    leaf_certificate,
    listener_context,
    pinned_client_context,
)
from engine.core.errors import InvalidDocument
from engine.core.rates import Rate
from engine.state.messages.cluster import NodeRegistered
from tests.kit.access import ADMIN, bearer
from tests.kit.api_node import ApiNode
from tests.kit.certificates import SERVER, Authority
from tests.kit.cluster import free_ports, wait_for


class Node(NamedTuple):
    """An API server that accepts client certificates but does not require them."""

    api_node: ApiNode
    api: ApiServer
    authority: Authority
    url: str
    files: tuple[Path, Path]


@pytest.fixture(scope="module")
def node(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Node]:
    folder = tmp_path_factory.mktemp("tls")
    authority = Authority(folder / "certificates")
    files = authority.issue("node")
    address = f"127.0.0.1:{free_ports(1)[0]}"
    tls = {"cert_file": str(files[0]), "key_file": str(files[1])}
    tls |= {"client_ca_file": str(authority.file), "client_auth": "optional"}
    flags = {
        "cluster": {"data_dir": str(folder)},
        "auth": {"type": "api_key", "keys": [{"name": "root", "key": ADMIN}]},
        "server": {"http": {"address": address, "tls": tls}},
    }
    config = load_config(None, flags)
    api_node = ApiNode(folder, config)
    api_node.start()
    api = ApiServer(api_node.services, config, lambda: None, 100)
    api.start()
    wait_for(lambda: api._server.started)
    yield Node(api_node, api, authority, f"https://{address}", files)
    api_node.live.stop()
    api.stop()
    api_node.stop()


def client(node: Node, files: tuple[Path, Path] | None = None, **how: Any) -> httpx.Client:
    context = ssl.create_default_context(cafile=node.authority.file)
    if files is not None:
        context.load_cert_chain(*files)
    return httpx.Client(base_url=node.url, verify=context, trust_env=False, **how)


def whoami(node: Node, files: tuple[Path, Path] | None, **headers: str) -> tuple[int, str]:
    with client(node, files) as caller:
        response = caller.get("/api/v1/auth/whoami", headers=headers)
    return response.status_code, response.text


def test_a_client_certificate_authenticates_the_user_or_key_that_names_it(node: Node) -> None:
    mail = x509.RFC822Name("ann@example.org")
    ann, ci, unknown = (
        node.authority.issue("Ann", mail),
        node.authority.issue("ci"),
        node.authority.issue("other"),
    )
    digest = x509.load_pem_x509_certificate(ci[0].read_bytes()).fingerprint(_sha256()).hex(":")
    with client(node, headers=bearer(ADMIN)) as root:
        user = {"name": "ann", "roles": ["viewer"], "certificate": "ann@example.org"}
        assert root.post("/api/v1/users", json=user).status_code == 201
        key = {"name": "builds", "roles": ["viewer"], "certificate": digest.upper()}
        assert root.post("/api/v1/keys", json=key).status_code == 201
        assert whoami(node, None)[0] == whoami(node, unknown)[0] == 401
        assert '"ann"' in whoami(node, ann)[1]
        assert '"key:builds"' in whoami(node, ci)[1]
        assert '"root"' in whoami(node, ann, **bearer(ADMIN))[1]
        assert whoami(node, ann, **bearer("no key of anybody"))[0] == 401
        assert whoami(node, ann, **{"Sec-Fetch-Site": "cross-site"})[0] == 401
        # A certificate that matches two users authenticates neither.
        assert root.post("/api/v1/users", json=user | {"name": "eve"}).status_code == 201
        assert whoami(node, ann)[0] == 401
        assert root.delete("/api/v1/users/eve").is_success
        assert root.put("/api/v1/users/ann", json=user | {"enabled": False}).is_success
        assert whoami(node, ann)[0] == 401


def _sha256() -> Any:
    from cryptography.hazmat.primitives.hashes import SHA256

    return SHA256()


def test_new_certificates_are_reloaded_without_closing_connections(node: Node) -> None:
    assert node.api.tls is not None

    def shown() -> str:
        host, port = node.url.removeprefix("https://").split(":")
        return ssl.get_server_certificate((host, int(port)))

    with client(node) as open_before:
        assert open_before.get("/live").is_success
        old, saved = shown(), [path.read_bytes() for path in node.files]
        for path, new in zip(node.files, node.authority.issue("new"), strict=True):
            shutil.copy(new, path)
            # The new certificate is not used until its key has been replaced too.
            assert node.api.tls.renew() is (path == node.files[1])
            assert (shown() == old) is (path == node.files[0])
        assert not node.api.tls.renew()
        assert open_before.get("/live").is_success
        with client(node) as open_after:
            assert open_after.get("/live").is_success
    for path, text in zip(node.files, saved, strict=True):
        path.write_bytes(text)
    assert node.api.tls.renew()


def test_excess_connections_are_refused_before_the_handshake(
    node: Node, monkeypatch: pytest.MonkeyPatch
) -> None:
    with client(node) as caller:
        with monkeypatch.context() as crowded:
            crowded.setattr(secured, "HANDSHAKES_MAX", -200)
            with pytest.raises(httpx.ConnectError):
                caller.get("/live")
        assert caller.get("/live").is_success


def test_a_trusted_proxy_supplies_the_client_address(node: Node) -> None:
    with client(node, headers={"X-Forwarded-For": "10.9.9.9, 203.0.113.9"}) as caller:
        assert caller.get("/api/v1/jobs").status_code == 401
    addresses = node.api._server.config.app.state.limits.address._buckets
    assert "203.0.113.9" in addresses
    assert "10.9.9.9" not in addresses, "anybody can write that"
    with pytest.raises(InvalidDocument, match="not an IP address or network"):
        load_config(None, {"server": {"http": {"trusted_proxies": ["proxy.example"]}}})


async def test_nodes_verify_peers_against_their_registered_certificates(
    node: Node, tmp_path: Path
) -> None:
    await node.api_node.keyring.ready()
    address = node.url.removeprefix("https://")
    wrong_certificate = leaf_certificate(TlsFiles(*node.authority.issue("other")))

    async def fetched(certificate: str) -> bytes:
        registration = NodeRegistered(
            node="n1", raft_address="", http_address=address, version="", certificate=certificate
        )
        peers = Peers(lambda: [registration], "own:7000")
        ring = Keyring(tmp_path / "keys", peers=peers.urls, tokens=("peer-token",))
        await ring.fetch()
        limit = Limit("address", Rate(100, 3600), clock_us=lambda: 1)
        lending = TokenBorrower(peers.urls, tokens=("old", "peer-token"), others=lambda: 1)
        assert bool(
            await lending.request_tokens(peers.urls()[0], limit, "a", 7.0) == (0.0, 0.0)
        ) is not bool(ring.export_keys())
        return ring.export_keys()

    assert not await fetched(wrong_certificate)
    assert not await fetched(""), "it speaks no plain HTTP"
    assert await fetched(leaf_certificate(TlsFiles(*node.files)))


@pytest.mark.slow
def test_the_cli_takes_its_ca_and_client_certificate_from_the_environment(
    node: Node, monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    def run(**environment: object) -> tuple[int, str]:
        for name, value in environment.items():
            monkeypatch.setenv(f"CHRONOS_{name}", str(value))
        done = CliRunner().invoke(app, ["--url", node.url, "job", "list"])
        return done.exit_code, done.output

    code, text = run()
    assert (code, "set CHRONOS_CA_FILE" in text) == (3, True)
    assert run(CA_FILE=tmp_path / "none")[0] == 2
    code, text = run(CA_FILE=node.authority.file)
    assert (code, "UNAUTHENTICATED" in text) == (1, True)
    with client(node, headers=bearer(ADMIN)) as root:
        key = {"name": "cli", "roles": ["viewer"], "certificate": "cli"}
        assert root.post("/api/v1/keys", json=key).status_code == 201
    certificate, key = node.authority.issue("cli")
    assert run(CLIENT_CERT=certificate, CLIENT_KEY=key)[0] == 0
    assert run(CLIENT_KEY=node.files[1])[0] == 2
    assert connection_options("http://chronos.example")["verify"].get_ca_certs() == []


def test_a_required_client_certificate_is_enforced(node: Node) -> None:
    files = TlsFiles(*node.files, node.authority.file, ssl.CERT_REQUIRED)
    server, pinned = listener_context(files), leaf_certificate(files)
    assert "certificate" in handshake_error(server, pinned_client_context(pinned)).lower()
    assert handshake_error(server, pinned_client_context(pinned, files)) == ""
    stranger = Authority(node.authority.folder, "stranger").issue("node-of-others")
    assert handshake_error(server, pinned_client_context(pinned, TlsFiles(*stranger)))
    assert server.minimum_version is ssl.TLSVersion.TLSv1_2


def test_unusable_tls_files_are_named_in_the_error(node: Node, tmp_path: Path) -> None:
    cert, key = map(str, node.files)
    other_key = str(node.authority.issue("another")[1])
    authority = str(node.authority.file)
    served = node.authority.issue("served", uses=(SERVER,))

    def wrong(**tls: object) -> str:
        raft = {"address": "127.0.0.1:7000", "peers": ["127.0.0.1:7001"]}
        flags = {"server": {"http": {"tls": tls}}, "cluster": {"raft": raft}}
        with pytest.raises(InvalidDocument) as caught:
            load_config(None, flags)
        return "\n".join(map(str, caught.value.problems))

    assert "tls.key_file: is missing" in wrong(cert_file=cert)
    assert f"{tmp_path}/none cannot be read" in wrong(cert_file=f"{tmp_path}/none", key_file=key)
    assert f"{other_key} is not the key of {cert}" in wrong(cert_file=cert, key_file=other_key)
    assert f"{cert} contains no private key" in wrong(cert_file=cert, key_file=cert)
    assert f"{key} contains no certificate" in wrong(cert_file=key, key_file=key)
    settings = {"cert_file": cert, "key_file": key, "client_ca_file": authority}
    assert "client_auth" in wrong(**settings)
    settings |= {"client_auth": "required"}
    served_files = {"cert_file": str(served[0]), "key_file": str(served[1])}
    assert "which nodes present to each other" in wrong(**(settings | served_files))
