"""The `cloudrun` protocol, which runs a Google Cloud Run job and waits for it to end.

After a leader change, the new leader finds the execution and keeps following it.
"""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator, Callable, Mapping
from contextlib import suppress
from typing import Any, Final
from urllib.parse import quote

import httpx
import msgspec

from engine.core.clock import SECOND_US, Clock
from engine.core.errors import ChronosError
from engine.dispatch.api import Api, ApiDispatcher
from engine.dispatch.commands.order import order_of
from engine.dispatch.credentials.tokens import TokenCache
from engine.dispatch.dispatcher import MaySend, Request, WorkerLimits, dispatchers
from engine.dispatch.http.outbound import HttpSettings
from engine.dispatch.http.recording import PERMANENT_STATUS_CODES
from engine.dispatch.http.response_headers import parse_response_metadata, retry_after_wait_us
from engine.dispatch.reactor import Reactor
from engine.dispatch.remote.dispatcher import RemoteDispatcher
from engine.dispatch.remote.work import (
    RemoteWork,
    Throttled,
    Unreachable,
    Vanished,
    connection_error,
)
from engine.dispatch.replies import NotSent, Refusal, Reply
from engine.dispatch.secrets.substitution import renewed
from engine.logs.writer import LogWriter
from engine.model.connection import Connection
from engine.model.egress import EgressPolicy
from engine.model.targets.cloudrun import CloudRun as Options

RESPONSE_TIMEOUT_S: Final = 30.0
LOOKUPS_MAX: Final = 5
"""How often an execution is looked for, over about 12 seconds, if its start got no response."""
PAGE: Final = 50
REFUSED, NOT_FOUND, BUSY = 401, 404, 429
GOOGLE: Final = "google"
STATIC_TOKEN_AUTH: Final = ("bearer", "password")
"""Authentication types in which the connection's password is itself the token."""
RUN: Final = "CHRONOS_EXECUTION_ID"
"""The variable that links a Cloud Run execution to its run, as Cloud Run picks the name."""
SUCCEEDED, FAILED = "CONDITION_SUCCEEDED", "CONDITION_FAILED"
CANCELLED_REASONS: Final = ("CANCELLING", "CANCELLED", "DELETED")
"""Reasons that mark an execution as stopped. CANCELLING may last a few seconds."""

type Json = Mapping[str, Any]
_encode = msgspec.json.Encoder().encode


class CloudRunClient:
    """Client for the Cloud Run jobs API, using one connection's credentials."""

    def __init__(self, api: Api, tokens: TokenCache, clock: Clock):
        self._api = api
        self._clock = clock
        self._tokens = tokens

    @property
    def is_open(self) -> bool:
        """Whether the client is still usable."""
        return self._api.is_open

    async def call_api(
        self, reach: EgressPolicy | None, method: str, path: str, body: Json | None
    ) -> Json:
        """Call the Cloud Run API and return the decoded response.

        Raises:
            Refusal: the API rejected the request.
            NotSent: there is no access token.
            ConnectionError: the API did not respond, is unavailable or throttles.
        """
        url, content = self._api.server.at(f"/v2/{path}"), b"" if body is None else _encode(body)
        token = await self.token(reach)
        headers = {"Authorization": f"Bearer {token}", "Content-Type": "application/json"}
        try:
            response = await self._api.call(method, url, headers, content)
            if response.status == REFUSED and self._api.server.auth == GOOGLE:
                self._tokens.refuse((self._api.server, reach), token)
                headers["Authorization"] = f"Bearer {await self.token(reach)}"
                response = await self._api.call(method, url, headers, content)
        except httpx.HTTPError as error:
            raise connection_error(error) from None
        if response.is_good:
            return response.body
        status = response.status
        reason = f"HTTP {status}: {response.reason}" if response.reason else f"HTTP {status}"
        if status >= 500:
            raise ConnectionError(reason)
        if status == BUSY:
            metadata = parse_response_metadata(response.headers)
            raise Throttled(reason, retry_after_wait_us(metadata, self._clock.now_us()) / SECOND_US)
        is_final = status in PERMANENT_STATUS_CODES
        raise Refusal(reason, Reply(response.content, status), is_final=is_final)

    async def token(self, reach: EgressPolicy | None) -> str:
        """Return the bearer token for the connection, or raise `NotSent` if there is none."""
        server = self._api.server
        if server.auth != GOOGLE:
            try:
                return (await renewed(server)).password
            except ChronosError as failure:
                raise NotSent(str(failure)) from None
        if token := self._tokens.cached_token((server, reach)):
            return token
        future: asyncio.Future[tuple[str, str]] = asyncio.get_running_loop().create_future()

        def hear(text: str, fault: str) -> None:
            if not future.done():  # otherwise the attempt has already ended
                future.set_result((text, fault))

        self._tokens.find((server, reach), hear)
        token, error = await future
        if not token:
            raise NotSent(f"could not get a Google access token: {error}")
        return token

    async def close(self) -> None:
        await self._api.close()


