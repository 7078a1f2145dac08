"""The synchronous and asynchronous clients for a Chronos cluster's REST API."""

from __future__ import annotations

import json
import logging
import os
import re
import ssl
from collections.abc import AsyncGenerator, AsyncIterator, Generator, Iterator, Mapping, Sequence
from contextlib import aclosing, closing
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final, cast
from urllib.parse import urlsplit

import httpx

from . import values
from .async_calls import AsyncCalls
from .calls import Calls
from .course import Nodes, Patience, data_of, refused
from .errors import NotFound
from .events import Place, follow, follow_async
from .keys import new_key
from .sending import retry_async, send, send_async
from .urls import split_urls
from .values import query_text, seconds_in, sql_request

if TYPE_CHECKING:
    import pandas as pd
    import pyarrow as pa

    from . import types
    from .waiting import Duration

URL: Final = "http://127.0.0.1:8080"
TIMEOUT_S: Final = 30.0
RETRIES: Final = 5
"""Default number of retries. They span about six seconds, longer than a leader election."""
HERE: Final = re.compile(r"localhost$|.*\.localhost$|127\.|::1$")
UNITS: Final = values.UNITS
SQL_PATH: Final = "/api/v1/sql"
ARROW: Final = "application/vnd.apache.arrow.stream"
STREAM_WAIT_S: Final = 120.0
"""How long a node may take for the next part of a query result, in addition to the timeout."""
WARNINGS_HEADER: Final = "X-Chronos-Warnings"
LINEARIZABLE: Final = {"consistency": "linearizable"}
_log = logging.getLogger("chronos_client")


class ConnectionSettings:
    """The connection settings and request building that both clients share."""

    def __init__(
        self,
        url: str | Sequence[str] | None,
        api_key: str | None,
        timeout_s: float,
        patience: Patience,
        is_confirmed: bool,
        *,
        adds_keys: bool = True,
    ):
        configured = url or os.environ.get("CHRONOS_URL", "")
        urls = [configured] if isinstance(configured, str) else configured
        self.nodes = Nodes(split_urls(*urls) or [URL])
        self.timeout_s = timeout_s
        self.patience = patience
        self.adds_keys = adds_keys
        """Whether writes without an idempotency key get a new one."""
        self.headers = {"User-Agent": "chronos-client"}
        if api_key:
            self.headers["Authorization"] = f"Bearer {api_key}"
        self.consistency = LINEARIZABLE if is_confirmed else {}

    def http_options(self) -> dict[str, Any]:
        """Return the httpx client options. Proxies are ignored if all nodes are on this machine."""
        hosts = [urlsplit(url).hostname or "" for url in self.nodes.urls]
        return {"trust_env": not all(map(HERE.match, hosts)), "verify": _trusted()}

    def request(
        self,
        method: str,
        path: str,
        params: Mapping[str, Any] | None,
        document: object,
        key: str | None,
        if_match: int | str | None,
    ) -> dict[str, Any]:
        """Return the httpx arguments for an API request, except for the URL."""
        query = {
            name: query_text(value) for name, value in (params or {}).items() if value is not None
        }
        headers = dict(self.headers)
        if method == "GET":
            query = self.consistency | query
        elif key or self.adds_keys:
            headers["Idempotency-Key"] = key or new_key()
        if if_match is not None:
            headers["If-Match"] = f'"{if_match}"' if isinstance(if_match, int) else if_match
        arguments: dict[str, Any] = {"params": query, "headers": headers}
        if isinstance(document, bytes):
            arguments["content"] = document
            headers["Content-Type"] = "application/octet-stream"
        elif document is not None:
            arguments["json"] = document
        # A request that asks the server to wait must not time out meanwhile.
        timeout_s = self.timeout_s + seconds_in(str(query.get("wait", "")))
        return arguments | {"timeout": self.nodes.timeout(timeout_s)}

    def stream_request(self, query: Mapping[str, Any], media_type: str) -> dict[str, Any]:
        """Return the httpx arguments that request a query's whole result in frames."""
        from .frames import MEDIA_TYPE

        arguments = self.request("POST", SQL_PATH, self.consistency, query, None, None)
        arguments["headers"]["Accept"] = f"{MEDIA_TYPE}, {media_type}"
        return arguments | {"timeout": self.nodes.timeout(self.timeout_s + STREAM_WAIT_S)}

    def place(self, after: str | None, **filters: object) -> Place:
        """Return a cursor that starts reading the event stream after the given event ID."""
        query = {name: value for name, value in filters.items() if value is not None}
        return Place(self.nodes, query, after)


