"""The requests of the xet protocol one by one, for orders and mistakes that hf_xet cannot be made to show."""

import json

from ..runner.cases import expect_equal
from .basic import http_get
from .hub_clients import bearer


def token_url(endpoint, name, revision="main"):
    return f"{endpoint}/api/models/{name}/xet-read-token/{revision}"


def unframed(body):
    """Each chunk follows its version, stored length, compression and plain length."""
    chunks, at = [], 0
    while at < len(body):
        size = int.from_bytes(body[at + 1:at + 4], "little")
        expect_equal(body[at:at + 8], 2 * (b"\0" + size.to_bytes(3, "little")), "the header of an uncompressed chunk")
        chunks.append(body[at + 8:at + 8 + size])
        at += 8 + size
    return b"".join(chunks)


def json_of(answer):
    expect_equal(answer.status, 200, f"the status of {answer.body[:200]!r}")
    return json.loads(answer.body)


class Term:
    def __init__(self, xorb, place):
        self.xorb, self.url = xorb, place["url"]
        self.headers = {"Range": "bytes={start}-{end}".format(**place["url_range"])}

    def get(self):
        return http_get(self.url, self.headers, timeout=90)

    def read(self):
        answer = self.get()
        expect_equal(answer.status, 206, f"the status of {answer.body[:200]!r}")
        return unframed(answer.body)


def terms_of(plan):
    return [Term(term["hash"], plan["fetch_info"][term["hash"]][0]) for term in plan["terms"]]


class XetSession:
    """One read token."""

    def __init__(self, endpoint, repo, token=None):
        granted = json_of(http_get(token_url(endpoint, repo.name, repo.resolve()), bearer(token)))
        self.store, self.token = granted["casUrl"], granted["accessToken"]

    def plan(self, file, first=0):
        return http_get(f"{self.store}/v1/reconstructions/{file.xet_hash}",
                        {**bearer(self.token), "Range": f"bytes={first}-{first + 255_999_999}"})

    def terms(self, file):
        return terms_of(json_of(self.plan(file)))
