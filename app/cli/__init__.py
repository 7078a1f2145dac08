"""The `chronosctl` entry point, its core commands and the helpers that commands share."""
