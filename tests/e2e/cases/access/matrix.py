"""Who gets what: every way in, crossed with every route out, access setting, caller and state of the cluster.

The routes and their groups are in harness/access/routes.py, and the callers in harness/access/origins.py. pins.py has the
table for Pins."""

import itertools
import os

from harness.access import content
from harness.access.content import PROTOCOLS
from harness.access.grants import BUCKETS, OPERATIONS, READ, WRITE, GrantSite, Target
from harness.access.origins import ANONYMOUS, COLLEAGUE, FORGER, LATECOMER, OWNER, STRANGER
from harness.access.routes import FOREIGN_ROUTES, OWN_ROUTES, PLAIN_URL
from harness.access.tenants import WARM, Cell, Tenants, in_parallel, state_of
from harness.clients.basic import http_get
from harness.operations.trees import User, open_to_users, write_tree
from harness.runner.cases import case, expect, long_case
from harness.servers.objects import NODE_KEYS

# (what, whose it is, who brings it in). The node's credentials open what belongs to "fleet". They serve an anonymous caller
# only under `open`; under `challenge`, `warm` is the only way in that uses them for images and models.
WAYS_IN = (
    (content.image, "team", OWNER),
    (content.image, "fleet", ANONYMOUS),
    (content.image, "fleet", WARM),
    (content.redirected_image, "team", OWNER),
    (content.redirected_image, "fleet", WARM),
    (content.model, "team", OWNER),
    (content.model, "fleet", ANONYMOUS),
    (content.model, "fleet", WARM),
    (content.backed_object, "fleet", OWNER),
    (content.backed_object, "fleet", WARM),
    (content.local_object, "fleet", OWNER),
    (content.digest_url, "team", OWNER),
    (content.plain_url, "team", OWNER),
    (content.plain_url, "team", WARM),
)

SERVED, REFUSED, UNSPECIFIED = True, False, None
ENTITLED, OUTSIDERS = (OWNER, COLLEAGUE), (ANONYMOUS, STRANGER, FORGER)
EVERYONE = (*ENTITLED, LATECOMER, *OUTSIDERS)
OWN, FOREIGN = ({route.group for route in routes} for routes in (OWN_ROUTES, FOREIGN_ROUTES))
MODEL, S3 = {"own model", "own model, proxied"}, {"own object", "own bucket"}
NEEDS_ORIGIN = {"own listing", "own model, proxied", "own bucket"}
BY_DIGEST = {"other place", "false claim"}

# The first row that matches decides. The conditions are explained in conditions_of().
RULES = (
    # route groups                    callers                 conditions                          verdict
    (NEEDS_ORIGIN,                    (*ENTITLED, LATECOMER), {"origin down"},                    UNSPECIFIED),
    (S3,                              (*ENTITLED, LATECOMER), {"version lost"},                   UNSPECIFIED),
    (S3,                              (*ENTITLED, LATECOMER), set(),                              SERVED),
    ({"own digest", "own tag"},       ENTITLED,               {"protected", "approvals lost"},    REFUSED),
    ({"own tag", "own plain URL"},    ENTITLED,               {"approvals lost"},                 UNSPECIFIED),
    (OWN,                             ENTITLED,               set(),                              SERVED),
    (OWN | FOREIGN,                   EVERYONE,               {"protected"},                      REFUSED),
    # The remaining rows are about content of a protocol that is set to `open`.
    ({"own plain URL", "lookalike"},  EVERYONE,               set(),                              REFUSED),
    (NEEDS_ORIGIN,                    EVERYONE,               {"origin down"},                    UNSPECIFIED),
    (S3,                              EVERYONE,               {"version lost"},                   UNSPECIFIED),
    ({"ops port"},                    EVERYONE,               {"no copy", "any challenge"},       UNSPECIFIED),
    ({"own digest", "ops port"} | S3, EVERYONE,               set(),                              SERVED),
    ({"own tag", "own listing"},      (ANONYMOUS,),           {"node's credential", "origin up"}, SERVED),
    ({"own tag", "own listing"},      EVERYONE,               set(),                              UNSPECIFIED),
    ({"own model"},                   (ANONYMOUS,),           {"node's credential"},              SERVED),
    (MODEL,                           (ANONYMOUS,),           {"node's credential"},              UNSPECIFIED),
    (MODEL,                           EVERYONE,               set(),                              REFUSED),
    (BY_DIGEST | {"false manifest"},  EVERYONE,               {"caller's Hub token"},             REFUSED),
    (BY_DIGEST,                       EVERYONE,               {"mirror open", "Hub tokens used"}, UNSPECIFIED),
    (BY_DIGEST,                       EVERYONE,               {"mirror open"},                    SERVED),
    ({"other place"},                 EVERYONE,               set(),                              REFUSED),
    (FOREIGN,                         EVERYONE,               set(),                              UNSPECIFIED),
)


