"""A node calls out only through `engine/dispatch/egress.py`, which applies the namespace's rules.

If this test fails for a new module, get a `Route` from `Egress` and use `http_client` or
`Route.connect`. Add an exception only if no user can choose the host, or if it is checked already.
"""

import re
from pathlib import Path

ROOT = Path(__file__).parents[2]
OTHER_PROGRAMS = (
    "app/cli/",
    "app/client/",
    "app/console/",
    "app/sdk/",
    "app/features/heartbeats/cli.py",
    "app/features/mcp/",
    "app/features/setup/client.py",
    "app/features/webhook_studio/cli.py",
    "app/features/workers/agent/",
)
LIBRARIES = (
    "aiohttp|aiormq|apprise|asyncmy|asyncssh|boto3|confluent_kafka|ftplib|grpc|http\\.client|"
    "httpcore|huggingface_hub|nats|paho|psycopg|pycurl|redis|requests|smtplib|urllib3|websockets"
)
CONNECTS = re.compile(
    rf"^\s*(?:import|from) (?:{LIBRARIES})\b"
    r"|^\s*from (?:httpx|socket) import"
    r"|httpx\.(?:\w*Client|\w*HTTPTransport|get|post|put|patch|delete|head|request|stream)\("
    r"|socket\.socket\(|create_connection\(|asyncio\.open_connection\(|create_datagram_endpoint\("
    r"|nonblocking_socket\(|urlopen\(|S3FileSystem\(",
    re.MULTILINE,
)
EXCEPTIONS = {
    "is the shared path": (
        "engine/dispatch/egress.py",
        "engine/dispatch/http/http_client.py",
        "engine/dispatch/http/curl_network.py",
    ),
    "sends jobs, whose hosts `Resolver` restricts": (
        "engine/dispatch/http/curl.py",
        "engine/dispatch/http/curl_handle.py",
        "engine/dispatch/http/plain.py",
        "engine/dispatch/http/preconnect.py",
        "engine/dispatch/protocols/",
        "engine/dispatch/http/transfer.py",
    ),
    "receives a connection that `Egress.open` has checked": (
        "app/features/backups/storage.py",
        "engine/dispatch/sources/",
    ),
    "applies the channel's route to its library": (
        "app/features/notifications/channels/apprise.py",
        "app/features/notifications/channels/smtp.py",
        "app/features/notifications/confinement.py",
    ),
    "calls only nodes of this cluster": (
        "app/node/history_feed.py",
        "app/node/peers.py",
        "app/node/ports.py",
        "app/request_guard/exposure.py",
        "app/features/collaboration/links.py",
    ),
    "calls only an address from the node's settings": (
        "app/auth/jwks.py",
        "app/features/tracing/senders.py",
        "app/features/search/embedding_worker.py",
    ),
    "does not connect to any host": (
        "engine/core/system/socket_owner.py",
        "engine/files/unpacking/main.py",
        "engine/core/system/sockets.py",
        "engine/dispatch/commands/fork_server.py",
        "engine/dispatch/commands/handover.py",
        "engine/dispatch/commands/process.py",
        "engine/dispatch/commands/shim_pool.py",
        "engine/dispatch/commands/succession.py",
        "app/features/autoscaling/keda.py",
        "app/features/webhook_studio/conversion.py",
    ),
}


def test_no_module_opens_connections_outside_the_shared_path():
    clients = {
        path.relative_to(ROOT).as_posix()
        for package in ("analytics", "app", "engine")
        for path in (ROOT / package).rglob("*.py")
        if CONNECTS.search(path.read_text())
    }
    excepted = tuple(path for paths in EXCEPTIONS.values() for path in paths)
    assert not {path for path in clients if not path.startswith(excepted + OTHER_PROGRAMS)}
    assert not [path for path in excepted if not any(name.startswith(path) for name in clients)]
