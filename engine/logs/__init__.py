"""The logs of attempts: compressed files outside Raft, which are copied between machines."""
