"""Permissions such as `job:delete`, and permission patterns such as `job:*` and `*`.

Every resource kind adds `<kind>:create`, `read`, `update` and `delete`. Users and roles are covered
by `admin:` permissions instead.
"""

from __future__ import annotations

from fnmatch import fnmatchcase
from functools import lru_cache
from typing import Final

VERBS: Final = ("create", "read", "update", "delete")
NAMESPACE_ADMIN: Final = "namespace:admin"
"""The name of a built-in role, and the marker among its permissions that no pattern matches.

No custom role can have a colon in its name or list the marker, so no earlier binding has it.
"""
BUILT_IN_PERMISSIONS: Final = {
    "job": "create read update delete trigger enable disable",
    "execution": "create read cancel replay",
    "event": "create",
    "workflow": "create read update delete approve",
    "pause": "create delete",
    "backfill": "create delete",
    "calendar": "update delete",
    "template": "create delete",
    "query": "update delete",
    "model": "create",
    "finding": "update",
    "incident": "update",
    "exception": "approve",
    "secret": "use",
    "command": "run",
    "semaphore": "use",
    "experiment": "run",
    "connection": "use",
    "capture": "read reveal send",
    "team": "invite",
    "worker": "run",
    "admin": "cluster users roles audit billing",
}
"""The permissions that exist in addition to those of resource kinds, as verbs by subject.

`execution:create` imports runs, `event:create` sends events to triggers, `model:create` trains
models, and `worker:run` lets a worker take runs. `capture:read` shows the requests in request bins
without their credentials, and `capture:reveal` shows the credentials. `capture:send` sends a
request to any host that the namespace's jobs may call.
"""


@lru_cache(10_000)
def covers(pattern: str, permission: str) -> bool:
    """Return whether a permission pattern matches a permission.

    >>> covers("job:*", "job:read"), covers("*", "admin:roles"), covers("job:read", "job:delete")
    (True, True, False)
    """
    return fnmatchcase(permission, pattern)
