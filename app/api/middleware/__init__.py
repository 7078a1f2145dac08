"""ASGI middleware of the REST API, such as authentication, limits and timeouts."""
