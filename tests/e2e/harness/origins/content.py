"""Single files at a mock origin, which a case reads in the same way directly and through a node."""

import os

from ..clients.basic import http_get
from ..clients.hub_clients import file_url
from ..mocks.hub_content import Lfs
from ..runner.cases import expect, expect_equal
from ..runner.process import wait_for


class _Content:
    """In all methods, `node` None stands for the origin itself. Subclasses define url()."""

    def __init__(self, size):
        self.size, self.body = size, os.urandom(size)

    def get(self, node=None, span=None, headers=None, timeout=30):
        """The answer for the whole content, or for the offsets in the range `span`. Only the origin may redirect."""
        headers = {**(headers or {}), **({"Range": f"bytes={span[0]}-{span[-1]}"} if span else {})}
        answer = http_get(self.url(node), headers, timeout)
        if node is None and answer.status in (302, 307):
            return http_get(answer.headers["location"], headers, timeout)
        return answer

    def expect_read(self, node=None, span=None, **options):
        what = f"{span or 'the content'} from {node.name if node else 'the origin'}"
        try:
            answer = self.get(node, span, **options)
        except TimeoutError:
            raise AssertionError(f"{what}: no answer") from None
        expect_equal(answer.status, 206 if span else 200, f"{what}: status of {answer.body[:200]!r}")
        expect(answer.body == (self.body[span.start:span.stop] if span else self.body), f"{what}: wrong bytes")


class Layer(_Content):
    """Random bytes as a blob of a MockRegistry."""

    def __init__(self, registry, size):
        super().__init__(size)
        self._registry = registry
        self.digest = registry.add_blob("team/app", self.body)
        self.path = f"/v2/team/app/blobs/{self.digest}"

    def url(self, node=None):
        return (node.mirror if node else self._registry.endpoint) + self.path

    def requests(self):
        """The requests of all nodes for this blob."""
        return [request for request in list(self._registry.requests) if request.path == self.path and request.agent == "waggle"]

    def origin_bytes(self):
        return sum(request.sent for request in self.requests() if request.status in (200, 206))

    def state(self, node, field):
        """A list in the node's description of the blob: "holders" or "stores"."""
        return (node.api(f"blobs/{self.digest}") or {}).get(field, [])

    def wait_holders(self, node, count):
        wait_for(lambda: len(self.state(node, "holders")) >= count, 20, f"{node.name} knows {count} holders")


class HubFile(_Content):
    """Random bytes as the only file of a model of a MockHub."""

    def __init__(self, hub, size, name="org/model"):
        super().__init__(size)
        self._hub, self.lfs = hub, Lfs(self.body)
        self.repo = hub.add(name, {"weights.bin": self.lfs})

    def url(self, node=None):
        return file_url(node.huggingface if node else self._hub.endpoint, self.repo, "weights.bin")

    def origin_bytes(self):
        return self._hub.file_bytes(self.lfs)


def expect_at_most(found, most, what):
    expect(found <= most, f"{what}: {found}, expected at most {most:.10g}")
