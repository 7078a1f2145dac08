"""Enforces the egress restrictions of a `Route` on the whole Apprise process.

This is necessary because each Apprise service connects in its own way. It replaces functions of
`socket` and `requests`, so it must never run in the node's process.
"""

from __future__ import annotations

import os
import socket
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any
from urllib.parse import urlsplit

from engine.core.system.files import PrivateFile
from engine.dispatch.egress import Route
from engine.dispatch.http.outbound import HostRefused
from engine.model.connection import Connection
from engine.model.targets.server import WEB


class Confinement:
    """Checks every HTTP request, redirect and socket connection against a `Route`.

    Attributes:
        refusal: why the latest connection was refused. Apprise itself hides the exception.
        failures: the status and `Retry-After` of each failed HTTP request, which Apprise hides too.
            The status is 0 if there was no response.
    """

    def __init__(self, route: Route):
        self.refusal = ""
        self.failures: list[tuple[int, str]] = []
        self._route = route
        self._names: dict[str, str] = {}
        """The host name that each address was resolved from."""
        self._is_proxied = False

    @contextmanager
    def installed(self) -> Iterator[None]:
        """Restrict the process's connections permanently. TLS works only inside this context."""
        self._route_requests()
        if self._route.reach is not None:
            self._record_lookups()
            sys.addaudithook(self._check_socket)
        with PrivateFile(self._route.authorities(Connection(""))) as bundle:
            os.environ["SSL_CERT_FILE"] = os.environ["REQUESTS_CA_BUNDLE"] = bundle.path
            yield

    def _route_requests(self) -> None:
        from requests.adapters import HTTPAdapter

        send = HTTPAdapter.send

        def routed(adapter: Any, request: Any, **options: Any) -> Any:
            url = urlsplit(request.url)
            host = url.hostname or ""
            self._check(host, url.port or WEB[url.scheme])
            proxy = self._route.proxy_for(url.scheme, host)
            options["proxies"] = {url.scheme: proxy} if proxy else {}
            self._is_proxied = bool(proxy)
            try:
                response = send(adapter, request, **options)
            except OSError:
                self.failures.append((0, ""))
                raise
            finally:
                self._is_proxied = False
            if not response.ok:
                retry_after = response.headers.get("Retry-After", "")
                self.failures.append((response.status_code, retry_after))
            return response

        HTTPAdapter.send = routed  # type: ignore[method-assign,assignment]

    def _record_lookups(self) -> None:
        resolve = socket.getaddrinfo

        def recorded(host: Any, *arguments: Any, **options: Any) -> Any:
            addresses = resolve(host, *arguments, **options)
            self._names |= {str(address[0]): host for *_, address in addresses}
            return addresses

        socket.getaddrinfo = recorded

    def _check_socket(self, event: str, arguments: tuple[Any, ...]) -> None:
        if event not in ("socket.connect", "socket.sendto", "socket.sendmsg") or self._is_proxied:
            return
        sock, destination = arguments
        if sock.family not in (socket.AF_INET, socket.AF_INET6) or destination is None:
            return
        address, port = destination[:2]  # or a name, which the socket resolves itself
        host = self._names.get(address, address)
        for *_, resolved in socket.getaddrinfo(address, port, sock.family):
            self._names[str(resolved[0])] = host
            self._check(host, port, str(resolved[0]))

    def _check(self, host: str, port: int, address: str = "") -> None:
        try:
            self._route.check_host(host, port, address)
        except HostRefused as refusal:
            self.refusal = str(refusal)
            raise PermissionError(self.refusal) from None
