"""Prepares a node's data directory for `chronos init` and `chronos join`.

Every check comes before the first change to the cluster or the directory. The settings file is
written last, so that repeating an interrupted command completes it.
"""

from __future__ import annotations

import asyncio
import dataclasses
import secrets
from contextlib import suppress
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any, Final

import msgspec
import typer

from app.cli.session import allow_interrupt
from app.client.connection import authority_file, save_authority
from app.config import generated
from app.config.certificates import create_ca, renew_certificate
from app.config.data_home import FORMER_FOLDER, NODE, claim_data_dir, default_data_dir
from app.config.environment import machine_name, user_config_dir
from app.config.generated import (
    CERTIFICATE_KEYS,
    COMMAND_MODES,
    PREVIOUS_SECRET,
    SECRET,
    nested,
    read_generated,
    write_generated,
)
from app.config.inheritance import cluster_wide_values, explicit_settings, inherited_settings
from app.config.load import Config, is_loopback, load_config, split_address
from app.features.setup.client import request_join
from app.features.setup.protocol import JoinResponse, SetupError, Token
from app.node import datadir
from app.node.keyring import Keyring, KeyringError
from app.node.ports import check_ports
from engine.raft.membership import (
    Membership,
    StoredMembership,
    read_membership,
    write_membership,
)

NAME: Final = "cluster.node_id"
HTTP: Final = "server.http.address"
RAFT: Final = "cluster.raft.address"


@dataclass(frozen=True)
class NodeOptions:
    """The command-line options that describe a node."""

    config: Path | None
    data_dir: Path | None
    node_id: str | None
    host: str | None
    http: str | None
    raft: str | None
    commands: str | None = None
    is_voter: bool = field(default=False, repr=False)  # installed services have stored the repr
    awaits_third: bool = field(default=False, repr=False)

    def load(self, settings: dict[str, Any] | None) -> Config:
        """Return the configuration that the node would have with these or its stored settings."""
        flags = {NAME: self.node_id, HTTP: self.http, RAFT: self.raft, COMMAND_MODES: self.commands}
        if self.host:
            config = self._load(flags, settings)
            flags[HTTP] = self.http or _with_host(self.host, config.server.http.address)
            flags[RAFT] = self.raft or _with_host(self.host, config.cluster.raft.address)
        return self._load(flags, settings)

    def with_data_claimed(self) -> NodeOptions:
        """Move a former default data directory, and return options that find the data."""
        if "data_dir" in self.load(self.new_settings()).cluster.model_fields_set:
            return self
        claimed = claim_data_dir()
        return (
            self if claimed == default_data_dir() else dataclasses.replace(self, data_dir=claimed)
        )

    def _load(self, flags: dict[str, Any], settings: dict[str, Any] | None) -> Config:
        overrides = nested(flags | {"cluster.data_dir": self.data_dir})
        return load_config(self.config, overrides, generated=settings, may_lack=CERTIFICATE_KEYS)

    def _check_flags(self, config: Config) -> None:
        """Refuse a flag that later starts would lose, because it is stored in the lowest layer."""
        stored = _own_settings(config)
        later = self._load({}, stored | self._modes())
        overridden = [key for key, value in _own_settings(later).items() if value != stored[key]]
        if later.dispatcher.commands.modes != config.dispatcher.commands.modes:
            overridden.append(COMMAND_MODES)
        if overridden:
            raise SetupError(
                f"the configuration file or a variable sets {', '.join(overridden)} differently "
                "from the flags; set it in only one of them"
            )

    def _modes(self) -> dict[str, Any]:
        return {} if self.commands is None else {COMMAND_MODES: self.commands}

    def new_settings(self) -> dict[str, Any]:
        """Return the generated settings of a new cluster."""
        if self.host and self.host.count(":") == 1:
            raise SetupError("--address takes only a host; set the ports with --http and --raft")
        return {SECRET: secrets.token_urlsafe(), "auth.type": "api_key"}

    def current_settings(self) -> dict[str, Any]:
        """Return the directory's generated settings, or else those of a new cluster."""
        config = self.load(new := self.new_settings())
        data_dir = config.cluster.data_dir
        for address in (config.server.http.address, config.cluster.raft.address):
            if split_address(address)[0] in ("0.0.0.0", "::"):  # noqa: S104  # refused
                raise SetupError(
                    f"other machines cannot connect to {address}; use this machine's address, and "
                    "set server.http.listen to listen on all interfaces"
                )
        self._check_flags(config)
        if (data_dir / generated.WORKER).exists():
            raise SetupError(f"{data_dir} belongs to a worker; choose another with --data-dir")
        if datadir.running_node_address(data_dir) is not None:
            raise SetupError(f"a node is already running on {data_dir}; stop it first")
        # A node that was configured by hand has at most the cluster-wide settings in this file.
        stored = read_generated(data_dir / generated.SETTINGS)
        return (stored if NAME in stored else stored | new) | self._modes()