class Client(Calls):
    """A synchronous client for a Chronos cluster.

    Failed requests are retried on the next node until one responds. Idempotency keys make this safe
    for writes. Each method raises an `ApiError` if the cluster refuses the request, and
    `Unreachable` if no node responds.

    Args:
        url: the URL of one or more nodes. Defaults to `CHRONOS_URL` (comma-separated), and then to
            this machine.
        api_key: the API key. Defaults to `CHRONOS_API_KEY`, and then to the content of the file
            that `CHRONOS_API_KEY_FILE` names.
        timeout_s: the timeout of each try in seconds, in addition to a request's own `wait`.
        retries: how many times a request is retried.
        is_confirmed: make reads linearizable, so that they see every write acknowledged by any
            node.
        http: an httpx client to use instead of the default, for example with other certificates.
    """

    def __init__(
        self,
        url: str | Sequence[str] | None = None,
        api_key: str | None = None,
        *,
        timeout_s: float = TIMEOUT_S,
        retries: int = RETRIES,
        is_confirmed: bool = False,
        http: httpx.Client | None = None,
    ):
        self._settings = ConnectionSettings(
            url, api_key or _key_of_environment(), timeout_s, Patience(retries), is_confirmed
        )
        self.http = http or httpx.Client(**self._settings.http_options())
        super().__init__(self.request)

    def __enter__(self) -> Client:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    @property
    def nodes(self) -> Sequence[str]:
        """The URLs of the cluster's nodes."""
        return self._settings.nodes.urls

    def close(self) -> None:
        """Close the client's HTTP connections."""
        self.http.close()

    def wait_for_run(self, run_id: str, timeout: Duration | None = None) -> types.ExecutionDetail:
        """Wait until a run of a job or workflow has finished, and return it, even if it failed.

        The wait outlasts restarts of nodes and changes of the leader. `timeout` is a `timedelta`, a
        text such as `2h`, or seconds. By default, there is no limit.

        Raises:
            WaitTimeout: the run had not finished in time. It continues.
        """
        from .waiting import has_finished, wait_until

        def read() -> Any:
            try:
                return self.executions.read(run_id)
            except NotFound:  # this node may be behind the one that started the run
                return self.request("GET", f"/api/v1/executions/{run_id}", LINEARIZABLE)

        return cast("types.ExecutionDetail", wait_until(read, has_finished, timeout))

    def follow_events(
        self,
        *,
        after: str | None = None,
        kind: Sequence[str] | None = None,
        namespace: str | None = None,
        q: str | None = None,
    ) -> Iterator[types.EventDocument]:
        """Yield the cluster's events indefinitely, resuming after a broken connection.

        Args:
            after: start after the event with this ID. By default, start now.
            kind: only events of these kinds.
            namespace: only events of jobs in this namespace.
            q: only events with this text in the job's name or the event's text.
        """
        cursor = self._settings.place(after, kind=kind, namespace=namespace, q=q)
        events: Any = follow(self.http, cursor, self._settings.headers)
        return events  # type: ignore[no-any-return]

    def query_dataframe(
        self, sql: str, parameters: Mapping[str, Any] | None = None
    ) -> pd.DataFrame:
        """Return all rows of a SQL query on the run history as a pandas DataFrame.

        Args:
            sql: one read-only statement, in which `$name` is a parameter.
            parameters: a text, number, boolean, date or datetime for each `$name`.

        Raises:
            Invalid: the query was rejected, failed or exceeded a limit of time or memory.
            IncompleteResult: the connection broke or timed out before the last row.
            TypeError: a parameter has another type. NumPy and pandas scalars are converted.
            ImportError: pyarrow or pandas is not installed.
        """
        from .tables import require, to_dataframe

        require("pandas")
        return to_dataframe(self.query_arrow(sql, parameters))

    def query_arrow(self, sql: str, parameters: Mapping[str, Any] | None = None) -> pa.Table:
        """Return all rows of a SQL query as an Arrow table. See `query_dataframe`."""
        from .tables import ArrowDecoder

        decoder = ArrowDecoder()
        with closing(self.stream_query(sql_request(sql, parameters), ARROW)) as chunks:
            return decoder.table([batch for chunk in chunks for batch in decoder.feed(chunk)])

    def query_batches(
        self, sql: str, parameters: Mapping[str, Any] | None = None
    ) -> Generator[pa.RecordBatch, None, None]:
        """Yield the rows of a SQL query as Arrow batches of a few MB. See `query_dataframe`.

        Closing the generator cancels the query.
        """
        from .tables import ArrowDecoder

        decoder = ArrowDecoder()
        with closing(self.stream_query(sql_request(sql, parameters), ARROW)) as chunks:
            for chunk in chunks:
                yield from decoder.feed(chunk)

    def read_file(self, execution_id: str, name: str) -> bytes:
        """Return the content of a file that a run has left in `CHRONOS_FILES`.

        `executions.list_run_files` lists the names.
        """
        path = f"/api/v1/executions/{execution_id}/files/download"
        return self.send("GET", path, {"name": name}).content

    def stream_query(
        self, query: Mapping[str, Any], media_type: str
    ) -> Generator[bytes, None, None]:
        """Yield the whole result of a SQL query as the parts of a CSV, Arrow or Parquet file.

        `query` has the fields `sql`, `parameters` and `id`. See `query_dataframe` for the errors.
        """
        from .frames import read_frames

        settings = self._settings
        arguments = settings.stream_request(query, media_type)
        response = send(
            self.http,
            settings.nodes,
            settings.patience,
            "POST",
            SQL_PATH,
            arguments,
            is_streamed=True,
        )
        with closing(response):
            if not response.is_success:
                raise refused(response)
            yield from read_frames(response)

    def request(
        self,
        method: str,
        path: str,
        params: Mapping[str, Any] | None = None,
        *,
        document: object = None,
        key: str | None = None,
        if_match: int | str | None = None,
    ) -> Any:
        """Send any API request, and return the `data` of its response.

        Use this for endpoints that this release of the SDK has no method for.
        """
        response = self.send(method, path, params, document=document, key=key, if_match=if_match)
        return data_of(response)

    def send(
        self,
        method: str,
        path: str,
        params: Mapping[str, Any] | None = None,
        *,
        document: object = None,
        key: str | None = None,
        if_match: int | str | None = None,
        headers: Mapping[str, str] | None = None,
        **options: Any,
    ) -> httpx.Response:
        """Send any API request, and return the whole response if it is successful.

        Use this to upload or download files. `options`, such as `content`, are passed to httpx.
        """
        settings = self._settings
        arguments = settings.request(method, path, params, document, key, if_match) | options
        arguments["headers"] |= headers or {}
        is_repeatable = method == "GET" or "Idempotency-Key" in arguments["headers"]
        response = send(
            self.http,
            settings.nodes,
            settings.patience,
            method,
            path,
            arguments,
            is_repeatable=is_repeatable,
        )
        if not response.is_success:
            raise refused(response)
        self._report_warnings(response.headers.get(WARNINGS_HEADER))
        return response

    def _report_warnings(self, header: str | None) -> None:
        _log_warnings(header)