def conditions_of(blob, challenge, history):
    """`history` has "origin up" or "origin down"; "read" once all entitled callers have read the blob; "no copy" if the node
    lacks it; and "approvals lost" after a restart during the outage."""
    is_hub_file, is_fleets = blob.protocol == "huggingface", blob.place.startswith("fleet/")
    conditions = {"protected": blob.protocol in challenge,
                  "any challenge": bool(challenge),
                  "mirror open": "mirror" not in challenge,
                  "version lost": blob.kind == "backed object" and "approvals lost" in history,  # only the store knows it
                  "node's credential": is_fleets,
                  "caller's Hub token": is_hub_file and not is_fleets,  # it came in with one
                  "Hub tokens used": is_hub_file and "read" in history}
    return history | {name for name, holds in conditions.items() if holds}


def verdict(route, caller, conditions):
    return next(result for groups, callers, needed, result in RULES
                if route.group in groups and caller in callers and needed <= conditions)


def callers_of(route, history):
    if route.group in FOREIGN:
        return ANONYMOUS, STRANGER
    return EVERYONE if "origin down" in history else (*ENTITLED, *OUTSIDERS)


class Matrix:
    """Two nodes, of which the first has received content in every way.

    Without `is_full`, each combination of blob, route and caller gets one form of request per stage, in rotation,
    and the steps that mostly wait for timers are left out."""

    def __init__(self, context, challenge, is_full):
        self.tenants = Tenants(context, 2, challenge).start()
        self.faults, self.cell_count = [], 0
        self._challenge, self.is_full, self._stage_count = challenge, is_full, 0
        ways = [(make(self.tenants.origins, tenant), caller) for make, tenant, caller in WAYS_IN]
        ways = [(blobs, caller) for blobs, caller in ways if caller != ANONYMOUS or blobs[0].protocol not in challenge]
        in_parallel(lambda way: self.tenants.bring_in(self.tenants.nodes[0], *way), ways)
        self.blobs = {blob: f"from {caller}" for blobs, caller in ways for blob in blobs}

    def _cells(self, node, history):
        for blob_index, (blob, label) in enumerate(self.blobs.items()):
            conditions = conditions_of(blob, self._challenge, history)
            for route in (*OWN_ROUTES, *FOREIGN_ROUTES):
                if "origin down" in history and "{claims}" in route.url and not self.is_full:
                    continue  # the refusal can take as long as mirror.first_byte
                for turn, caller in enumerate(callers_of(route, history), blob_index + self._stage_count):
                    result = verdict(route, caller, conditions)
                    if blob.kind in route.kinds and result is not UNSPECIFIED:
                        for form in route.forms if self.is_full else [route.forms[turn % len(route.forms)]]:
                            yield Cell(node, blob, route, caller, form, result, label)

    def check(self, stage, nodes, *history):
        """Refusals come first, because a request that is served leaves a copy on the node. Entitled callers come last."""
        cells = [cell for node in nodes for cell in self._cells(node, set(history))]
        for phase in itertools.product((REFUSED, SERVED), (False, True)):
            chosen = [cell for cell in cells if (cell.is_served, cell.caller in ENTITLED) == phase]
            self.faults += [f"{stage}: {fault}" for fault in self.tenants.faults(chosen)]
        self.cell_count += len(cells)
        self._stage_count += 1

    def check_urls_find_layers(self, node):
        """Without this, the cells of a redirected layer's URL could be about a second copy."""
        for blob in (blob for blob in self.blobs if blob.kind == "redirected layer"):
            before = self.tenants.origins.sent_bytes(blob)
            self.tenants.expect_served([node], [blob], COLLEAGUE, PLAIN_URL)
            if self.tenants.origins.sent_bytes(blob) - before >= blob.size:
                self.faults.append(f"the layer {self.blobs[blob]} was fetched again for its URL")


