"""The fork server: a small program that forks the shims of one node or worker.

Forking it is much cheaper than starting an interpreter, and the shims share most of its memory.
It never sees a command, so a shim inherits nothing of another. Shims do not depend on it.

For each byte that arrives on its socket, it forks a shim, and responds with the shim's process ID
and control socket, or with a negated `errno`. `shim_pool.py` is the other side.
"""

from __future__ import annotations

import gc
import os
import resource  # noqa: F401  # otherwise `os.wait4` imports it in every shim

from engine.core.system.descriptors import send_descriptors
from engine.core.system.processes import become_subreaper
from engine.dispatch.commands.shim import run_shim

TYPE_CHECKING = False
if TYPE_CHECKING:
    import signal
    import socket
else:  # the public modules import `enum`, and every imported module makes a fork slower
    import _signal as signal
    import _socket as socket


def main(channel: int, inherited_lock: int) -> None:
    """Fork shims until the node or worker, which holds the lock, closes `channel`."""
    owner_lock = os.dup(inherited_lock)  # a low number, which no file of a command replaces
    os.close(inherited_lock)
    # Unlike ignored signals, handlers are not inherited by the commands.
    for number in (signal.SIGHUP, signal.SIGINT, signal.SIGTERM):
        signal.signal(number, lambda _number, _frame: None)
    signal.signal(signal.SIGCHLD, signal.SIG_IGN)  # the kernel reaps the shims
    become_subreaper(is_enabled=False)  # loads what the call needs once, instead of in each shim
    gc.freeze()  # a collection in a shim would otherwise copy the shared pages
    owner = socket.socket(fileno=channel)
    try:
        while requests := owner.recv(1024):
            for _ in requests:
                _fork_shim(owner, owner_lock)
    except ConnectionError:  # the node or worker has exited
        return


def _fork_shim(owner: socket.socket, owner_lock: int) -> None:
    ends: tuple[socket.socket, ...] = ()
    try:
        ends = control, remote = socket.socketpair()
        pid = os.fork()
    except OSError as error:
        send_descriptors(owner, -(error.errno or 0), [])
    else:
        if not pid:
            owner.close()
            remote.close()
            run_shim(control, owner_lock)
        send_descriptors(owner, pid, [remote.fileno()])
    finally:
        for end in ends:
            end.close()