def init_node(options: NodeOptions, default_name: str | None = None) -> Config:
    """Generate whatever a new or existing single node lacks, and return its configuration."""
    settings = options.current_settings()
    data_dir = options.load(settings).cluster.data_dir
    stored = read_membership(data_dir / "raft")
    if NAME not in settings and stored.membership.sealed_secret:
        settings |= _former_secret(stored.membership, data_dir)
    config = options.load({NAME: default_name} | _identity(stored) | settings)
    if config.cluster.raft.peers or stored.membership.addresses - {stored.address}:
        if settings.get(RAFT) == config.cluster.raft.address:
            write_generated(data_dir / generated.SETTINGS, settings)
            return config
        if RAFT in settings and stored.membership.at(stored.address):
            return _move_member(config, settings, stored)
        if stored.membership.requires_login and RAFT not in settings:
            raise SetupError(f"this member's settings are missing; {datadir.JOIN_FOR_SETTINGS}")
        raise SetupError(
            "this node is part of a cluster of several nodes; start it at its own address with "
            "chronos serve, and add nodes with chronosctl cluster token create"
        )
    if config.auth.type == "none":
        raise SetupError("chronos init turns on logins; remove the setting auth.type: none")
    is_default = "data_dir" not in config.cluster.model_fields_set
    if is_default or not data_dir.is_absolute():
        try:
            check_other_cluster(config, f"*/{FORMER_FOLDER / NODE if is_default else data_dir}")
        except SetupError as error:  # the user may be in the wrong directory, or want a new cluster
            allow_interrupt(f"{error}\nthis command creates that empty cluster")
    check_ports(config)
    saved_ca, other_ca = authority_file(f"https://{config.server.http.address}"), ""
    if saved_ca.exists() and not (data_dir / "raft").exists():
        other_ca = saved_ca.read_text("ascii")
        _notify(
            f"warning: creating an empty cluster in {data_dir.absolute()}, although another one "
            f"has used this address. Its CA stays in {saved_ca}. To start that cluster instead, "
            "stop this one, and name its directory with --data-dir"
        )
    if backups := [str(path) for path in datadir.default_backup_folders(data_dir) if path.is_dir()]:
        settings.setdefault("cluster.backup_folders", backups)
    with datadir.lock_data_dir(data_dir):
        _record_setup(config, settings[SECRET])
        if not (config.server.http.tls.files or (data_dir / generated.CA_CERTIFICATE).exists()):
            create_ca(data_dir)
        _save(config, settings, [], other_ca)
    return config


def _move_member(config: Config, settings: dict[str, Any], stored: StoredMembership) -> Config:
    """Record a member's new addresses, and issue its certificate for them."""
    from app.node.replication import open_node_membership  # slow to import

    _check_reachability(config, stored.membership)
    check_ports(config)
    with datadir.lock_data_dir(config.cluster.data_dir):
        open_node_membership(config)
        _save(config, settings, [])
    _notify(f"{config.cluster.node_id} has moved to {config.cluster.raft.address}")
    return config


def check_other_cluster(config: Config, pattern: str) -> None:
    """Refuse to create a cluster at the address of a node whose directory matches a pattern."""
    data_dir, other = config.cluster.data_dir, read_generated(_node_record(config)).get("data_dir")
    exists = other and Path(other).match(pattern) and Path(other, "raft").exists()
    if exists and not (data_dir / "raft").exists():
        raise SetupError(
            f"the node at {config.server.http.address} already has a data directory; start it with "
            f"--data-dir {other}, or create an empty cluster with --data-dir {data_dir.absolute()}"
        )


def _node_record(config: Config) -> Path:
    """Return the user's file that names the data directory of the node at this address."""
    return user_config_dir() / "nodes" / f"{config.server.http.address}.json"


