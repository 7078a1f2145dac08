"""The keys by which a cluster seals its secrets: in a file on every node, and never in the log.

So a copy of the log, or a backup, is no copy of the secrets. A key is with a majority of the nodes
before the first secret is sealed by it; whoever was away asks the others when it meets it.
"""

from __future__ import annotations

import asyncio
import hashlib
import hmac
import json
import os
from base64 import b64decode, b64encode, urlsafe_b64encode
from collections.abc import Callable, Iterable, Iterator, Sequence
from pathlib import Path
from typing import Final

import httpx
import structlog
from cryptography.exceptions import InvalidTag
from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey
from cryptography.hazmat.primitives.ciphers.aead import AESGCM

from app.datadir import KEYS
from app.peers import asking
from engine.core.errors import ChronosError, CorruptData, NotReady

log = structlog.get_logger(__name__)

NONCE_BYTES: Final = 12
TIMEOUT_S: Final = 5.0
LOOK_S: Final = 2.0
PATH: Final = "/internal/keys"
REMEDY: Final = f"copy {KEYS} from another node or from its backup into the data directory"
_USUAL: Final = str.maketrans("-_", "+/")
"""From the letters of `urlsafe_b64encode` to those of `b64encode`."""


class Locked(ChronosError):
    """A secret cannot be opened here; the message says what is missing."""