class AsyncClient(AsyncCalls):
    """An asynchronous client for a Chronos cluster, with the same arguments as `Client`."""

    def __init__(
        self,
        url: str | Sequence[str] | None = None,
        api_key: str | None = None,
        *,
        timeout_s: float = TIMEOUT_S,
        retries: int = RETRIES,
        is_confirmed: bool = False,
        http: httpx.AsyncClient | None = None,
    ):
        self._settings = ConnectionSettings(
            url, api_key or _key_of_environment(), timeout_s, Patience(retries), is_confirmed
        )
        self._http = http or httpx.AsyncClient(**self._settings.http_options())
        super().__init__(self.request)

    async def __aenter__(self) -> AsyncClient:
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.close()

    async def close(self) -> None:
        """Close the client's HTTP connections."""
        await self._http.aclose()

    async def wait_for_run(
        self,
        run_id: str,
        timeout: Duration | None = None,  # noqa: ASYNC109
    ) -> types.ExecutionDetail:
        """Wait until a run has finished, and return it, as `Client.wait_for_run` does."""
        from .waiting import has_finished, wait_until_async

        async def read() -> Any:
            try:
                return await self.executions.read(run_id)
            except NotFound:
                return await self.request("GET", f"/api/v1/executions/{run_id}", LINEARIZABLE)

        return cast("types.ExecutionDetail", await wait_until_async(read, has_finished, timeout))

    def follow_events(
        self,
        *,
        after: str | None = None,
        kind: Sequence[str] | None = None,
        namespace: str | None = None,
        q: str | None = None,
    ) -> AsyncIterator[types.EventDocument]:
        """Yield the cluster's events indefinitely, as `Client.follow_events` does."""
        cursor = self._settings.place(after, kind=kind, namespace=namespace, q=q)
        events: Any = follow_async(self._http, cursor, self._settings.headers)
        return events  # type: ignore[no-any-return]

    async def query_dataframe(
        self, sql: str, parameters: Mapping[str, Any] | None = None
    ) -> pd.DataFrame:
        """Return all rows of a SQL query as a DataFrame, as `Client.query_dataframe` does."""
        from .tables import require, to_dataframe

        require("pandas")
        return to_dataframe(await self.query_arrow(sql, parameters))

    async def query_arrow(self, sql: str, parameters: Mapping[str, Any] | None = None) -> pa.Table:
        """Return all rows of a SQL query as an Arrow table, as `Client.query_arrow` does."""
        from .tables import ArrowDecoder

        decoder = ArrowDecoder()
        async with aclosing(self.stream_query(sql_request(sql, parameters), ARROW)) as chunks:
            return decoder.table([batch async for chunk in chunks for batch in decoder.feed(chunk)])

    async def query_batches(
        self, sql: str, parameters: Mapping[str, Any] | None = None
    ) -> AsyncGenerator[pa.RecordBatch, None]:
        """Yield the rows of a SQL query as Arrow batches, as `Client.query_batches` does."""
        from .tables import ArrowDecoder

        decoder = ArrowDecoder()
        async with aclosing(self.stream_query(sql_request(sql, parameters), ARROW)) as chunks:
            async for chunk in chunks:
                for batch in decoder.feed(chunk):
                    yield batch

    async def read_file(self, execution_id: str, name: str) -> bytes:
        """Return the content of a file that a run has left in `CHRONOS_FILES`.

        `executions.list_run_files` lists the names.
        """
        path = f"/api/v1/executions/{execution_id}/files/download"
        return (await self._send("GET", path, {"name": name})).content

    async def stream_query(
        self, query: Mapping[str, Any], media_type: str
    ) -> AsyncGenerator[bytes, None]:
        """Yield a query's result as the parts of a file, as `Client.stream_query` does."""
        from .frames import read_frames_async

        settings = self._settings
        arguments = settings.stream_request(query, media_type)

        async def open_stream(node: str) -> httpx.Response:
            request = self._http.build_request("POST", node + SQL_PATH, **arguments)
            response = await self._http.send(request, stream=True)
            if not response.is_success:
                await response.aread()
            return response

        response = await retry_async(settings.nodes, settings.patience, open_stream)
        async with aclosing(response):
            if not response.is_success:
                raise refused(response)
            async for chunk in read_frames_async(response):
                yield chunk

    async def request(
        self,
        method: str,
        path: str,
        params: Mapping[str, Any] | None = None,
        *,
        document: object = None,
        key: str | None = None,
        if_match: int | str | None = None,
    ) -> Any:
        """Send any API request, and return the `data` of its response.

        Use this for endpoints that this release of the SDK has no method for.
        """
        return data_of(await self._send(method, path, params, document, key, if_match))

    async def _send(
        self,
        method: str,
        path: str,
        params: Mapping[str, Any] | None,
        document: object = None,
        key: str | None = None,
        if_match: int | str | None = None,
    ) -> httpx.Response:
        settings = self._settings
        arguments = settings.request(method, path, params, document, key, if_match)
        response = await send_async(
            self._http, settings.nodes, settings.patience, method, path, arguments
        )
        if not response.is_success:
            raise refused(response)
        _log_warnings(response.headers.get(WARNINGS_HEADER))
        return response


def _log_warnings(header: str | None) -> None:
    """Log the policy warnings in a response header."""
    for warning in json.loads(header or "[]"):
        _log.warning("%s (policy %s)", warning.get("message"), warning.get("policy"))


def _key_of_environment() -> str | None:
    file = os.environ.get("CHRONOS_API_KEY_FILE")
    key = os.environ.get("CHRONOS_API_KEY")
    return key or (Path(file).read_text(encoding="utf-8").strip() if file else None)


def _trusted() -> ssl.SSLContext:
    """Build a TLS context from the environment variables that `chronosctl` also reads."""
    authority, certificate = (
        os.environ.get(name) for name in ("CHRONOS_CA_FILE", "CHRONOS_CLIENT_CERT")
    )
    context = httpx.create_ssl_context()
    if authority:
        context.load_verify_locations(authority)
    if certificate:
        context.load_cert_chain(certificate, os.environ.get("CHRONOS_CLIENT_KEY"))
    return context
