"""Test target for jobs behind an HTTP API."""

from __future__ import annotations

import json
import threading
from base64 import b64encode
from contextlib import contextmanager
from unittest.mock import patch

from engine.dispatch.remote import reconciler
from engine.model.connection import Connection
from tests.contract.targets import SECRET, ReceivedIds
from tests.kit.certificates import Authority
from tests.kit.cluster import free_ports
from tests.kit.scripted_api import ScriptedApi, scripted_api
from tests.kit.servers.job_apis import RayApi


class HttpJobTarget:
    goes_on = True
    runs = 20

    def __init__(self, api, secured_url, authority):
        self._api, self._secured_url, self._authority = api, secured_url, authority
        (self._port,) = free_ports(1)
        self.revive()

    @property
    def seen(self):
        return ReceivedIds([job.run for job in list(self._api.jobs.values())], self._api.jobs.clear)

    def kept(self):
        return self.seen

    def kill(self):
        self._server.shutdown()
        self._server.server_close()

    def revive(self):
        self._server = ScriptedApi(self._api.respond, "http", self._port)
        threading.Thread(target=self._server.serve_forever, args=(0.01,), daemon=True).start()

    def good(self):
        return self._job("true")

    def refusing(self):
        return self._job("false")

    def silent(self):
        return self._job("sleep")

    def absent(self):
        return self._job("true", url=f"http://127.0.0.1:{free_ports(1)[0]}")

    def untrusted(self):
        return self._job("true", url=self._secured_url)

    def connected(self):
        self._api.authorizations.add("Basic " + b64encode(f"ann:{SECRET}".encode()).decode())
        ca = self._authority.file.read_text()
        server = Connection(self._secured_url, username="ann", password=SECRET, ca=ca)
        return self._job("true", url="", connection="it", token=""), server

    def tried(self):
        return [
            (self._job("true", log="", log_field=""), ""),
            (self._job("false"), "the remote job ended as FAILED"),
            (self._job("true", token=""), "HTTP 401: the credentials are not valid"),
        ]

    def secretive(self):
        body = {"submission_id": "{submission_id}", "entrypoint": "true", "key": "${secret:a}"}
        return self._job("true", body=json.dumps(body), headers={"X-Key": "${secret:a}"})

    def _job(self, entrypoint, **options):
        url = options.pop("url", self._server.url)
        document = self._api.document(self._server.url, entrypoint, **options)
        document["dispatch"]["http_job"]["url"] = url
        return document


@contextmanager
def target(folder):
    api, authority = RayApi(), Authority(folder)
    with (
        scripted_api(api.respond, authority.issue("server")) as secured,
        patch.object(reconciler, "UNREACHABLE_S", 1.0),  # tests wait for this timeout
    ):
        instance = HttpJobTarget(api, secured.url, authority)
        try:
            yield instance
        finally:
            instance.kill()
