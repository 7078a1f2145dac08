"""Who may call."""

from __future__ import annotations

from tests.unit.pages.answers.moments import AT

USER = {
    "name": "ann",
    "title": "Ann Lee",
    "email": "",
    "roles": ["viewer"],
    "namespaces": [],
    "enabled": True,
    "version": 1,
    "has_password": True,
}
TEAM = {"name": "web", "namespaces": ["web"], "members": {"ann": "developer"}, "groups": {}}
KEY = {
    "name": "ci",
    "description": "the *build*",
    "roles": ["viewer"],
    "namespaces": ["web"],
    "owner": "",
    "expires_at": "",
    "enabled": True,
    "last_used_at": AT,
    "version": 1,
}
OWNED = {
    "resources": [
        {
            "resource": "trigger/web/push",
            "owner": "ann",
            "permissions": ["job:trigger in the namespace etl"],
            "suspended_reason": "suspended: its owner ann no longer has job:trigger",
        }
    ],
    "total": 1,
}
