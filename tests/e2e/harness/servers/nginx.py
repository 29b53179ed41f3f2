"""A real nginx in one process."""

import pathlib
import shutil
import socket

from ..runner.cases import Skip
from ..runner.process import free_port, wait_for


def start_nginx(scratch, directives, pair=None):
    """The URL of a server on loopback with these directives. `pair`: tls_cert and tls_key."""
    program = shutil.which("nginx") or shutil.which("/usr/sbin/nginx")
    if not program:
        raise Skip("needs nginx")
    port = free_port()
    home = scratch.dir(f"nginx-{port}")
    tls = f" ssl; ssl_certificate {pair['tls_cert']}; ssl_certificate_key {pair['tls_key']}" if pair else ""
    paths = "".join(f"{kind}_temp_path {home}/{kind};" for kind in ("client_body", "proxy", "fastcgi", "uwsgi", "scgi"))
    config = pathlib.Path(home, "nginx.conf")
    config.write_text(f"daemon off; master_process off; pid {home}/pid; events {{}} "
                      f"http {{ access_log off; {paths} server {{ listen 127.0.0.1:{port}{tls}; {directives} }} }}")
    scratch.start(f"nginx-{port}", [program, "-e", "stderr", "-c", str(config)])

    def listens():
        with socket.socket() as probe:
            return probe.connect_ex(("127.0.0.1", port)) == 0
    wait_for(listens, 20, "nginx listens")
    return f"{'https' if pair else 'http'}://127.0.0.1:{port}"
