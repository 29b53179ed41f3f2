"""Storage behind a registry's redirect: one that wants a Referer, and signed URLs with further parameters."""

import hashlib
import os

from harness.clients.basic import Skopeo
from harness.clients.overlaybd import ecr_target
from harness.mocks.mock_registry import Response, ranged
from harness.origins.image import MIB
from harness.origins.streamed import StreamedImage, outlast_url_check
from harness.runner.cases import case, expect, expect_equal
from harness.runner.process import wait_for


def md5_etag(body):
    return f'"{hashlib.md5(body).hexdigest()}"'


for client in ("skopeo", "warm"):
    @case(f"{client} gets a layer from storage that wants the redirecting URL as the Referer, as Go clients send it")
    def _(context, client=client):
        image = StreamedImage(context, MIB)
        referer, skopeo = image.registry.endpoint + image.path, Skopeo(context.scratch, "client")
        image.storage.filters.append(lambda request, proceed: proceed(request) if request.headers.get("referer") == referer
                                     else Response(401))
        [node] = image.cluster(1).nodes
        if client == "warm":
            image.pin(node)
            return
        for endpoint in (image.registry.endpoint, node.mirror):
            skopeo.pull(endpoint, image.image, 90)
            skopeo.verify(image.image)
        expect(any(request.agent == "waggle" and request.status < 300 for request in image.storage.requests),
               "the node has not fetched the layer")


class TracedImage(StreamedImage):
    """Its URLs are presigned for S3, and have a further parameter that differs in each redirect."""

    def __init__(self, context, size, parameter):
        super().__init__(context, size)
        self.etag, self._parameter = md5_etag(self.body), parameter

    def signed_url(self, selector=""):
        target = ecr_target(self.digest, os.urandom(32).hex())
        return self.storage.endpoint + target.replace("?", f"?{selector}{self._parameter}={os.urandom(8).hex()}&")


for parameter in ("x-jf-traceId", "rq"):  # Artifactory's, and one that no list can know
    @case(f"a pinned layer is found on each node although {parameter} differs in each URL")
    def _(context, parameter=parameter):
        image = TracedImage(context, 20 * MIB, parameter)
        nodes = image.cluster(2).nodes
        image.pin(nodes[0])
        wait_for(lambda: len({node.api("status")["index"]["root"] for node in nodes}) == 1, 30, "both have the same index")
        before = image.fetched_bytes()
        for node in nodes:
            image.start(node, image.scattered_reads())
            expect_equal(image.fetched_bytes() - before, 0, f"bytes for a start on {node.name}")


@case("two nodes share the ranges of a layer although a parameter differs in each URL")
def _(context):
    image = TracedImage(context, 20 * MIB, "rq")
    first, second = image.cluster(2).nodes
    image.start(first, image.scattered_reads())
    before = image.fetched_bytes()
    image.start(second, image.scattered_reads())
    expect_equal(image.fetched_bytes() - before, 0, "bytes for the second node's start")


for name, etag_of in (("MD5 ETags", md5_etag), ("equal ETags", lambda _: '"65920080-200000"')):
    @case(f"signed URLs whose further parameter selects the content never mix, with {name}")
    def _(context, etag_of=etag_of):
        image = TracedImage(context, 2 * MIB, "rq")
        bodies = {"a": image.body, "b": os.urandom(len(image.body))}

        def serve(request):
            body = bodies[request.query["object"][0]]
            if request.headers.get("if-match", etag_of(body)) != etag_of(body):
                return Response(412)
            return ranged(request, body, {"ETag": etag_of(body)})

        signed_url = image.signed_url
        image.storage.serve, image.signed_url = serve, lambda: signed_url("object=a&")
        nodes = image.cluster(2).nodes
        for is_pinned in (False, True):
            if is_pinned:
                image.pin(nodes[0])
                outlast_url_check()
            for node in nodes:
                for key in "abab":
                    answer = image.ask(node, signed_url(f"object={key}&"))
                    expect_equal(answer.status, 206, f"{node.name}, object {key}")
                    expect(answer.body == bodies[key][1000:2000], f"{node.name} gives other bytes for object {key}")
