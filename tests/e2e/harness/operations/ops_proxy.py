"""An HTTP proxy on loopback for a node's unix socket, for clients that speak only TCP."""

import http.client
import http.server
import json
import socket
import threading


class _UnixConnection(http.client.HTTPConnection):
    def __init__(self, path):
        super().__init__("localhost")
        self._path = path

    def connect(self):
        self.sock = socket.socket(socket.AF_UNIX)
        self.sock.settimeout(60)
        self.sock.connect(self._path)


class _Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def __getattr__(self, name):
        if name.startswith("do_"):
            return self._forward
        raise AttributeError(name)

    def _forward(self):
        proxy = self.server.proxy
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        if not self.path.startswith(proxy.prefix + "/"):
            self.send_error(404)
            return
        target = self.path.removeprefix(proxy.prefix)
        connection = _UnixConnection(proxy.socket)
        try:
            connection.request(self.command, target, body or None, dict(self.headers))
            response = connection.getresponse()
            content = self._first_events(connection, response) if self._is_stream(response) else response.read()
        except (OSError, http.client.HTTPException) as error:
            self.send_error(502, explain=repr(error))
            return
        finally:
            connection.close()
        if change := proxy.changes.get(target):
            content = json.dumps(change(json.loads(content))).encode()
        proxy.answered.append((self.command, target.partition("?")[0], response.status))
        self.send_response_only(response.status)
        for name, value in response.getheaders():
            if name.lower() not in ("connection", "content-length", "transfer-encoding"):
                self.send_header(name, value)
        self.send_header("Content-Length", str(len(content)))
        self.end_headers()
        self.wfile.write(content)

    @staticmethod
    def _is_stream(response):
        return response.getheader("Content-Type", "").startswith("text/event-stream")

    @staticmethod
    def _first_events(connection, response):
        """The complete events that arrive at once. The stream itself does not end."""
        content = b""
        if connection.sock:
            connection.sock.settimeout(0.02)
        try:
            while block := response.read1():
                content += block
        except TimeoutError:
            pass
        return b"".join(content.rpartition(b"\n\n")[:2])

    def log_message(self, *_):
        pass


class _Server(http.server.ThreadingHTTPServer):
    request_queue_size = 64

    def handle_error(self, request, client_address):
        pass  # a client that went away


class OpsProxy:
    """Serves the node's API at `url`, which ends with `prefix`. It answers 502 when the node does not answer."""

    def __init__(self, scratch, node, prefix=""):
        self.socket, self.prefix = node.socket, prefix
        self.changes = {}  # request target: a function from the node's JSON to the one that the client gets
        self.answered = []  # (method, path, status)
        server = _Server(("127.0.0.1", 0), _Handler)
        server.proxy = self
        self.url = f"http://127.0.0.1:{server.server_address[1]}{prefix}"
        threading.Thread(target=server.serve_forever, args=(0.05,), daemon=True).start()
        scratch.defer(server.server_close)
        scratch.defer(server.shutdown)
