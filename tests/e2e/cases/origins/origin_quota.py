"""Real clients at a registry that counts requests and limits each connection."""

import concurrent.futures
import dataclasses
import time

from harness.clients.basic import Skopeo
from harness.clients.runtimes import ContainerdWithCri
from harness.mocks.mock_pulls import containerd_behind, new_image
from harness.mocks.mock_registry import MockRegistry, TokenAuth, redirect
from harness.origins.content import expect_at_most
from harness.origins.image import MIB
from harness.origins.limiter import Quota
from harness.runner.cases import alone, case, expect_copies, expect_equal, long_case


@dataclasses.dataclass
class Plan:
    burst: int = 20
    period: float = 3
    retry_after: bool = True
    layers: tuple = (24, 24, 24)  # MiB
    nodes: int = 1
    images: int = 1  # pulled one after the other
    detours: bool = False  # tokens and redirects, which count too
    skopeo: bool = False  # it names the mirror as its registry, so it cannot fall back
    ratio_max: float = 1.5


def redirect_blobs(request, proceed):
    is_first = "/blobs/" in request.path and "signature" not in request.query
    return redirect(request.path + "?signature=1") if is_first else proceed(request)


class Pulls:
    def __init__(self, context, plan):
        self._context, self._plan = context, plan
        self.registry = MockRegistry(context.scratch)
        self.registry.rate = 3e6
        self._images = [new_image(context, self.registry, *(int(size * MIB) for size in plan.layers), repo=f"team/app{i}")
                        for i in range(plan.images)]

    def _seconds(self, clients, endpoints):
        plan, registry = self._plan, self.registry
        registry.filters[:] = [Quota(plan.burst, plan.period, plan.retry_after),
                               *([TokenAuth(registry), redirect_blobs] if plan.detours else [])]
        registry.requests.clear()

        def pull(client, endpoint):
            for image in self._images:
                if plan.skopeo:
                    client.pull(endpoint, image)
                else:
                    client.pull_by_cri(image, ":v1")

        began = time.monotonic()
        with concurrent.futures.ThreadPoolExecutor() as pool:
            list(pool.map(pull, clients, endpoints))
        return time.monotonic() - began

    def direct(self):
        """Seconds for one client."""
        endpoint = self.registry.endpoint
        client = (Skopeo if self._plan.skopeo else ContainerdWithCri)(self._context.scratch, "direct").start()
        if not self._plan.skopeo:
            client.use_mirror(endpoint, endpoint)
        return self._seconds([client], [endpoint])

    def mirrored(self):
        """Seconds for a client on each node. None may fall back."""
        context, registry = self._context, self.registry
        nodes = context.cluster(registry, self._plan.nodes).nodes
        clients = [Skopeo(context.scratch, node.name) if self._plan.skopeo else containerd_behind(context, node, registry)
                   for node in nodes]
        seconds = self._seconds(clients, [node.mirror for node in nodes])
        copies = registry.blob_bytes() / sum(image.blob_bytes for image in self._images)
        refused = sum(request.status == 429 for request in registry.requests)
        print(f"{seconds:.1f} s, {len(registry.requests)} requests, {refused} refused, {copies:.3f} copies")
        expect_equal({request.agent for request in registry.requests}, {"waggle"}, "the registry's clients")
        expect_copies(copies, "the pull")
        return seconds


for name, plan in {"with Retry-After": Plan(), "without Retry-After": Plan(retry_after=False)}.items():
    @case(f"containerd pulls three layers at a quota of 20 requests and one more every 3 s, {name}")
    def _(context, plan=plan):
        pulls = Pulls(context, plan)
        pulls.mirrored()
        expect_at_most(len(pulls.registry.requests), plan.burst + len(plan.layers), "requests, including refused ones")


TIMED = {
    "20 requests and one more every 3 s": Plan(),
    "no Retry-After": Plan(retry_after=False),
    "only the requests of a direct pull": Plan(burst=6, period=60),
    "two spare requests": Plan(burst=8, period=10, retry_after=False),
    "one large layer": Plan(burst=10, period=30, layers=(64,)),
    "eight layers": Plan(layers=(16,) * 8),
    "small layers after large ones": Plan(layers=(24, 24, 24, 1, 1, 1, 1, 1)),
    "layers that wait for the quota": Plan(burst=10, layers=(24,) * 6),
    "tokens and redirects": Plan(detours=True),
    "three nodes": Plan(nodes=3),
    "three nodes that wait for the quota": Plan(burst=12, retry_after=False, nodes=3, layers=(24,) * 5),
    "three images in a row": Plan(images=3),
    "a client without fallback": Plan(burst=10, skopeo=True),
    "an ample quota": Plan(burst=10_000, ratio_max=0.7),
    "an ample quota and one layer": Plan(burst=10_000, layers=(64,), ratio_max=0.3),
}

for name, plan in TIMED.items():
    @long_case(f"{name}: a pull takes at most {plan.ratio_max} times as long as directly")
    @alone
    def _(context, plan=plan):
        pulls = Pulls(context, plan)
        direct = pulls.direct()
        print(f"directly {direct:.1f} s, {len(pulls.registry.requests)} requests")
        expect_at_most(pulls.mirrored(), plan.ratio_max * direct, "seconds")
