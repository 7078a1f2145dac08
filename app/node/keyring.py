"""The keys that encrypt a cluster's secrets, stored in a file on every node.

Keys are never written to the Raft log, so a copy of the log or a backup does not reveal the
secrets. A key reaches a majority of the nodes before it encrypts its first secret. A node that was
down fetches the key from its peers when it first encounters it.

After a rotation, the log names the active key. The others are retired: they still decrypt stored
values, but encrypt, sign and authenticate nothing.
"""

from __future__ import annotations

import hashlib
import hmac
import json
import os
from base64 import b64decode, b64encode, urlsafe_b64encode
from collections.abc import Callable, Iterable, Iterator, Sequence
from pathlib import Path
from typing import Final

import structlog
from cryptography.exceptions import InvalidTag
from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey
from cryptography.hazmat.primitives.ciphers.aead import AESGCM

from app.node.datadir import KEYS
from app.node.peers import request_peer
from engine.core.alarms import Alarm, AlarmCode
from engine.core.errors import ChronosError, CorruptData, NotReady
from engine.core.files import write_atomically
from engine.core.lazy_imports import httpx
from engine.core.waiting import wait_for_next_poll

log = structlog.get_logger(__name__)

NONCE_BYTES: Final = 12
TIMEOUT_S: Final = 5.0
POLL_INTERVAL_S: Final = 2.0
PATH: Final = "/internal/keys"
MISSING_KEY_HINT: Final = (
    f"copy {KEYS} from another node or from its backup into the data directory"
)
_TO_STANDARD_BASE64: Final = str.maketrans("-_", "+/")
"""Translation table from the URL-safe Base64 alphabet to the standard one."""


class KeyringError(ChronosError):
    """A value cannot be encrypted or decrypted on this node. The message says why."""


