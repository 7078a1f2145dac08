"""Why a login by the identity provider failed, as codes in a URL: no text of others is shown."""

from __future__ import annotations

from typing import Final

WHY: Final = {
    "stale": "This login took too long, or began in another browser. Begin again.",
    "refused": "The identity provider did not log you in.",
    "untrusted": "What the identity provider says cannot be trusted; this node's log says why.",
    "away": "The identity provider does not answer. Local accounts and keys still work.",
    "taken": "Your name belongs to a local account here. Log in with its password.",
    "locked": "An administrator has locked this account.",
    "bound": (
        "Your name belongs to a different account at the identity provider. If that account was "
        "yours, ask an administrator to reset the single sign-on binding of the user."
    ),
    "overage": (
        "The identity provider left your groups out because there are too many (groups overage), "
        "so you have no role. Ask an administrator to use app roles, or to send only the groups "
        "assigned to the application."
    ),
}
