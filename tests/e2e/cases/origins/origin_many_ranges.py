"""A partial pull of a zstd:chunked layer asks for the changed files in one request (RFC 9110, section 14.6)."""

import email

from harness.mocks.mock_registry import MockRegistry
from harness.origins.content import Layer, expect_at_most
from harness.origins.image import MIB
from harness.runner.cases import case, expect, expect_equal


def expect_parts(layer, node, spans):
    answer = layer.get(node, headers={"Range": "bytes=" + ",".join(f"{span[0]}-{span[-1]}" for span in spans)}, timeout=60)
    expect_equal(answer.status, 206, f"{node.name}: the status for {len(spans)} ranges")
    message = email.message_from_bytes(f"Content-Type: {answer.headers['content-type']}\r\n\r\n".encode() + answer.body)
    expect_equal(message.get_content_type(), "multipart/byteranges", "the content type")
    for span, part in zip(spans, message.get_payload(), strict=True):
        expect_equal(part["Content-Range"], f"bytes {span[0]}-{span[-1]}/{layer.size}", "the range of a part")
        expect(part.get_payload(decode=True) == layer.body[span.start:span.stop], f"wrong bytes in {span}")


def spans_in(size, count):
    step = size // count
    return [range(index * step + 7, index * step + 3007) for index in range(count)]


@case("a node that has a layer, and its peer, serve hundreds of its ranges in one response")
def _(context):
    registry = MockRegistry(context.scratch)
    layer = Layer(registry, 16 * MIB)
    nodes = context.cluster(registry, 2).nodes
    layer.expect_read(nodes[0])
    layer.wait_holders(nodes[1], 1)
    before = layer.origin_bytes()
    for node in nodes:
        for count in (9, 300):
            expect_parts(layer, node, spans_in(layer.size, count))
    expect_equal(layer.origin_bytes(), before, "bytes from the registry")


@case("a cold node serves many ranges without the whole layer")
def _(context):
    registry = MockRegistry(context.scratch)
    layer = Layer(registry, 32 * MIB)
    expect_parts(layer, context.cluster(registry, 1).nodes[0], spans_in(2 * MIB, 24))
    expect_at_most(layer.origin_bytes(), layer.size / 2, "bytes from the registry")
