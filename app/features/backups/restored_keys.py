"""Gives a restored data directory the keys for its secrets, or refuses the restore."""

from __future__ import annotations

import json
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from pathlib import Path

from app.features.backups.recovery_key import RecoveryKey
from app.node.datadir import KEYS
from engine.core.errors import ChronosError
from engine.core.files import write_atomically
from engine.raft.pysync.bootstrap import replay_log
from engine.raft.replica import Replica
from engine.state.rules.encryption import ciphertexts_of
from engine.state.view import View


@dataclass(frozen=True, kw_only=True)
class KeySources:
    """Where a restore may get the encryption keys.

    Attributes:
        key_file: the `secrets.key` of the directory that is restored. It may not exist.
        recovery_key: the key that the user gave, if any.
        ask: asks the user for the recovery key, or returns None if nobody can be asked.
        may_lack_keys: whether the user accepts secrets that cannot be decrypted.
    """

    key_file: Path
    recovery_key: RecoveryKey | None = None
    ask: Callable[[], RecoveryKey | None] = lambda: None
    may_lack_keys: bool = False

    def restore(self, view: View, sealed: Sequence[bytes], data_dir: Path) -> None:
        """Write `secrets.key` into a restored directory, given the backup's `sealed` copies of it.

        Raises:
            ChronosError: the recovery key is wrong, or secrets would be lost without consent.
        """
        keys = json.loads(self.key_file.read_bytes()) if self.key_file.exists() else {}
        texts = [text for item in view.resources() for text in ciphertexts_of(item).values()]
        needed = {text.partition(".")[0] for text in (*texts, *view.job_ciphertexts())}
        recovery_key = self.recovery_key
        if sealed and needed - keys.keys() and not (recovery_key or self.may_lack_keys):
            recovery_key = self.ask()
        if sealed and recovery_key:
            keys = _opened(sealed, recovery_key) | keys
            write_atomically(data_dir / KEYS, json.dumps(keys).encode(), fsync=True, private=True)
        if needed - keys.keys() and not self.may_lack_keys:
            remedy = f"copy the cluster's {KEYS} to {self.key_file} first"
            if not sealed:
                remedy = f"it was written without a recovery key, so {remedy}"
            elif not recovery_key:
                remedy = f"give its recovery key with --recovery-key, or {remedy}"
            raise ChronosError(
                f"the backup's secrets and passwords cannot be decrypted: {remedy}. To restore "
                "everything else, add --without-secrets"
            )

    def restore_into_archive(self, data_dir: Path, sealed: Sequence[bytes]) -> None:
        """Like `restore`, for the unpacked archive of a stopped node."""
        replica = Replica(watermark=lambda: 1 << 62, on_gap=lambda *_: None)
        replay_log(data_dir / "raft", replica)
        self.restore(replica.view, sealed, data_dir)


def _opened(sealed: Sequence[bytes], recovery_key: RecoveryKey) -> dict[str, str]:
    files = [json.loads(content) for content in map(recovery_key.open, sealed) if content]
    if not files:
        raise ChronosError("this recovery key belongs to another backup, or is mistyped")
    # The fullest file is the newest, and its order says which key signs the audit log.
    files.sort(key=len, reverse=True)
    return {name: key for file in files for name, key in file.items()}
