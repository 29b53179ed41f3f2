"""While the registry is up, a tag never resolves to an image that it named before the request."""

import threading

from harness.clients.hub_clients import in_background
from harness.mocks.mock_pulls import ask, mock_with_image, new_image, resolved
from harness.mocks.mock_registry import error
from harness.origins.content import Layer
from harness.runner.cases import case, expect, expect_equal


@case("after a 429 for a layer, a moved tag gives the new image or a fallback on every node")
def _(context):
    registry, old = mock_with_image(context)
    limited = Layer(registry, 1000)
    registry.filters.append(lambda request, proceed: error(429, "TOOMANYREQUESTS", **{"Retry-After": "30"})
                            if request.path == limited.path else proceed(request))
    nodes = context.cluster(registry, 2, {"mirror": {"first_byte": "2s"}}).nodes
    for node in nodes:
        expect_equal(ask(node, old, "manifests/v1").status, 200, "status before the limit")
    expect(limited.get(nodes[0]).status >= 400, "the limited layer was served")
    new = new_image(context, registry)
    for node in nodes:
        found = resolved(node, new)
        expect(found != old.top.digest, "the tag resolves to the old image")
        expect(found == new.top.digest or found in range(400, 600), f"the tag resolves to {found}")
    expect_equal(len(limited.requests()), 1, "requests for the limited layer")


@case("a lookup that begins after a push does not share the answer of one that began before it")
def _(context):
    registry, old = mock_with_image(context)
    new = new_image(context, registry, tag="next")
    node = context.cluster(registry, 1).nodes[0]
    looked_up, asked_again = threading.Event(), threading.Event()

    def delay_first_answer(request, proceed):
        response = proceed(request)
        if looked_up.is_set():
            asked_again.set()
        elif request.path.endswith("/v1"):
            looked_up.set()
            asked_again.wait(0.3)  # a node may also send the second lookup after the first has ended
        return response

    registry.filters.append(delay_first_answer)
    earlier = in_background(resolved, node, old)
    expect(looked_up.wait(10), "the registry got no lookup")
    registry.push(new)
    expect_equal(resolved(node, new), new.top.digest, "the tag after the push")
    expect(earlier.result() in (old.top.digest, new.top.digest), f"the earlier lookup gave {earlier.result()}")
