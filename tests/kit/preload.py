"""Imports the routes of all features, so that forked test nodes do not each import them again."""

from app.api.main import describe_app
from tests.kit.worker_forks import use_relay_if_named

describe_app()
use_relay_if_named()
