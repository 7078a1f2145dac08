"""Calls that a platform or a build of Python may lack are made only in `engine.core.system`."""

import re

from tests.kit.forks import ROOT

OPTIONAL = re.compile(
    r"\b(os\.(memfd_|eventfd|pidfd_|fsync|fdatasync|pipe2|sched_|posix_fa)|signal\.pidfd_"
    r"|select\.(epoll|EPOLL)|socket\.(SOCK_NONBLOCK|AF_NETLINK|TCP_KEEP)|time\.pthread_|CDLL\(None)"
)


def test_optional_system_calls_are_made_in_one_package():
    folders = {
        path.parent.relative_to(ROOT).as_posix()
        for package in ("analytics", "app", "engine", "pages")
        for path in (ROOT / package).rglob("*.py")
        if OPTIONAL.search(path.read_text())
    }
    assert folders == {"engine/core/system"}
