"""SQL: runs a statement or a procedure on PostgreSQL, MySQL or MariaDB."""

from __future__ import annotations

import re
from collections.abc import Mapping
from typing import Annotated, Any, ClassVar, Final, Self
from urllib.parse import parse_qsl, urlsplit

from pydantic import (
    Field,
    StrictBool,
    ValidationError,
    ValidatorFunctionWrapHandler,
    WrapValidator,
    field_validator,
    model_validator,
)

from engine.core import limits
from engine.model.connection import Connection, connection_of
from engine.model.credentials.references import REFERENCE
from engine.model.expressions.placeholders import NAME, for_mysql, for_postgresql
from engine.model.targets import protocol
from engine.model.targets.server import Server

RUN_PARAMETERS: Final = ("execution_id", "job_id", "attempt", "scheduled_time", "traceparent")
"""The SQL parameters that Chronos provides for every run."""

_MODES: Final = ("disable", "prefer", "require", "verify-ca", "verify-full")
_ENCRYPTED: Final = _MODES[2:]
"""The modes that guarantee TLS. With `prefer`, a server without TLS is used unencrypted."""
_TLS: Final = {
    **{mode: mode for mode in _MODES},
    "disabled": "disable",
    "preferred": "prefer",
    "required": "require",
    "verify_ca": "verify-ca",
    "verify_identity": "verify-full",
}
"""Maps the TLS mode names of libpq and of MySQL's clients to those of libpq."""
_TLS_OPTIONS: Final = ("sslmode", "ssl-mode")
_MYSQL_OPTIONS: Final = ("charset", "connect_timeout")
_POSTGRESQL_OPTIONS: Final = (
    *("application_name", "channel_binding", "connect_timeout", "keepalives", "keepalives_count"),
    *("keepalives_idle", "keepalives_interval", "load_balance_hosts", "options", "require_auth"),
    *("ssl_min_protocol_version", "sslnegotiation", "sslsni", "target_session_attrs"),
    "tcp_user_timeout",
)
"""The libpq options that name no other host, no credentials and no file on the node."""


def driver_options(server: Connection) -> dict[str, str]:
    """Return the parameters of a database's URL that are passed to its driver.

    Raises:
        ValueError: a parameter is not supported.
    """
    supported = _POSTGRESQL_OPTIONS if server.scheme.startswith("postgres") else _MYSQL_OPTIONS
    query = parse_qsl(urlsplit(server.url).query, keep_blank_values=True)
    options = {name: value for name, value in query if name not in _TLS_OPTIONS}
    if unknown := sorted(options.keys() - supported):
        raise ValueError(
            f"the database URL has the parameter {unknown[0][:60]!r}; "
            f"only sslmode, {', '.join(supported)} are supported"
        )
    if not options.get("connect_timeout", "1").isdecimal():
        raise ValueError("connect_timeout in the database URL must be a whole number of seconds")
    return options


def tls_mode(server: Connection) -> str:
    """Return the TLS mode in a database's URL, as a libpq `sslmode` value.

    >>> tls_mode(Connection("mysql://db?ssl-mode=VERIFY_CA")), tls_mode(Connection("postgres://db"))
    ('verify-ca', 'prefer')

    Raises:
        ValueError: the URL has an unknown mode.
    """
    mode = "verify-full" if server.ca or server.certificate else "prefer"
    for name, value in parse_qsl(urlsplit(server.url).query, keep_blank_values=True):
        if name not in _TLS_OPTIONS:
            continue
        if value.lower() not in _TLS:
            raise ValueError(
                f"the database URL has an unknown sslmode; use one of {', '.join(_MODES)}"
            )
        mode = _TLS[value.lower()]
    return mode


def _one_error(value: Any, validate: ValidatorFunctionWrapHandler) -> Any:
    """Report a single error for a parameter, instead of one for each type that it may have."""
    try:
        return validate(value)
    except ValidationError as error:
        raise ValueError(error.errors()[0]["msg"]) from error


Parameter = Annotated[
    Annotated[str, Field(coerce_numbers_to_str=True, max_length=limits.PAYLOAD.maximum)]
    | StrictBool
    | None,
    WrapValidator(_one_error),
]


@protocol("sql")
class Sql(Server):
    """Options for running a SQL statement with parameters."""

    METHOD: ClassVar[str] = "EXECUTE"
    TYPED: ClassVar[tuple[str, ...]] = ("parameters",)
    PORTS: ClassVar[Mapping[str, int]] = {
        "postgresql": 5432,
        "postgres": 5432,
        "mysql": 3306,
        "mariadb": 3306,
    }

    statement: Annotated[
        str,
        Field(
            min_length=1,
            max_length=limits.PAYLOAD.maximum,
            description=(
                "One SQL statement, such as CALL clean_up(:days). It can also use these "
                "parameters of the run: "
            )
            + ", ".join(f":{name}" for name in RUN_PARAMETERS)
            + ".",
        ),
    ]
    parameters: Annotated[
        dict[
            Annotated[str, Field(pattern=f"^{NAME}$", max_length=60)],
            Parameter,
        ],
        Field(max_length=limits.LIST_ITEMS.maximum),
    ] = Field(default_factory=dict)
    """The statement's parameter values by name: days is bound to :days. Values are sent separately
    from the statement, and a null is sent as NULL."""
    search_path: Annotated[str, Field(max_length=500)] = ""
    """The PostgreSQL schemas to search, separated by commas."""
    read_only: bool = False
    """Whether the database server must reject any change to data."""

    @classmethod
    def is_encrypted(cls, server: Connection) -> bool:
        """Return whether the database's TLS mode guarantees encryption."""
        return tls_mode(server) in _ENCRYPTED

    @field_validator("url")
    @classmethod
    def _check_url_query(cls, url: str) -> str:
        tls_mode(Connection(url))
        driver_options(Connection(url))
        return url

    @field_validator("statement")
    @classmethod
    def _check_statement(cls, statement: str) -> str:
        if REFERENCE.search(statement):
            raise ValueError(
                "the SQL statement names a secret; pass it in parameters, which are sent separately"
            )
        if "\x00" in statement:
            raise ValueError("the SQL statement contains a NUL character")
        return statement

    @model_validator(mode="after")
    def _uses_its_parameters(self) -> Self:
        if reserved := sorted(self.parameters.keys() & set(RUN_PARAMETERS)):
            raise ValueError(
                f"the SQL parameter name {reserved[0]} is reserved for the run's own value"
            )
        # A connection may lead to either database, and they parse comments and quotes differently.
        used = {
            *for_postgresql(self.statement, self.parameters).names,
            *for_mysql(self.statement, self.parameters).names,
        }
        if unused := sorted(self.parameters.keys() - used):
            raise ValueError(
                f"the SQL parameter {unused[0]} is set, but the statement does not use :{unused[0]}"
            )
        return self

    @property
    def address(self) -> str:
        """The connection's name, or else the database server's URL without credentials."""
        if self.connection:
            return f"sql:{self.connection}"
        return re.split(r"[?#]", connection_of(self.url).url)[0]

    @property
    def body(self) -> str:
        """The SQL statement, shown to users as the request body."""
        return self.statement
