"""References to secrets, the hosts that may receive them, and redaction."""
