"""The REST client that `chronosctl` and the console use."""
