"""The released import path `app.client.done_by`."""

from app.client.actors import done_by

__all__ = ["done_by"]
