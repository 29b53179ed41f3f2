#!/usr/bin/env python3
"""The bill of materials of an image's files, SPDX 2.3 JSON: `image_sbom.py ARCH VERSION ROOT`.

Debian packages from ROOT's own dpkg data, waggle by the digests of its programs. Standard input is the output of bundle."""

import datetime
import email
import hashlib
import json
import os
import re
import subprocess
import sys


def packages(root):
    """Each paragraph of dpkg's status as a mapping."""
    with open(os.path.join(root, "var", "lib", "dpkg", "status"), encoding="utf-8") as file:
        return [email.message_from_string(text) for text in file.read().split("\n\n") if text.strip()]


def debian_package(fields, arch):
    name, version = fields["Package"], fields["Version"]
    source = (fields["Source"] or name).split(" ")[0]
    quoted = version.replace("+", "%2B").replace(":", "%3A")
    return {
        "name": name,
        "SPDXID": "SPDXRef-deb-" + re.sub(r"[^A-Za-z0-9.-]", "-", name),
        "versionInfo": version,
        "supplier": "Organization: Debian",
        "originator": f"Person: {fields['Maintainer']}",
        "downloadLocation": "NOASSERTION",
        "filesAnalyzed": False,
        "sourceInfo": f"built from Debian's source package {source}; licences in /usr/share/doc/{name}/copyright",
        "licenseConcluded": "NOASSERTION",
        "licenseDeclared": "NOASSERTION",
        "copyrightText": "NOASSERTION",
        "externalRefs": [{"referenceCategory": "PACKAGE-MANAGER", "referenceType": "purl",
                          "referenceLocator": f"pkg:deb/debian/{name}@{quoted}?arch={arch}&distro=debian-12"}],
    }


def bundled_package(component):
    return {
        "name": component["name"],
        "SPDXID": "SPDXRef-bundled-" + re.sub(r"[^A-Za-z0-9.-]", "-", component["name"]),
        "versionInfo": component["version"],
        "downloadLocation": "NOASSERTION",
        "filesAnalyzed": False,
        "licenseDeclared": component["licence"] or "NOASSERTION",
        "externalRefs": [{"referenceCategory": "PACKAGE-MANAGER", "referenceType": "purl", "referenceLocator": component["purl"]}],
    }


def waggle_package(version, root):
    digests = []
    for program in ("waggled", "waggle"):
        with open(os.path.join(root, "usr", "bin", program), "rb") as file:
            digests.append(f"{program} sha256:{hashlib.sha256(file.read()).hexdigest()}")
    return {
        "name": "waggle",
        "SPDXID": "SPDXRef-waggle",
        "versionInfo": version,
        "downloadLocation": "NOASSERTION",
        "filesAnalyzed": False,
        "comment": "; ".join(digests),
        "licenseConcluded": "Apache-2.0",
        "licenseDeclared": "Apache-2.0",
        "copyrightText": "NOASSERTION",
    }


def created():
    """SOURCE_DATE_EPOCH, or the time of the commit: the same sources give the same bill."""
    seconds = os.environ.get("SOURCE_DATE_EPOCH") or subprocess.run(
        ["git", "-C", os.path.dirname(os.path.abspath(__file__)), "log", "-1", "--format=%ct"],
        check=True, capture_output=True, text=True).stdout
    return datetime.datetime.fromtimestamp(int(seconds), datetime.UTC).strftime("%Y-%m-%dT%H:%M:%SZ")


def main():
    arch, version, root = sys.argv[1:]
    listed = [waggle_package(version, root), *(debian_package(fields, arch) for fields in packages(root)),
              *map(bundled_package, json.load(sys.stdin)["components"])]
    content = hashlib.sha256(json.dumps(listed, sort_keys=True).encode()).hexdigest()
    described = [{"spdxElementId": "SPDXRef-DOCUMENT", "relationshipType": "DESCRIBES",
                  "relatedSpdxElement": "SPDXRef-waggle"}]
    json.dump({
        "spdxVersion": "SPDX-2.3",
        "dataLicense": "CC0-1.0",
        "SPDXID": "SPDXRef-DOCUMENT",
        "name": f"waggle-{version}-{arch}",
        "documentNamespace": f"https://spdx.org/spdxdocs/waggle-{version}-{arch}-{content}",
        "creationInfo": {"created": created(), "creators": ["Tool: waggle-image_sbom"]},
        "packages": listed,
        "relationships": described + [
            {"spdxElementId": "SPDXRef-waggle", "relationshipType": "DEPENDS_ON", "relatedSpdxElement": package["SPDXID"]}
            for package in listed[1:]],
    }, sys.stdout, indent=1)
    print()


if __name__ == "__main__":
    main()
