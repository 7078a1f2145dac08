"""Hides everything that only Linux has from the process that executes this file.

It imitates macOS: there is no `/proc`, and limits on memory and on many open files are refused.
"""

import _signal
import ctypes
import errno
import os
import resource
import select
import signal
import socket
import sys
import time

PREFIXES = {
    os: (
        *("memfd_", "MFD_", "eventfd", "EFD_", "pidfd_", "timerfd_", "fdatasync", "pipe2"),
        *("posix_fa", "sched_getaffinity", "O_TMPFILE", "O_PATH", "splice", "unshare"),
    ),
    select: ("epoll", "EPOLL"),
    signal: ("pidfd_",),
    _signal: ("pidfd_",),
    socket: ("SOCK_NONBLOCK", "SOCK_CLOEXEC", "AF_NETLINK", "TCP_KEEPIDLE", "SO_PEERCRED"),
    time: ("pthread_getcpuclockid", "CLOCK_BOOTTIME"),
    resource: ("prlimit",),
}
C_FUNCTIONS = ("memfd_create", "prctl", "statx", "mallopt")
OPEN_FILES_MAX = 10_240


def hide_proc(path):
    if str(path).startswith(("/proc", "/sys/")):
        raise FileNotFoundError(errno.ENOENT, "No such file or directory", path)


def audit(event, arguments):
    if event in ("open", "os.listdir", "os.scandir"):
        hide_proc(arguments[0])
    elif event == "resource.setrlimit":
        kind, (soft, _) = arguments
        is_too_high = kind == resource.RLIMIT_NOFILE and soft > OPEN_FILES_MAX
        if is_too_high or kind in (resource.RLIMIT_AS, resource.RLIMIT_DATA):
            raise ValueError("current limit exceeds maximum limit")


def stat(path, *, real=os.stat, **options):
    hide_proc(path)
    return real(path, **options)


def c_function(library, name, real=ctypes.CDLL.__getitem__):
    if name in C_FUNCTIONS:
        raise AttributeError(name)
    return real(library, name)


for module, prefixes in PREFIXES.items():
    for name in [name for name in vars(module) if name.startswith(prefixes)]:
        delattr(module, name)
vars(os)["process_cpu_count"] = os.cpu_count  # new in Python 3.13
os.stat = stat
ctypes.CDLL.__getitem__ = c_function
sys.modules.pop("selectors", None)  # it has chosen `epoll`
sys.addaudithook(audit)
