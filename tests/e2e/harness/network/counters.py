"""Counts what the nodes of a private network send to each other."""

import json

from ..nodes.cluster import GOSSIP_PORT
from .outside import run


class ClusterCounter:
    """IP packets from or to the cluster's port. Create it inside the private network."""

    def __init__(self, protocols="udp, tcp"):
        match = f"meta l4proto {{ {protocols} }} th"
        lines = ["table inet traffic {", "counter sent { }", "chain rules {", "type filter hook input priority 0",
                 f"{match} dport {GOSSIP_PORT} counter name sent accept", f"{match} sport {GOSSIP_PORT} counter name sent",
                 "}", "}", ""]
        run("nft", "-f", "-", input="\n".join(lines))

    def read(self):
        """(bytes, packets) so far"""
        listed = json.loads(run("nft", "-j", "list", "counter", "inet", "traffic", "sent"))
        counter = next(item["counter"] for item in listed["nftables"] if "counter" in item)
        return counter["bytes"], counter["packets"]
