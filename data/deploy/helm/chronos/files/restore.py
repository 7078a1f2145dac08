"""Init container that restores the data of pod 0 once, and makes the other pods wait for it."""

import os
import shutil
import socket
import subprocess
import sys
import time
from contextlib import suppress
from pathlib import Path

DATA = Path(os.environ["CHRONOS_CLUSTER__DATA_DIR"])
DONE = DATA.parent / "restored"
"""Names the restore that this volume has been through."""
RESTORE, BACKUP, KEY = (os.environ[f"RESTORE_{name}"] for name in ("ID", "BACKUP", "KEY"))


def is_any_node_running():
    for peer in Path(os.environ["CHRONOS_CLUSTER__RAFT__PEERS_FILE"]).read_text().split():
        with suppress(OSError), socket.create_connection(tuple(peer.split(":")), timeout=5):
            return True
    return False


def chronos(*arguments):
    if status := subprocess.call(["chronos", *arguments]):  # noqa: S607  # on the image's PATH
        sys.exit(status)


if DONE.exists() and DONE.read_text() == RESTORE:
    sys.exit()
is_first, has_data = os.environ["POD"].endswith("-0"), (DATA / "raft").exists()
if has_data and (BACKUP or not is_first):
    sys.exit("this volume has data from before the restore: delete it, or clear the restore values")
if not is_first:
    # Otherwise the empty pods, which are a majority, would start a cluster of their own.
    sys.stderr.write("waiting for pod 0 to be restored\n")
    while not is_any_node_running():
        time.sleep(1)
elif has_data:
    chronos("recover")
elif is_any_node_running():
    sys.stderr.write("not restoring, because the cluster is running: this node joins it instead\n")
elif BACKUP:
    recovery_key = Path(KEY).with_name("recovery-key") if KEY else None
    if recovery_key and recovery_key.exists():
        os.environ["CHRONOS_RECOVERY_KEY"] = recovery_key.read_text().strip()
    elif KEY:
        DATA.mkdir(mode=0o700, exist_ok=True)
        shutil.copyfile(KEY, DATA / "secrets.key")
    options = ["--at", os.environ["RESTORE_AT"], "--chain", os.environ["RESTORE_CHAIN"]]
    chronos("restore", BACKUP, *options, *os.environ["RESTORE_FLAGS"].split())
else:
    sys.exit("this volume is empty: delete it, and create it from the snapshot")
DONE.write_text(RESTORE)
os.sync()
