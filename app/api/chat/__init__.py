"""ChatOps: the chat commands, and the request and reply formats of each chat service."""