def run_stages(matrix):
    tenants = matrix.tenants
    first, peer = tenants.nodes
    matrix.check_urls_find_layers(first)
    matrix.check("same node", [first], "origin up")
    copies = [blob.kind for blob in matrix.blobs if blob.kind != "local object" and state_of(peer, blob).get("complete")]
    expect(not copies, f"the peer already has {copies}")
    matrix.check("peer without a copy", [peer], "origin up", "read", "no copy")
    tenants.bring_in(peer, matrix.blobs)
    matrix.check("peer with a copy", [peer], "origin up", "read")
    tenants.restart()
    matrix.check("after a restart", tenants.nodes, "origin up", "read")
    tenants.origins.stop()
    matrix.check("origin down", [peer], "origin down", "read")
    if matrix.is_full:
        tenants.restart()
        matrix.check("origin down, after a restart", [first], "origin down", "read", "approvals lost")


def register(kind, challenge, is_full):
    name = f"challenge for {', '.join(challenge) or 'nothing'}: each caller gets what the table says"

    @kind(name + (", in every form of request" if is_full else ""))
    def _(context):
        matrix = Matrix(context, challenge, is_full)
        try:
            run_stages(matrix)
        except AssertionError as error:  # the faults so far often explain it
            matrix.faults.append(str(error))
        print(f"  {matrix.cell_count} cells")
        expect(not matrix.faults, "\n    ".join(["", *matrix.faults]))


register(case, PROTOCOLS, is_full=False)
for count in range(len(PROTOCOLS) + 1):
    for setting in itertools.combinations(PROTOCOLS, count):
        register(long_case, setting, is_full=True)


@case("no route of any port gives away the private publications of two users, although all are open")
def _(context):
    tenants = Tenants(context, 2, ())
    open_to_users(context.scratch, tenants.nodes)
    first, peer = tenants.start().nodes
    owners = {User(context.scratch, uid): content.image(tenants.origins, "team")[0] for uid in (1001, 1002)}
    for user, blob in owners.items():
        user.run(first, "publish", write_tree(os.path.join(user.home, "a"), {"a": blob.content}), f"waggle://{user.uid}")
    cells = [Cell(node, blob, route, STRANGER, form, REFUSED, "published") for node in tenants.nodes for blob in owners.values()
             for route in FOREIGN_ROUTES if blob.kind in route.kinds and route.group != "ops port" for form in route.forms]
    faults = tenants.faults(cells)
    for user in owners:
        user.run(peer, "warm", f"waggle://{user.uid}")
    tenants.restart()
    faults += tenants.faults(cells)
    expect(not faults, "\n    ".join(["", *faults]))
    for node, path in itertools.product(tenants.nodes, ("blobs", "content", "names", "warm", "recent")):
        shown = http_get(f"{node.ops}/api/v1/{path}").body
        expect(b"waggle://" not in shown, f"{path} names a publication")


# What each access key of harness/access/grants.py may do below each prefix.
GRANTED = {
    #                 team/          team-b/
    "reader":         ({READ},        set()),
    "member":         ({READ, WRITE}, set()),
    "auditor":        ({READ},        {READ}),
    "nobody":         (set(),         set()),
    NODE_KEYS.access: ({READ, WRITE}, {READ, WRITE}),
}


def grant_faults(site, target, rights):
    """The object is cached before the first request."""
    site.admin.put(target.bucket, target.key, b"old")
    site.admin.read(target.bucket, target.key)
    for operation, needed, send in OPERATIONS:
        answer = send(target)
        is_refused = answer.status == 403 or b"<Code>AccessDenied<" in answer.body
        if is_refused == (needed in rights) or answer.status not in (200, 204, 403):
            yield f"{operation}: {answer.status} {answer.body[:200]!r}"
    if WRITE not in rights and site.admin.get(target.bucket, target.key).body != b"old":
        yield "the object has changed"


def register_grants(access):
    @case(f"grants with access {access}: each key may do what the table says, in both kinds of bucket")
    def _(context):
        site, faults = GrantSite(context, access), []
        for bucket, (name, row) in itertools.product(BUCKETS, GRANTED.items()):
            site.admin.put(bucket, "own/object", b"own")
            for prefix, rights in zip(("team/", "team-b/"), row, strict=True):
                target = Target(site, site.client(name), bucket, prefix + name)
                faults += [f"{target.path}, {fault}" for fault in grant_faults(site, target, rights)]
        expect(not faults, "\n    ".join(["", *faults]))


register_grants("challenge")
register_grants("open")
