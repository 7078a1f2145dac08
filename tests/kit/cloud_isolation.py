"""Keeps the cloud vendors' libraries away from real credentials and metadata servers.

Every process that a test starts inherits these variables. A test that needs a credential source
overrides them with the address of its own mock.
"""

from __future__ import annotations

import atexit
import os
import socket

_PREFIXES = ("AWS_", "AZURE_", "GOOGLE_", "GCE_", "CLOUDSDK_", "IDENTITY_", "MSI_", "IMDS_")


def isolate_cloud_credentials() -> None:
    """Remove all cloud settings from the environment, and point every lookup at a closed port."""
    # A port that is bound but not listening refuses connections, and no other program can take it.
    closed = socket.socket()
    closed.bind(("127.0.0.1", 0))
    atexit.register(closed.close)
    address = f"127.0.0.1:{closed.getsockname()[1]}"
    for name in [name for name in os.environ if name.startswith(_PREFIXES)]:
        del os.environ[name]
    os.environ.update(
        AWS_EC2_METADATA_DISABLED="true",
        AWS_EC2_METADATA_SERVICE_ENDPOINT=f"http://{address}",
        AWS_ENDPOINT_URL_STS=f"http://{address}",
        AWS_CONFIG_FILE=os.devnull,
        AWS_SHARED_CREDENTIALS_FILE=os.devnull,
        BOTO_CONFIG=os.devnull,
        NO_GCE_CHECK="true",
        GCE_METADATA_HOST=address,
        GCE_METADATA_ROOT=address,
        GCE_METADATA_IP=address,
        CLOUDSDK_CONFIG=os.devnull,
        AZURE_POD_IDENTITY_AUTHORITY_HOST=f"http://{address}",
        AZURE_AUTHORITY_HOST=f"https://{address}",
    )
