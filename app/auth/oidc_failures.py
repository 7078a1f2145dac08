"""Messages for failed single sign-on logins, keyed by error code.

Only the code is passed in the URL, so that text from third parties is never displayed.
"""

from __future__ import annotations

from typing import Final

LOGIN_FAILURES: Final = {
    "stale": "This login took too long or was started in another browser. Log in again.",
    "refused": "The identity provider did not log you in.",
    "untrusted": (
        "The identity provider's response could not be verified. See this node's log for the "
        "reason."
    ),
    "away": "The identity provider is not responding. Local accounts and API keys still work.",
    "taken": (
        "Your user name belongs to a local account on this cluster. Log in with its password."
    ),
    "locked": "An administrator has locked this account.",
    "bound": (
        "Your name belongs to a different account at the identity provider. If that account was "
        "yours, ask an administrator to reset the single sign-on binding of the user."
    ),
    "unconfirmed": (
        "Your name belongs to an administrator who has not logged in yet. Ask another one to set "
        "the user's sso_subject to your ID at the identity provider, which is in the node's log."
    ),
    "overage": (
        "The identity provider left your groups out because there are too many (groups overage), "
        "so you have no role. Ask an administrator to use app roles, or to send only the groups "
        "assigned to the application."
    ),
}