class Keyring:
    """See the module.

    Attributes:
        on_open: hears the label of each text that is opened, in any thread.

    Args:
        path: the file; made with the first secret.
        peers: base URLs of the other nodes' REST APIs, as far as they are known.
        others: how many other members the cluster has.
        secrets: what the members share, the newest first: keys travel under it.
        tokens: what members show each other, one of them.
    """

    def __init__(
        self,
        path: Path,
        *,
        peers: Callable[[], list[str]] = list,
        others: int = 0,
        secrets: Sequence[str] = ("",),
        tokens: Sequence[str] = ("",),
    ):
        self._path = path
        self._peers = peers
        self._others = others
        self._wraps = [_wrap(secret) for secret in secrets]
        self._tokens = tokens
        self._keys = _read(path)
        self._is_shared = False
        self._undecryptable = 0
        self.on_open: Callable[[str], None] = lambda _: None

    # ---- sealing -----------------------------------------------------------------------------

    def seal(self, text: str, label: str, *, for_urls: bool = False) -> str:
        """A text that only who has the key can read, and only as what `label` says that it is.

        Call `ready` first. Those `for_urls` fit cookies, too; the others are as all releases write
        them into the log.

        Raises:
            Locked: there is no key here.
        """
        if not self._keys:
            raise Locked(f"no key for {label} is on this node: {REMEDY}")
        name, key = next(iter(self._keys.items()))
        nonce = os.urandom(NONCE_BYTES)
        data = nonce + AESGCM(key).encrypt(nonce, text.encode(), label.encode())
        return f"{name}.{(urlsafe_b64encode if for_urls else b64encode)(data).decode()}"

    def open(self, sealed: str, label: str) -> str:
        """What was sealed.

        Raises:
            Locked: its key is not here, or it was sealed as something else.
        """
        name, _, text = sealed.partition(".")
        key = self._keys.get(name)
        if key is None:
            raise Locked(f"the key of {label} is not on this node: {REMEDY}")
        data = b64decode(text.translate(_USUAL))
        try:
            opened = AESGCM(key).decrypt(data[:NONCE_BYTES], data[NONCE_BYTES:], label.encode())
        except InvalidTag:
            raise Locked(f"{label} was not sealed as such") from None
        self.on_open(label)
        return opened.decode()

    def sign(self, message: bytes) -> tuple[bytes, bytes]:
        """The cluster's public key, and its Ed25519 signature of a message.

        The private key follows from that of the secrets, and is wherever that is. Call `ready`
        first.

        Raises:
            Locked: there is no key here.
        """
        if not self._keys:
            raise Locked(f"no key to sign with is on this node: {REMEDY}")
        seed = hmac.new(next(iter(self._keys.values())), b"chronos audit", hashlib.sha256).digest()
        private = Ed25519PrivateKey.from_private_bytes(seed)
        return private.public_key().public_bytes_raw(), private.sign(message)

    def lacks(self, sealed: Iterable[str]) -> bool:
        """Whether any of these was sealed by a key that is not here."""
        return any(text.partition(".")[0] not in self._keys for text in sealed)

    # ---- between nodes -----------------------------------------------------------------------

    async def ready(self) -> None:
        """Have a key, and a majority of the nodes have it too.

        Raises:
            NotReady: too few of them answer.
        """
        if self._is_shared:
            return
        if not self._keys:
            await self.fetch()
        if not self._keys:
            key = os.urandom(32)
            self._learn({f"k{hashlib.sha256(key).hexdigest()[:12]}": key})
        data = self.wrapped()
        took = sum([await self._told(url, data) for url in self._peers()])
        if (took + 1) * 2 <= self._others + 1:
            raise NotReady(
                "a majority of the nodes must have the encryption key first, but too many are "
                "down or still run a release without secrets"
            )
        self._is_shared = took >= self._others

    async def fetch(self) -> None:
        """Load the keys that an operator has put into the file, and those of the peers."""
        self._reload()
        for url in self._peers():
            answer = await self._call("GET", url)
            if answer is not None and answer.content:
                self.learn(answer.content)

    async def keep_up(
        self, stored: Callable[[], Sequence[str]], presented: Callable[[], Sequence[str]]
    ) -> None:
        """Look for missing keys until cancelled.

        Args:
            stored: returns the encrypted secrets and passwords of the cluster.
            presented: returns session tokens with an unknown key. Any client can make one up, so
                they raise no alarm.
        """
        while True:
            await self.find_missing(stored(), presented())
            await asyncio.sleep(LOOK_S)

    async def find_missing(self, stored: Sequence[str], presented: Sequence[str] = ()) -> None:
        """Fetch the keys of these values, and count the stored values that still have none."""
        if self.lacks([*stored, *presented]):
            await self.fetch()
        count = sum(self.lacks([text]) for text in stored)
        if count and not self._undecryptable:
            log.error("encryption key is missing", values=count, file=str(self._path))
        self._undecryptable = count

    def alarms(self, node: str) -> Iterator[str]:
        """The alarm for stored values that this node cannot decrypt."""
        if self._undecryptable:
            yield (
                f"{node} cannot decrypt some secrets and passwords: logins, jobs and channels "
                f"that need them fail (affected: {self._undecryptable}); {REMEDY}"
            )

    def wrapped(self) -> bytes:
        """All keys as they travel; empty where there are none."""
        if not self._keys:
            return b""
        nonce = os.urandom(NONCE_BYTES)
        return nonce + self._wraps[0].encrypt(nonce, _text(self._keys).encode(), None)

    def learn(self, data: bytes) -> None:
        """Take what another node wrapped.

        Raises:
            Locked: it does not share our secret.
        """
        for wrap in self._wraps:
            try:
                text = wrap.decrypt(data[:NONCE_BYTES], data[NONCE_BYTES:], None)
            except InvalidTag:
                continue
            self._learn(_parsed(text.decode()))
            return
        raise Locked("keys came from a node that does not share the secret of this cluster")

    async def _told(self, url: str, data: bytes) -> bool:
        return await self._call("POST", url, data) is not None

    async def _call(self, method: str, url: str, data: bytes = b"") -> httpx.Response | None:
        async with httpx.AsyncClient(timeout=TIMEOUT_S, **asking(url)) as client:
            for token in self._tokens:
                headers = {"X-Chronos-Peer": token}
                try:
                    answer = await client.request(method, url + PATH, content=data, headers=headers)
                except httpx.HTTPError as error:
                    log.warning("a node was not asked for keys", url=url, error=str(error))
                    return None
                if answer.is_success:
                    return answer
        log.warning("a node refused to speak of keys", url=url, status=answer.status_code)
        return None

    def _learn(self, keys: dict[str, bytes]) -> None:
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
            # The first key signs the audit log, so a restored key goes before one made meanwhile.
            self._keys = stored | self._keys
            self._is_shared = False
            self._write()

    def _write(self) -> None:
        partial = self._path.with_suffix(".partial")
        with partial.open("w", encoding="utf-8") as file:
            partial.chmod(0o600)
            file.write(_text(self._keys))
            file.flush()
            os.fsync(file.fileno())
        partial.replace(self._path)


def _wrap(secret: str) -> AESGCM:
    return AESGCM(hmac.new(secret.encode(), b"chronos keys", hashlib.sha256).digest())


def _text(keys: dict[str, bytes]) -> str:
    return json.dumps({name: b64encode(key).decode() for name, key in keys.items()}, indent=1)


def _parsed(text: str) -> dict[str, bytes]:
    return {name: b64decode(key, validate=True) for name, key in json.loads(text).items()}


def _read(path: Path) -> dict[str, bytes]:
    try:
        return _parsed(path.read_text(encoding="utf-8"))
    except FileNotFoundError:
        return {}
    except (OSError, ValueError, AttributeError, TypeError) as error:
        raise CorruptData(f"{path} does not hold the keys that were written: {error}") from error