def _record_setup(config: Config, secret: str) -> None:
    """Record in a single node's membership, which backups include, what a restore must keep."""
    from app.node.replication import open_node_membership  # slow to import

    data_dir, stored = config.cluster.data_dir, open_node_membership(config)
    if not (old := stored.membership).requires_login:
        keyring = Keyring(data_dir / datadir.KEYS)
        asyncio.run(keyring.ensure_key())
        new = msgspec.structs.replace(
            old,
            version=old.version + 1,
            requires_login=True,
            sealed_secret=keyring.seal(secret, SECRET),
        )
        write_membership(data_dir / "raft", msgspec.structs.replace(stored, membership=new))


def _former_secret(membership: Membership, data_dir: Path) -> dict[str, str]:
    """Return the setting with the Raft secret of the cluster that a directory was restored from."""
    try:
        secret = Keyring(data_dir / datadir.KEYS).open(membership.sealed_secret, SECRET)
    except KeyringError:
        _notify(
            f"warning: without the cluster's {datadir.KEYS}, this node gets a new Raft secret and "
            "cannot stop old nodes that come back; erase their disks"
        )
        return {}
    if membership.restored_us:
        _notify(
            "this node has the backup's Raft secret. If that was rotated later, old nodes that "
            "come back would also run the jobs; erase their disks"
        )
    return {SECRET: secret}


def join_node(options: NodeOptions, token: Token, *, replace: bool) -> Config:
    """Add this machine to a cluster unless it is a member, and return its configuration."""
    current = options.current_settings()
    data_dir = options.load(current).cluster.data_dir
    stored = read_membership(data_dir / "raft")
    config, known = options.load(_identity(stored) | current), stored.membership
    is_set_up = current.get(RAFT) == config.cluster.raft.address
    # At a new address, a sole voter or its copy would become a cluster of its own.
    may_move = not replace and bool(known.voters - {stored.address})
    own = known.at(stored.address)
    promotes = bool(options.is_voter and own and own.awaits_third)
    try:
        offer = request_join(
            token, name=config.cluster.node_id if promotes else "", promotes=promotes
        )
    except SetupError:
        # A member restarts without a valid token, and while the other nodes are down.
        is_removed = stored.address and stored.address not in known.addresses
        if (
            (is_set_up or (may_move and RAFT in current))
            and token.cluster_id in (known.cluster_id, *known.predecessors)
            and not (is_removed or promotes)
        ):
            return config if is_set_up else _move_member(config, current, stored)
        raise
    membership = msgspec.convert(offer.membership, Membership)
    is_member = (
        known.log_id == membership.log_id
        and (stored.address == config.cluster.raft.address or may_move)
        and (member := membership.at(stored.address)) is not None
        and (member.assigned_id in ("", stored.member_id) or stored.is_replacement)
        and not stored.exclusion
    )
    if is_member and RAFT in current:
        offered, raft = (
            {key: offer.settings.get(key) for key in (SECRET, PREVIOUS_SECRET)},
            config.cluster.raft,
        )
        if {raft.secret, raft.previous_secret}.isdisjoint(offered.values()):
            generated.update_generated(data_dir, offered)  # its disk is older than a rotation
        return config if is_set_up else _move_member(config, current, stored)
    has_log = any(path.suffix != ".tmp" for path in data_dir.glob("raft/*"))
    has_other_data = not is_member and (has_log or NAME in current)
    if has_other_data and not replace:
        is_same = known.cluster_id == membership.cluster_id
        raise SetupError(
            f"{data_dir} holds the data of "
            f"{'a removed or different node' if is_same else 'another cluster'}; choose another "
            "directory with --data-dir, or set that data aside with --replace"
        )
    defaults = {
        NAME: machine_name(),
        HTTP: _with_host(offer.caller_host, config.server.http.address),
        RAFT: _with_host(offer.caller_host, config.cluster.raft.address),
    }
    if is_member or known.cluster_id in (membership.cluster_id, *membership.predecessors):
        defaults |= _identity(stored) | {key: current[key] for key in defaults if key in current}
    _check_reachability(options.load(current | defaults), membership)
    config = options.load(offer.settings | defaults)
    _check_settings(config, offer)
    check_ports(config)
    with datadir.lock_data_dir(data_dir):
        if not is_member:
            name, address = config.cluster.node_id, config.cluster.raft.address
            waits = options.awaits_third and len(membership.voters) == 1
            added = request_join(
                token, name=name, raft_address=address, replace=replace, awaits_third=waits
            )
            membership = msgspec.convert(added.membership, Membership)
            if has_other_data:
                _notify(f"the previous data is now in {datadir.set_aside(data_dir)}")
            write_membership(data_dir / "raft", StoredMembership.of(membership, address))
        if not (data_dir / datadir.KEYS).exists():
            write_generated(data_dir / datadir.KEYS, offer.keyring)
        if offer.ca_key:
            write_generated(data_dir / generated.CA_KEY, offer.ca_key)
            write_generated(data_dir / generated.CA_CERTIFICATE, offer.ca_certificate)
        _save(config, offer.settings, offer.urls)
    _notify(f"{config.cluster.node_id} has joined the cluster {membership.cluster_id}")
    _report_settings(config, offer)
    if len(membership.members) == 2:
        _notify(
            "it votes once a third node has joined; for a cluster of two, repeat this with --voter"
            if any(member.awaits_third for member in membership.members)
            else "warning: a cluster of two nodes needs both. If either stops before a third has "
            "joined, no job runs and no node can join until it is back. To stop this one safely, "
            f"first run: chronosctl cluster leave {config.cluster.node_id}. To avoid this risk, "
            "join a second node with --wait-for-third"
        )
    return config