class Execution(RemoteWork):
    """The Cloud Run execution of one attempt. Its name is its full resource name."""

    def __init__(self, client: CloudRunClient, request: Request, may_send: MaySend):
        super().__init__(request, may_send)
        assert isinstance(request.options, Options)
        self._options = request.options
        self._client = client
        self._execution: Json = {}
        self._task_error = self._start_error = ""
        self._lookups = 0

    async def _call_api(self, method: str, path: str, body: Json | None = None) -> Json:
        return await self._client.call_api(self.request.reach, method, path, body)

    async def find(self) -> bool:
        run = {"name": RUN, "value": self.request.execution.id}
        attempt = {"name": "CHRONOS_ATTEMPT", "value": str(self.request.execution.attempt)}
        async for execution in self._paginate(f"{self._options.job}/executions", "executions"):
            containers = execution.get("template", {}).get("containers", ())
            env = [variable for container in containers for variable in container.get("env", ())]
            end = _completion_condition(execution)
            state, is_cancelled = end.get("state"), end.get("executionReason") in CANCELLED_REASONS
            is_running = state not in (SUCCEEDED, FAILED) and not is_cancelled
            is_usable = self.may_adopt(is_running=is_running, has_succeeded=state == SUCCEEDED)
            if run in env and (attempt in env or is_usable):
                self.name, self.created = execution["name"], execution.get("createTime", "")
                return True
        return False

    async def start(self) -> None:
        # Cloud Run chooses the name, so it cannot recognize a repeated request.
        if self.may_exist:
            self._lookups += 1
            reason = f"Cloud Run did not confirm whether the execution started: {self._start_error}"
            raise ConnectionError(reason) if self._lookups < LOOKUPS_MAX else Vanished(reason)
        await self._client.token(self.request.reach)  # before leadership is checked
        path = f"{self._options.job}:run"
        try:
            operation = await self.send_start(self._call_api("POST", path, self._overrides()))
        except Unreachable as error:
            raise NotSent(f"could not connect to the Cloud Run API: {error}") from None
        except ConnectionError as error:
            self._start_error = str(error)
            raise
        self.name = operation["metadata"]["name"]

    def _overrides(self) -> Json:
        options = self._options
        variables = options.env | order_of(self.request).variables()
        container = {
            "name": options.container,
            "args": options.args,
            "env": [{"name": name, "value": value} for name, value in variables.items()],
        }
        overrides = {
            "containerOverrides": [{name: value for name, value in container.items() if value}],
            "taskCount": options.tasks,
        }
        return {"overrides": {name: value for name, value in overrides.items() if value}}

    async def has_ended(self, *, is_cached: bool) -> bool:
        try:
            self._execution = await self._call_api("GET", self.name)
        except Refusal as refusal:
            if refusal.reply.status_code != NOT_FOUND:
                raise
            self.allows_retry = False
            raise Vanished("the execution was deleted before its result could be read") from None
        return _completion_condition(self._execution).get("state") in (SUCCEEDED, FAILED)

    async def read_output(self) -> None:
        if _completion_condition(self._execution)["state"] == FAILED:
            self._task_error = await self._first_task_error()

    async def result(self) -> Reply:
        end = _completion_condition(self._execution)
        message, log = str(end.get("message", "")), self._execution.get("logUri", "")
        reply = Reply(message, detail={"execution": self.name.rpartition("/")[2], "log": log})
        if end["state"] == FAILED:
            raise Refusal(self._task_error or message or "the execution failed", reply)
        return reply

    async def _first_task_error(self) -> str:
        """Describe the first failed task of an execution, or return "" if none gives a reason."""
        with suppress(Refusal):  # permission to run a job does not include listing its tasks
            async for task in self._paginate(f"{self.name}/tasks", "tasks"):
                result = task.get("lastAttemptResult", {})
                status, code = result.get("status", {}), result.get("exitCode")
                if code or status.get("code"):
                    ended = f"exit code {code}" if code else ""
                    description = ": ".join(filter(None, (ended, str(status.get("message", "")))))
                    return f"task {task.get('index', 0)} failed: {description}"
        return ""

    async def stop(self) -> bool:
        if await self.has_ended(is_cached=False):
            return True
        if _completion_condition(self._execution).get("executionReason") not in CANCELLED_REASONS:
            await self._call_api("POST", f"{self.name}:cancel", {})
        return False

    async def _paginate(self, path: str, field: str) -> AsyncIterator[Json]:
        """Yield the items from all pages of a Cloud Run list request."""
        token = ""
        while True:
            page = f"{path}?pageSize={PAGE}&pageToken={quote(token, safe='')}"
            response = await self._call_api("GET", page)
            for item in response.get(field, ()):
                yield item
            if not (token := response.get("nextPageToken", "")):
                return


@dispatchers.register("cloudrun")
class CloudRunDispatcher(ApiDispatcher[CloudRunClient], RemoteDispatcher[CloudRunClient]):
    """Dispatcher that runs Google Cloud Run jobs."""

    def __init__(
        self,
        reactor: Reactor,
        limits: WorkerLimits,
        clock: Clock,
        may_send: MaySend,
        settings: HttpSettings | None = None,
    ):
        super().__init__(reactor, limits, clock, may_send, settings)
        self._tokens = TokenCache(self._order, clock, self.network.token)

    def _order(self, action: Callable[[], None]) -> None:
        with suppress(RuntimeError):  # the node has stopped in the meantime
            self._loop.call_soon_threadsafe(action)

    async def connect(self, server: Connection) -> CloudRunClient:
        """Create a Cloud Run client, which authenticates on its first call."""
        if server.auth != GOOGLE and not (server.auth in STATIC_TOKEN_AUTH and server.password):
            raise ValueError("the connection has no Google credentials; set auth: google")
        api = self.api(server, RESPONSE_TIMEOUT_S)
        return CloudRunClient(api, self._tokens, self.clock)

    def work(self, client: CloudRunClient, request: Request, log: LogWriter) -> Execution:
        return Execution(client, request, self._may_send)

    async def leave(self) -> None:
        """Stop fetching tokens and close all clients."""
        self._tokens.close()
        await super().leave()


def _completion_condition(execution: Json) -> Json:
    """Return an execution's `Completed` condition, or an empty mapping if it has none."""
    conditions = execution.get("conditions", ())
    return next((condition for condition in conditions if condition.get("type") == "Completed"), {})