class Keyring:
    """Encrypts and decrypts secrets, and shares the keys with the other nodes.

    Attributes:
        active_key: returns the name of the key in use, or "" for the first one in the file.
        on_open: called with the label of each decrypted value, from any thread.

    Args:
        path: the key file, created with the first secret.
        peers: returns the known base URLs of the other nodes' REST APIs.
        others: returns the number of other voters in the cluster.
        secrets: the cluster's shared secrets, newest first, which encrypt keys in transit.
        tokens: the tokens to try when authenticating to a peer.
    """

    def __init__(
        self,
        path: Path,
        *,
        peers: Callable[[], list[str]] = list,
        others: Callable[[], int] = lambda: 0,
        secrets: Sequence[str] = ("",),
        tokens: Sequence[str] = ("",),
    ):
        self._path = path
        self._peers = peers
        self._peer_count = others
        self._secrets = secrets
        self._tokens = tokens
        self._keys = _read(path)
        self._is_shared = False
        self._undecryptable = 0
        self.active_key: Callable[[], str] = str
        self.on_open: Callable[[str], None] = lambda _: None

    # ---- encryption ----

    def seal(self, text: str, label: str, *, for_urls: bool = False) -> str:
        """Encrypt text, bound to `label` so that it can only be decrypted with that label.

        Call `ready` first. With `for_urls`, the result is safe in URLs and cookies. Otherwise it
        has the format that all releases write to the Raft log.

        Raises:
            KeyringError: this node has no key.
        """
        name, key = self._key_to(f"encrypt {label}")
        nonce = os.urandom(NONCE_BYTES)
        data = nonce + AESGCM(key).encrypt(nonce, text.encode(), label.encode())
        return f"{name}.{(urlsafe_b64encode if for_urls else b64encode)(data).decode()}"

    def open(self, sealed: str, label: str) -> str:
        """Decrypt a value that `seal` encrypted.

        Raises:
            KeyringError: this node lacks the key, or the value was encrypted with another label.
        """
        text = self.decrypt(sealed, label)
        self.on_open(label)
        return text

    def open_token(self, token: str, label: str) -> str:
        """Decrypt a token that a caller presents as proof that this cluster issued it.

        Raises:
            KeyringError: it is invalid, or its key is retired and so may have leaked.
        """
        if self.active_key() not in ("", token.partition(".")[0]):
            raise KeyringError(f"the {label} token was not issued with the active key")
        return self.open(token, label)

    def reencrypt(self, sealed: str, label: str) -> str:
        """Encrypt a stored value with the active key. This does not count as a use of it."""
        return self.seal(self.decrypt(sealed, label), label)

    def _key_to(self, purpose: str) -> tuple[str, bytes]:
        name = self._active_name()
        if name not in self._keys:
            raise KeyringError(f"this node has no key to {purpose}: {MISSING_KEY_HINT}")
        return name, self._keys[name]

    def _active_name(self) -> str:
        return self.active_key() or next(iter(self._keys), "")

    def decrypt(self, sealed: str, label: str) -> str:
        """Like `open`, but without recording a use of the value."""
        name, _, text = sealed.partition(".")
        key = self._keys.get(name)
        if key is None:
            raise KeyringError(
                f"the encryption key for {label} is not on this node: {MISSING_KEY_HINT}"
            )
        data = b64decode(text.translate(_TO_STANDARD_BASE64))
        try:
            opened = AESGCM(key).decrypt(data[:NONCE_BYTES], data[NONCE_BYTES:], label.encode())
        except InvalidTag:
            raise KeyringError(
                f"{label} cannot be decrypted: the value is corrupt or was encrypted for "
                "another purpose"
            ) from None
        return opened.decode()

    def sign(self, message: bytes) -> tuple[bytes, bytes]:
        """Sign a message with Ed25519, and return the cluster's public key and the signature.

        The private key is derived from the encryption key, so it exists wherever that does. Call
        `ready` first.

        Raises:
            KeyringError: this node has no key.
        """
        _, key = self._key_to("sign the audit log")
        seed = hmac.new(key, b"chronos audit", hashlib.sha256).digest()
        private = Ed25519PrivateKey.from_private_bytes(seed)
        return private.public_key().public_bytes_raw(), private.sign(message)

    def is_missing_key(self, sealed: Iterable[str]) -> bool:
        """Return whether any of these values was encrypted with a key that this node lacks."""
        return any(text.partition(".")[0] not in self._keys for text in sealed)

    # ---- key exchange between nodes ----

    async def ready(self) -> None:
        """Make sure that an encryption key exists and that a majority of the nodes have it.

        Raises:
            NotReady: too few nodes respond, or none of them has the active key.
        """
        if self._active_name() not in self._keys:
            await self.fetch()
        if not self._active_name():
            self._generate_key()
        if self._active_name() not in self._keys:
            raise NotReady(
                f"this node lacks the active encryption key: {MISSING_KEY_HINT}; if it is lost, "
                "run chronosctl config secret rotate-key"
            )
        if not self._is_shared:
            await self._share()

    async def add_key(self) -> str:
        """Create a key, store it on a majority of the nodes, and return its name.

        Raises:
            NotReady: too few nodes respond.
        """
        await self.fetch()  # so that this node's file has every key
        name = self._generate_key()
        await self._share()
        return name

    def _generate_key(self) -> str:
        key = os.urandom(32)
        name = f"k{hashlib.sha256(key).hexdigest()[:12]}"
        self._add_keys({name: key})
        return name

    async def _share(self) -> None:
        data = self.export_keys()
        took = sum([await self._send_keys(url, data) for url in self._peers()])
        if (took + 1) * 2 <= self._peer_count() + 1:
            raise NotReady(
                "a majority of the nodes must have the encryption key first, but too many are "
                "down or still run a release without secrets"
            )
        self._is_shared = took >= self._peer_count()

    async def ensure_key(self) -> None:
        """Make sure that this node has an encryption key, even if too few peers respond."""
        if self._active_name() not in self._keys:
            try:
                await self.ready()
            except (ChronosError, OSError) as error:  # only runs that need the key may fail
                log.warning("encryption key is not shared yet", error=str(error))

    async def fetch(self) -> None:
        """Load encryption keys that an operator added to the key file, and those of the peers."""
        self._reload()
        for url in self._peers():
            response = await self._call("GET", url)
            if response is not None and response.content:
                self.import_keys(response.content)

    async def watch_for_missing_keys(
        self, stored: Callable[[], Sequence[str]], presented: Callable[[], Sequence[str]]
    ) -> None:
        """Periodically fetch missing encryption keys, until cancelled.

        Args:
            stored: returns the encrypted secrets and passwords of the cluster.
            presented: returns session tokens with an unknown key. Any client can forge one, so they
                raise no alarm.
        """
        while True:
            await self.find_missing(stored(), presented())
            await wait_for_next_poll(POLL_INTERVAL_S)

    async def find_missing(self, stored: Sequence[str], presented: Sequence[str] = ()) -> None:
        """Fetch the keys missing to decrypt these values; count stored values still without one."""
        stored = [*stored, *filter(None, [self.active_key()])]
        if self.is_missing_key([*stored, *presented]):
            await self.fetch()
        count = sum(self.is_missing_key([text]) for text in stored)
        if count and not self._undecryptable:
            log.error("encryption key is missing", values=count, file=str(self._path))
        self._undecryptable = count

    def alarms(self, node: str) -> Iterator[Alarm]:
        """Yield an alarm if this node cannot decrypt some stored values."""
        if self._undecryptable:
            yield (
                Alarm(
                    AlarmCode.ENCRYPTION_KEY_MISSING,
                    f"{node} cannot decrypt some secrets and passwords: logins, jobs and channels "
                    f"that need them fail (affected: {self._undecryptable}); {MISSING_KEY_HINT}",
                    node,
                )
            )

    def export_keys(self) -> bytes:
        """Return all encryption keys, encrypted for a peer, or empty bytes if there are none."""
        if not self._keys:
            return b""
        nonce, wrap = os.urandom(NONCE_BYTES), _transport_cipher(self._secrets[0])
        return nonce + wrap.encrypt(nonce, _serialize_keys(self._keys).encode(), None)

    def import_keys(self, data: bytes) -> None:
        """Decrypt and store the keys that a peer sent.

        Raises:
            KeyringError: the peer does not have this cluster's shared secret.
        """
        for wrap in map(_transport_cipher, self._secrets):
            try:
                text = wrap.decrypt(data[:NONCE_BYTES], data[NONCE_BYTES:], None)
            except InvalidTag:
                continue
            self._add_keys(_parse_keys(text.decode()))
            return
        raise KeyringError(
            "received encryption keys from a node that does not share the secret of this cluster"
        )

    async def _send_keys(self, url: str, data: bytes) -> bool:
        return await self._call("POST", url, data) is not None

    async def _call(self, method: str, url: str, data: bytes = b"") -> httpx.Response | None:
        try:
            response = await request_peer(
                url, self._tokens, method, PATH, timeout_s=TIMEOUT_S, content=data
            )
        except httpx.HTTPError as error:
            log.warning("key exchange with peer failed", url=url, error=str(error))
            return None
        if response.is_success:
            return response
        log.warning("peer refused key exchange", url=url, status=response.status_code)
        return None

    def _add_keys(self, keys: dict[str, bytes]) -> None:
        if keys.keys() <= self._keys.keys():
            return
        self._keys = self._keys | keys
        self._write()

    def _reload(self) -> None:
        try:
            stored = _read(self._path)
        except CorruptData as error:
            log.warning("cannot read the key file", error=str(error))
            return
        if not stored.keys() <= self._keys.keys():
            # The first key signs the audit log, so a restored key goes before any newer one.
            self._keys = stored | self._keys
            self._is_shared = False
            self._write()

    def _write(self) -> None:
        partial = self._path.with_suffix(".partial")
        keys = _serialize_keys(self._keys).encode()
        write_atomically(self._path, keys, temporary=partial, fsync=True, private=True)


def _transport_cipher(secret: str) -> AESGCM:
    return AESGCM(hmac.new(secret.encode(), b"chronos keys", hashlib.sha256).digest())


def _serialize_keys(keys: dict[str, bytes]) -> str:
    return json.dumps({name: b64encode(key).decode() for name, key in keys.items()}, indent=1)


def _parse_keys(text: str) -> dict[str, bytes]:
    return {name: b64decode(key, validate=True) for name, key in json.loads(text).items()}


def _read(path: Path) -> dict[str, bytes]:
    try:
        return _parse_keys(path.read_text(encoding="utf-8"))
    except FileNotFoundError:
        return {}
    except (OSError, ValueError, AttributeError, TypeError) as error:
        raise CorruptData(f"the key file {path} is unreadable or corrupt: {error}") from error
