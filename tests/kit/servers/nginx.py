"""nginx as a reverse proxy in front of one HTTP server."""

from __future__ import annotations

from pathlib import Path

from tests.kit.cluster import free_ports
from tests.kit.programs import require_program
from tests.kit.servers import Server

REQUESTS_PER_CONNECTION = 20
"""After this many requests, nginx closes a connection, or sends GOAWAY in HTTP/2."""

_CONFIGURATION = """
daemon off;
master_process off;
pid nginx.pid;
events {{}}
http {{
  access_log off;
  client_body_temp_path temp;
  proxy_temp_path temp;
  fastcgi_temp_path temp;
  uwsgi_temp_path temp;
  scgi_temp_path temp;
  server {{
    listen 127.0.0.1:{port};
    listen 127.0.0.1:{http2_port} ssl http2;
    ssl_certificate {files[0]};
    ssl_certificate_key {files[1]};
    keepalive_requests {requests};
    location / {{
      proxy_pass http://127.0.0.1:{upstream};
      proxy_buffering off;
    }}
  }}
}}
"""


class Nginx(Server):
    """Serves plain HTTP on `port`, and HTTP/2 with a certificate and key on `http2_port`."""

    def __init__(self, folder: Path, upstream: int, files: tuple[Path, Path]):
        port, self.http2_port = free_ports(2)
        folder.mkdir(parents=True, exist_ok=True)
        text = _CONFIGURATION.format(
            port=port,
            http2_port=self.http2_port,
            files=files,
            upstream=upstream,
            requests=REQUESTS_PER_CONNECTION,
        )
        (folder / "nginx.conf").write_text(text)
        program = require_program("nginx", "nginx-light")
        super().__init__(
            [program, "-p", str(folder), "-c", "nginx.conf", "-e", "stderr"], port, folder
        )
