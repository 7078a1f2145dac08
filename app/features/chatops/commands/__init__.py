"""Built-in chat commands, one module each."""
