"""The released import path `app.client.reaching`."""

from app.client.connection import connection_options as reaching

__all__ = ["reaching"]
