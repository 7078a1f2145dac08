"""An AWS API emulator, `ministack`, which runs Lambda code and checks access keys.

`python -m tests.kit.servers.ministack` installs it from PyPI into a cache on this machine.
"""

from __future__ import annotations

import fcntl
import json
import subprocess
import sys
import tempfile
import zipfile
from io import BytesIO
from pathlib import Path
from typing import Any

import boto3

from tests.kit.cluster import free_ports
from tests.kit.programs import CACHE, require
from tests.kit.servers import Server

VERSION = "1.5.33"
PACKAGES = (f"ministack=={VERSION}", "defusedxml==0.7.1")
KEY, SECRET = "AKIDEXAMPLE", "s3cr3t-of-the-job"
REGION = "eu-west-1"
ROLE = "functions"
ACCOUNT = "000000000000"
ARN = f"arn:aws:lambda:{REGION}:{ACCOUNT}:function:"


def folder() -> Path:
    """Return its install folder, which is separate because its dependencies clash with ours."""
    require(True, "MiniStack, which is downloaded")
    target = CACHE / f"ministack-{VERSION}"
    CACHE.mkdir(parents=True, exist_ok=True)
    with (CACHE / "lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)  # tests run in several processes
        if not target.exists():
            with tempfile.TemporaryDirectory(dir=CACHE) as spare:
                arguments = ["install", "-q", "--no-deps", "--target", f"{spare}/it"]
                subprocess.run([sys.executable, "-m", "pip", *arguments, *PACKAGES], check=True)
                (Path(spare) / "it").rename(target)
    return target


class Ministack(Server):
    """A MiniStack server with a plain `port` and the TLS port `secured`."""

    def __init__(self, directory: Path, certificate: tuple[Path, Path]):
        port, self.secured = free_ports(2)
        file, key = map(str, certificate)
        ways = [f"--insecure-bind=127.0.0.1:{port}", f"--bind=127.0.0.1:{self.secured}"]
        tls = [f"--certfile={file}", f"--keyfile={key}"]
        environment = {
            "PYTHONPATH": str(folder()),
            "AUTH": "true",
            "AWS_ACCESS_KEY_ID": KEY,
            "AWS_SECRET_ACCESS_KEY": SECRET,
            "GATEWAY_PORT": str(port),
            # Otherwise it would stop unrelated containers.
            "DOCKER_HOST": f"unix://{directory}/nobody.sock",
            # These services would listen on all interfaces.
            "IOT_MTLS_ENABLED": "0",
            "SFTP_ENABLED": "0",
        }
        command = [sys.executable, "-m", "hypercorn", *ways, *tls, "ministack.app:app"]
        super().__init__(command, port, directory, environment)

    def start(self) -> Ministack:
        """Start the server with empty state, since it persists nothing."""
        super().start()
        principal = {"Service": "lambda.amazonaws.com"}
        allowed = {"Effect": "Allow", "Principal": principal, "Action": "sts:AssumeRole"}
        trust = json.dumps({"Version": "2012-10-17", "Statement": [allowed]})
        self.client("iam").create_role(RoleName=ROLE, AssumeRolePolicyDocument=trust)
        return self

    def client(self, service: str, region: str = REGION) -> Any:
        """Return a boto3 client for a service."""
        return boto3.client(
            service,
            endpoint_url=f"http://127.0.0.1:{self.port}",
            region_name=region,
            aws_access_key_id=KEY,
            aws_secret_access_key=SECRET,
        )

    def messages(self, queue: str) -> list[dict[str, Any]]:
        """Return a queue's messages with their attributes, without deleting them."""
        client = self.client("sqs")
        url = client.get_queue_url(QueueName=queue)["QueueUrl"]
        by_id: dict[str, dict[str, Any]] = {}
        options = {"MaxNumberOfMessages": 10, "MessageAttributeNames": ["All"]}
        while batch := client.receive_message(QueueUrl=url, **options).get("Messages"):
            if all(message["MessageId"] in by_id for message in batch):
                break
            by_id |= {message["MessageId"]: message for message in batch}
        return list(by_id.values())

    def add_function(
        self, name: str, code: str, handler: str, at_once: int | None, **variables: str
    ) -> None:
        """Create a Python Lambda function with a concurrency limit of `at_once`."""
        packed = BytesIO()
        with zipfile.ZipFile(packed, "w") as file:
            file.writestr("index.py", code)
        client = self.client("lambda")
        client.create_function(
            FunctionName=name,
            Runtime="python3.13",
            Role=f"arn:aws:iam::000000000000:role/{ROLE}",
            Handler=f"index.{handler}",
            Code={"ZipFile": packed.getvalue()},
            Timeout=3,
            Environment={"Variables": variables},
        )
        client.put_function_event_invoke_config(FunctionName=name, MaximumRetryAttempts=0)
        if at_once is not None:
            client.put_function_concurrency(FunctionName=name, ReservedConcurrentExecutions=at_once)


if __name__ == "__main__":
    folder()
