"""A wrong byte that has left before its proof neither completes a download nor stays in the cluster."""

import http.client
import threading
import urllib.parse

from harness.clients.basic import HOST, http_get, http_request
from harness.mocks.mock_hub import MockHub
from harness.operations.commands import restart
from harness.origins.content import HubFile
from harness.origins.image import MIB
from harness.origins.streamed import StreamedImage
from harness.runner.cases import case, expect, long_case
from harness.runner.process import wait_for

PART = 4 * MIB
WRONG_AT = 45 * MIB + 100


class RangeDownload:
    """As huggingface_hub with hf_transfer: a HEAD, and then ranges of the URL that it ends at."""

    def __init__(self, url, size):
        self._url, self._starts, self.parts = self._request("HEAD", url, {})[0], range(0, size, PART), {}

    @staticmethod
    def _request(method, url, headers):
        while "location" in (answer := http_request(method, url, headers, 60)).headers:
            url = urllib.parse.urljoin(url, answer.headers["location"])
        return url, answer

    def fetch(self, count=None):
        """Asks once for each missing range among the first `count`. Returns the file if it is complete."""
        for start in self._starts[:count]:
            if start in self.parts:
                continue
            try:
                answer = self._request("GET", self._url, {"Range": f"bytes={start}-{start + PART - 1}"})[1]
            except (ConnectionError, http.client.HTTPException):
                continue
            if answer.status == 206:
                self.parts[start] = answer.body
        return b"".join(self.parts[start] for start in self._starts) if len(self.parts) == len(self._starts) else None


@case("another client's new download does not let a download in ranges complete with a wrong byte")
def _(context):
    hub = MockHub(context.scratch)
    file = HubFile(hub, 32 * MIB)
    [node] = context.cluster(hub, 1, hub.config()).nodes
    hub.corrupt(file.lfs, MIB, times=1)
    hub.hold_beyond(28 * MIB)
    first = RangeDownload(file.url(node), file.size)
    first.fetch(5)
    expect(first.parts[0] != file.body[:PART], "the first range is right")
    hub.release()
    expect(first.fetch() is None, "the wrong file is complete")
    second = RangeDownload(file.url(node), file.size)
    expect(first.fetch() is None, "the wrong file is complete after another client's HEAD")
    expect(wait_for(second.fetch, 30, "the other client gets the file", every=0.5) == file.body, "it has wrong bytes")
    expect(first.fetch() is None, "the wrong file is complete after another client's download")


def read_at(image, node, offset, length=4096):
    return image.ask(node, image.signed_url(), Range=f"bytes={offset}-{offset + length - 1}").body


def is_right(image, node):
    return read_at(image, node, WRONG_AT) == image.body[WRONG_AT:WRONG_AT + 4096]


def start_with_wrong_range(context):
    """(image, three nodes without room for its layer), after the storage has flipped one bit in a short read."""
    image, once = StreamedImage(context, 64 * MIB, has_digest=True), threading.Lock()

    def flip(request, proceed):
        response = proceed(request)
        at = WRONG_AT - int(response.headers.get("Content-Range", "bytes 0-").removeprefix("bytes ").partition("-")[0])
        if 0 <= at < len(response.body) and once.acquire(blocking=False):
            response.body = bytearray(response.body)
            response.body[at] ^= 1
        return response

    image.storage.filters.append(flip)
    nodes = image.cluster(3, {"cache": {"max_bytes": "40MiB"}}).nodes
    read_at(image, nodes[0], 0, 1)
    expect(not is_right(image, nodes[0]), "the storage has sent no wrong byte")
    for node in nodes[1:]:
        read_at(image, node, WRONG_AT)
    return image, nodes


def expect_repaired(image, nodes):
    for node in nodes:
        wait_for(lambda node=node: is_right(image, node), 15, f"{node.name} serves the right byte", every=0.5)
    restart(nodes)
    for node in nodes:
        expect(is_right(image, node), f"{node.name} serves the wrong byte after a restart")


@case("a correct pull of a layer that fits no cache ends a wrong range on all nodes")
def _(context):
    image, nodes = start_with_wrong_range(context)
    expect(http_get(f"{nodes[1].mirror}{image.path}?ns={HOST}", {}, 60).body == image.body, "the pull has wrong bytes")
    expect_repaired(image, nodes)


@long_case("a layer that fits no cache is proven in the background after a container has read it")
def _(context):
    image, nodes = start_with_wrong_range(context)
    image.start(nodes[0], image.scattered_reads())
    wait_for(lambda: image.fetched_bytes() >= len(image.body), 60, "the whole layer is read from the storage")
    expect_repaired(image, nodes)