def _check_reachability(config: Config, membership: Membership) -> None:
    address, others = config.cluster.raft.address, membership.addresses
    if is_loopback(address) != all(map(is_loopback, others)):
        raise SetupError(
            f"{address} and the cluster at {min(others)} cannot reach each other, because only one "
            "of them is a loopback address; give chronos init and chronos join an --address that "
            "other machines can reach"
        )
    if is_loopback(config.server.http.address) and not is_loopback(address):
        raise SetupError("the other nodes cannot reach an API on loopback; change --http")


def _check_settings(config: Config, offer: JoinResponse) -> None:
    raft = config.cluster.raft
    if raft.peers or config.cluster.standby or raft.secret != offer.settings.get(SECRET, ""):
        raise SetupError(
            f"remove cluster.raft.peers, {SECRET} and cluster.standby from this node's settings; "
            "a joining node receives the members and the secret from the cluster"
        )
    if offer.uses_own_certificates and not config.server.http.tls.files:
        raise SetupError(
            "the cluster uses its own certificates, so this node needs one too; set "
            "server.http.tls in a file, and name that file with --config"
        )


def _report_settings(config: Config, offer: JoinResponse) -> None:
    own, local = inherited_settings(config)
    own |= cluster_wide_values(config)
    different = [key for key, value in offer.settings.items() if own.get(key) != value]
    different += [key for key in offer.local_settings if key not in local]
    if copied := [key for key in offer.settings if key not in different]:
        _notify(f"settings copied from the cluster: {', '.join(copied)}")
    if different:
        _notify(
            "warning: this node may behave differently when it leads, until its configuration "
            f"has the cluster's values for: {', '.join(different)}"
        )


def _save(config: Config, settings: dict[str, Any], urls: list[str], other_ca: str = "") -> None:
    """Write the node's certificate and settings, and let this user's clients trust the CA."""
    data_dir, http = config.cluster.data_dir, config.server.http
    if (authority := data_dir / generated.CA_CERTIFICATE).exists():
        renew_certificate(config)
        try:
            for url in (f"https://{http.address}", *urls):
                file, certificate = authority_file(url), authority.read_text("ascii")
                if not (file.exists() and certificate in file.read_text("ascii")):
                    save_authority(url, certificate + other_ca)
        except OSError as error:
            _notify(f"warning: set CHRONOS_CA_FILE={authority} for chronosctl ({error})")
    with suppress(OSError):  # a service user may have no home directory
        write_generated(_node_record(config), {"data_dir": str(data_dir.absolute())})
    tls = explicit_settings(http.tls, "server.http.tls.")
    tls |= {key: str(value.absolute()) for key, value in tls.items() if isinstance(value, Path)}
    write_generated(data_dir / generated.SETTINGS, settings | _own_settings(config) | tls)


def _own_settings(config: Config) -> dict[str, Any]:
    """Return a node's name and addresses, and the secret without which they may be invalid."""
    cluster, http = config.cluster, config.server.http.address
    return {
        NAME: cluster.node_id,
        HTTP: http,
        RAFT: cluster.raft.address,
        SECRET: cluster.raft.secret,
    }


def _identity(stored: StoredMembership) -> dict[str, Any]:
    """Return the name and Raft address under which a data directory was last used."""
    member = stored.membership.find(stored.address)
    return {NAME: member.name or None, RAFT: member.address} if member else {}


def _with_host(host: str, address: str) -> str:
    host = f"[{host.strip('[]')}]" if ":" in host else host
    return f"{host}:{split_address(address)[1]}"


def _notify(text: str) -> None:
    typer.echo(f"chronos: {text}", err=True)
