"""The access matrix for Pins: each kind of content, crossed with each namespace and its credentials."""

import base64
import json
import os
import pathlib

from harness.access import content
from harness.access.content import PROTOCOLS
from harness.access.origins import ACCOUNTS, OWNER, STRANGER, secret_of
from harness.access.routes import IMPOSTOR_REGISTRY, IMPOSTOR_URL, OTHER_REPOSITORY
from harness.access.tenants import Tenants
from harness.clients.basic import HOST
from harness.mocks.mock_kube import MockKube, condition
from harness.operations.commands import run
from harness.operations.trees import write_tree
from harness.runner.cases import case, expect
from harness.runner.process import wait_for


def secret_values(caller):
    login = base64.b64encode(f"{caller}:{secret_of(caller)}".encode()).decode()
    return {"HF_TOKEN": secret_of(caller), ".dockerconfigjson": json.dumps({"auths": {HOST: {"auth": login}}}),
            "AWS_ACCESS_KEY_ID": caller, "AWS_SECRET_ACCESS_KEY": secret_of(caller)}


# The first two come first, so the others find the content in the cache. Only "team" has a Secret of that name.
PINNERS = (
    # namespace   secretName  gets what the node's credentials open, the team's content, a private publication
    ("waggle",    None,       True,  False, True),
    ("team",      "team",     True,  True,  False),
    ("team",      None,       False, False, False),
    ("stranger",  None,       False, False, False),
    ("stranger",  "own",      False, False, False),
    ("stranger",  "team",     False, False, False),
    ("waggle",    "own",      False, False, False),
)


def wait_decided(kube, namespace, name):
    def decided():
        pin = kube.get("pins", namespace, name)
        return any(condition(pin, kind).get("status") == "True" for kind in ("Ready", "Stalled")) and pin

    return wait_for(decided, 120, f"{namespace}/{name} is ready or stalled", every=0.1)


def register(challenge):
    @case(f"Pins with challenge for {', '.join(challenge) or 'nothing'}: each namespace gets only its due, and no secret shows")
    def _(context):
        tenants, kube = Tenants(context, 2, challenge), MockKube(context.scratch)
        for node in tenants.nodes:
            kube.adopt(node)
            node.change_config({"log": {"level": "debug"}})
        origins, first = tenants.start().origins, tenants.nodes[0]
        kube.add_secret("team", "team", secret_values(OWNER))
        for namespace in ("stranger", "waggle"):
            kube.add_secret(namespace, "own", secret_values(STRANGER))
        kube.granted.add(("stranger", "team"))
        run(first, "publish", write_tree(context.scratch.dir("tree"), {"a": os.urandom(1000)}), "waggle://private")
        local, url = content.local_object(origins), content.plain_url(origins)
        tenants.bring_in(first, local)
        fleets = [content.image(origins, "fleet"), content.model(origins, "fleet"), content.backed_object(origins), local]
        teams = [content.image(origins, "team"), content.model(origins, "team")]
        columns = [blobs[0].subject for blobs in fleets], [blobs[0].subject for blobs in teams], ["waggle://private"]
        cells = [(namespace, f"{row}-{column}-{number}", source, secret, is_served)
                 for row, (namespace, secret, *verdicts) in enumerate(PINNERS)
                 for column, is_served in enumerate(verdicts) for number, source in enumerate(columns[column])]
        cells += [("team", "url", url[0].subject, None, True),
                  ("stranger", "url", url[0].subject.partition("?")[0], None, False)]
        faults = []
        for stage in (True, False):
            chosen = [cell for cell in cells if cell[-1] == stage]
            for namespace, name, source, secret, _ in chosen:
                kube.change("pins", namespace, name, {"spec": {"source": source, "secretName": secret}})
            for namespace, name, source, secret, is_served in chosen:
                pin = wait_decided(kube, namespace, name)
                if pin["status"]["ready"] != (2 if is_served else 0):
                    faults.append(f"{source} in {namespace} with {secret}: {condition(pin)}")
                # The Hub describes a gated model to everybody.
                if not is_served and not source.startswith("hf:") and {"version", "bytes"} & set(pin["status"]):
                    faults.append(f"{source} in {namespace} with {secret} shows {pin['status']}")
        expect(not faults, "\n    ".join(["", *faults]))
        if challenge:
            tenants.expect_closed(tenants.nodes, [blob for blobs in [*fleets, *teams] for blob in blobs])
        else:  # the row of matrix.py for a caller's Hub token
            tenants.expect_closed(tenants.nodes, teams[1], (OTHER_REPOSITORY, IMPOSTOR_REGISTRY, IMPOSTOR_URL))
        texts = {"requests to the API": b"".join(request.body for request in list(kube.server.requests))}
        for node in tenants.nodes:
            texts[f"the log of {node.name}"] = node.log().encode()
            paths = pathlib.Path(node.config["node"]["data_dir"]).rglob("*")
            texts |= {path: path.read_bytes() for path in paths if path.is_file()}
        expect(any(b'"secretName":"team"' in text for text in texts.values()), "the records are not among the files")
        logins = [base64.b64encode(f"{caller}:{secret_of(caller)}".encode()) for caller in ACCOUNTS]
        leaks = [str(place) for place, text in texts.items() if any(secret in text for secret in (b"secret-of-", *logins))]
        expect(not leaks, f"a secret is in {leaks}")


register(PROTOCOLS)
register(())
