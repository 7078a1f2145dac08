"""Value types for settings: durations, addresses, networks, certificates and rates.

Users write durations as text ("30s"). They are stored in microseconds (`*_us`).
"""

from __future__ import annotations

import ipaddress
import json
import re
from contextlib import suppress
from pathlib import Path
from typing import Annotated, Final, Literal

from pydantic import BeforeValidator, Field
from pydantic_settings import NoDecode

from engine.core.authorities import trusted_certificates
from engine.core.clock import DAY_US
from engine.core.durations import parse_duration
from engine.core.errors import InvalidDocument
from engine.core.hosts import is_loopback_ip, is_this_machine
from engine.core.rates import parse_rate

FOREVER: Final = "forever"
SECRET_LENGTH_MIN: Final = 16
_PROXY: Final = re.compile(r"(https?|socks4a?|socks5h?)://[^\s/]+/?")
_ORIGIN: Final = re.compile(r"\*|[a-z][a-z0-9+.-]*://[^/\s]+")


def _duration(value: object) -> object:
    if not isinstance(value, str):
        # pydantic reports the field only for a ValueError
        raise ValueError(f"{value!r} is not a duration; write text such as '30s' or '1h30m'")  # noqa: TRY004
    try:
        return parse_duration(value)
    except InvalidDocument as error:
        problem = error.problems[0]
        raise ValueError(f"{problem.reason}; {problem.hint}") from None


def split_address(text: str) -> tuple[str, int]:
    """Return the host and the port of `host:port`, an IPv6 host without its brackets.

    Raises:
        ValueError: the text is not an address.

    >>> split_address("127.0.0.1:8080"), split_address("[::1]:0")
    (('127.0.0.1', 8080), ('::1', 0))
    """
    host, colon, port = text.rpartition(":")
    if not colon or not port.isdecimal() or not 0 <= int(port) <= 65535 or not host:
        raise ValueError(f"{text!r} is not an address; write host:port, such as 127.0.0.1:8080")
    if host.startswith("[") and host.endswith("]"):
        host = host[1:-1]
    elif ":" in host:
        raise ValueError(f"{text!r}: an IPv6 host must be in brackets, such as [::1]:8080")
    if any(c.isspace() or c in "/@" for c in host):
        raise ValueError(f"{text!r} is not an address; write host:port, such as 127.0.0.1:8080")
    return host, int(port)


def is_loopback(address: str) -> bool:
    """Return whether a `host:port` address is reachable only from this machine."""
    host, _ = split_address(address)
    if host == "localhost":
        return True
    return is_loopback_ip(host)


def _address(value: object) -> object:
    if isinstance(value, str):
        split_address(value)
    return value


def split_list(value: object) -> object:
    """Split text from the environment into a list: `a,b`, or JSON such as `["a", "b"]`."""
    if not isinstance(value, str):
        return value
    if value.lstrip().startswith("["):
        with suppress(ValueError):  # an IPv6 address also starts with a bracket
            return json.loads(value)
    return [part.strip() for part in value.split(",") if part.strip()]


def _addresses(value: object) -> object:
    """Validate a list of addresses, or `a:1,b:2` from an environment variable."""
    value = split_list(value)
    if isinstance(value, list | tuple):
        for item in value:
            _address(item)
    return value


def _origins(value: object) -> object:
    """Validate a list of origins, or `https://a,https://b` from an environment variable."""
    value = split_list(value)
    if isinstance(value, list | tuple):
        for item in value:
            if not _ORIGIN.fullmatch(str(item)):
                raise ValueError(f"{item!r} is not an origin; write https://host, without a path")
    return value


def _sender_names(value: object) -> object:
    """Validate a list of DNS names. Unlike a web page's origin, they have no scheme."""
    value = split_list(value)
    if isinstance(value, list | tuple):
        for item in value:
            if not re.fullmatch(r"[a-z0-9-]+(?:\.[a-z0-9-]+)+", str(item)):
                raise ValueError(
                    f"{item!r} is not a DNS name; write one such as events.example.org"
                )
    return value


Duration = Annotated[int, BeforeValidator(_duration)]


def _days(value: object) -> object:
    """Convert a duration such as "90d" or "2160h" to whole days, or "forever" to None."""
    if value is None or value == FOREVER:
        return None
    length_us = _duration(value)
    if not isinstance(length_us, int) or length_us < DAY_US or length_us % DAY_US:
        raise ValueError(f"{value!r} is not a whole number of days; write 90d, or {FOREVER}")
    return length_us // DAY_US


Days = Annotated[int | None, BeforeValidator(_days)]
Address = Annotated[str, BeforeValidator(_address)]
Addresses = Annotated[tuple[str, ...], NoDecode, BeforeValidator(_addresses)]
Names = Annotated[tuple[str, ...], NoDecode, BeforeValidator(split_list)]
Modes = Annotated[tuple[Literal["host", "sandbox"], ...], NoDecode, BeforeValidator(split_list)]
Paths = Annotated[tuple[Path, ...], NoDecode, BeforeValidator(split_list)]
Origins = Annotated[tuple[str, ...], NoDecode, BeforeValidator(_origins)]
SenderNames = Annotated[tuple[str, ...], NoDecode, BeforeValidator(_sender_names)]


def _certificates(value: object) -> object:
    """Validate the path of a PEM file that contains certificates."""
    if isinstance(value, str) and value:
        try:
            trusted_certificates(Path(value))
        except OSError as error:
            raise ValueError(
                f"{value!r} cannot be read: {error.strerror}; specify a PEM file"
            ) from None
    return value or None


def _proxy(value: object) -> object:
    """Validate a proxy URL in the format that libcurl accepts."""
    if isinstance(value, str) and value and not _PROXY.fullmatch(value):
        schemes = "http://, https://, socks5:// or socks5h://"
        raise ValueError(f"is not the URL of a proxy; write {schemes} and host:port")
    return value


def _rate(value: object) -> object:
    """Validate a rate limit such as `600/m`, or `off`."""
    parse_rate(str(value))
    return value


def _networks(value: object) -> object:
    """Validate a list of IP addresses and networks, or text like `10.0.0.5,10.1.0.0/16`."""
    value = split_list(value)
    if isinstance(value, list | tuple):
        for item in value:
            try:
                ipaddress.ip_network(str(item))
            except ValueError:
                hint = "write 10.0.0.5 or 10.1.0.0/16"
                raise ValueError(f"{item!r} is not an IP address or network; {hint}") from None
    return value


RateText = Annotated[str, BeforeValidator(_rate)]
Networks = Annotated[tuple[str, ...], NoDecode, BeforeValidator(_networks)]
Certificates = Annotated[Path | None, BeforeValidator(_certificates)]
Proxy = Annotated[str, BeforeValidator(_proxy)]
WebAddress = Annotated[str, Field(pattern=r"^(https?://\S+)?$")]
WebAddresses = Annotated[tuple[WebAddress, ...], NoDecode, BeforeValidator(split_list)]


def _issuer(value: object) -> object:
    """Validate the URL of an identity provider. An empty value means no provider."""
    if isinstance(value, str) and value:
        if not value.startswith(("https://", "http://")) or re.search(r"[\s?#]", value):
            raise ValueError(
                f"{value!r} is not an issuer URL; write it like https://login.example.org"
            )
        if not value.startswith("https://") and not is_this_machine(value):
            raise ValueError(f"{value!r} would send tokens in the clear; use an https:// URL")
    return value


IssuerUrl = Annotated[str, BeforeValidator(_issuer)]
