"""Loaded by schemathesis, in its own environment. Makes the API's description stricter than the published one."""

import json
import os

import schemathesis


def forbid_other_fields(value):
    """The published schemas leave room for later fields. Here a field that they do not describe is a violation."""
    if isinstance(value, dict):
        if value.get("type") == "object" and "properties" in value:
            value.setdefault("additionalProperties", False)
        value = list(value.values())
    if isinstance(value, list):
        for item in value:
            forbid_other_fields(item)


@schemathesis.hook
def before_load_schema(_context, description):
    forbid_other_fields(description)
    known = json.loads(os.environ["KNOWN_PATH_PARAMETERS"])  # name: a value that the node knows
    for operations in description["paths"].values():
        for parameter in operations.get("get", {}).get("parameters", []):
            if parameter["in"] == "path" and parameter["name"] in known:
                parameter["example"] = known[parameter["name"]]
