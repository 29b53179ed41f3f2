"""What a local bucket should hold: objects of every kind, a load that changes them, and the check of nodes and disks."""

import concurrent.futures
import hashlib
import http.client
import os
import random
import threading

from harness.clients.s3_client import error_code, path_of, texts
from harness.origins.image import MIB
from harness.runner.cases import expect, expect_equal
from harness.runner.process import wait_for
from harness.servers.objects import LOCAL, s3

INLINE_BYTES = 256  # a smaller object lies in the table and has no piece
PART_BYTES = 5 * MIB
HEADERS = {"content-type": "text/x-test", "x-amz-meta-colour": "green"}


def completion(etags):
    """The body of CompleteMultipartUpload."""
    parts = "".join(f"<Part><PartNumber>{number}</PartNumber><ETag>{etag}</ETag></Part>" for number, etag in enumerate(etags, 1))
    return f"<CompleteMultipartUpload>{parts}</CompleteMultipartUpload>".encode()


def etag_of(parts):
    if len(parts) == 1:
        return hashlib.md5(parts[0]).hexdigest()
    return hashlib.md5(b"".join(hashlib.md5(part).digest() for part in parts)).hexdigest() + f"-{len(parts)}"


def pieces_on_disk(node):
    """The names of the files in the node's data directory; a complete piece is named after its SHA-256."""
    return {name: os.path.join(folder, name) for folder, _, names in os.walk(node.config["node"]["data_dir"]) for name in names}


def has_good_copy(files, name):
    try:
        with open(files[name], "rb") as file:
            return hashlib.file_digest(file, "sha256").hexdigest() == name
    except (KeyError, FileNotFoundError):
        return False


class Upload:
    """A multipart upload that is begun with one part."""

    def __init__(self, node, key):
        self.key, self.parts, self._etags = key, [], []
        self._query = {"uploadId": texts(s3(node).must("POST", path_of(LOCAL, key), {"uploads": ""}).body, "UploadId")[0]}
        self._add(node, PART_BYTES)

    def _add(self, node, size):
        self.parts.append(os.urandom(size))
        query = {**self._query, "partNumber": len(self.parts)}
        self._etags.append(s3(node).must("PUT", path_of(LOCAL, self.key), query, None, self.parts[-1]).headers["etag"])

    def finish(self, node):
        """Adds a part and completes the upload."""
        self._add(node, 5000)
        done = s3(node).must("POST", path_of(LOCAL, self.key), self._query, None, completion(self._etags))
        expect_equal(error_code(done), None, f"{node.name}: the error in CompleteMultipartUpload's response")


class Contents:
    """Writes to the bucket and remembers the result. `objects` is {key: parts}."""

    def __init__(self):
        self.objects, self.deleted, self.uploads = {}, set(), []

    def put(self, node, key, *sizes):
        parts = [os.urandom(size) for size in sizes]
        if len(parts) == 1:
            s3(node).put(LOCAL, key, parts[0], HEADERS)
        else:
            s3(node).put_parts(LOCAL, key, parts)
        self.objects[key] = parts
        self.deleted.discard(key)

    def delete(self, node, key):
        s3(node).delete(LOCAL, key)
        self.objects.pop(key, None)
        self.deleted.add(key)

    def fill(self, nodes, prefix):
        """Through each node: objects of every kind, overwrites, deletions and an unfinished upload."""
        for node in nodes:
            base = f"{prefix}/{node.name}"
            for number, size in enumerate((0, 1, INLINE_BYTES, INLINE_BYTES + 1, 5000, 5000, 5000, 70_000, 3 * MIB)):
                self.put(node, f"{base}/single {number} ä", size)
            self.put(node, f"{base}/parts", PART_BYTES, 5000)
            for name, sizes in (("grown", (100, 5000)), ("shrunk", (5000, 100)), ("replaced", (5000, 6000, 7000))):
                for size in sizes:
                    self.put(node, f"{base}/{name}", size)
            for name, size in (("deleted-inline", 100), ("deleted", 5000), ("written-again", 5000)):
                self.put(node, f"{base}/{name}", size)
                self.delete(node, f"{base}/{name}")
            self.put(node, f"{base}/written-again", 4000)
            self.uploads.append(Upload(node, f"{base}/unfinished"))

    def finish_uploads(self, node):
        while self.uploads:
            upload = self.uploads.pop()
            upload.finish(node)
            self.objects[upload.key] = upload.parts

    def pieces(self):
        """{SHA-256: key} of the pieces of all objects and unfinished uploads."""
        owners = [*self.objects.items(), *((upload.key, upload.parts) for upload in self.uploads)]
        return {hashlib.sha256(part).hexdigest(): key for key, parts in owners for part in parts if len(part) > INLINE_BYTES}

    def places(self, nodes):
        """{SHA-256 of a piece: the names of the nodes with a good copy on disk}. A read through a node may add a copy."""
        files = {node.name: pieces_on_disk(node) for node in nodes}
        return {piece: {name for name in files if has_good_copy(files[name], piece)} for piece in self.pieces()}

    def short_of(self, nodes, copies):
        """The keys that have a piece with fewer good copies on these nodes."""
        keys = self.pieces()
        return sorted({keys[piece] for piece, names in self.places(nodes).items() if len(names) < copies})

    def wait_copies(self, nodes, copies):
        wait_for(lambda: not self.short_of(nodes, copies), 90,
                 f"each piece has {copies} good copies on {', '.join(node.name for node in nodes)}", every=0.5)

    def expect_listed(self, node):
        wanted = {key: etag_of(parts) for key, parts in self.objects.items()}
        wait_for(lambda: s3(node).request("HEAD", path_of(LOCAL)).status == 200 and s3(node).etags(LOCAL) == wanted, 30,
                 f"{node.name} lists the {len(wanted)} objects and no other", every=0.1)

    def expect_served(self, node):
        self.expect_listed(node)
        for key, parts in self.objects.items():
            answer = s3(node).must("GET", path_of(LOCAL, key))
            expect(answer.body == b"".join(parts), f"{node.name}: {key} has other content")
            if len(parts) == 1:
                expect_equal({name: answer.headers.get(name) for name in HEADERS}, HEADERS, f"{node.name}: headers of {key}")
        for key in self.deleted:
            expect_equal(s3(node).head(LOCAL, key).status, 404, f"{node.name}: the deleted key {key}")


class Load:
    """One writer for each node, on keys of its own. It repeats a refused operation, as S3 clients do, so that each key ends
    with an acknowledged one."""

    KEYS = 12

    def __init__(self, nodes, contents):
        self.acknowledged, self.refused_count = {node.name: 0 for node in nodes}, 0
        self._contents, self._stopped = contents, threading.Event()
        self._pool = concurrent.futures.ThreadPoolExecutor(len(nodes))
        self._writers = [self._pool.submit(self._write, node) for node in nodes]

    def _write(self, node):
        chance = random.Random(node.name)
        while not self._stopped.wait(0.02):
            number = self.acknowledged[node.name]
            # Every third key is new, so that a later write cannot hide the loss of an earlier one.
            key = f"load/{node.name}/" + (f"once-{number}" if number % 3 == 0 else str(chance.randrange(self.KEYS)))
            sizes = (PART_BYTES, 5000) if number % 20 == 10 else chance.choice([(), (100,), (5000,), (70_000,)])
            wait_for(lambda key=key, sizes=sizes: self._attempt(node, key, sizes), 60, f"{node.name} accepts {key}", every=0.1)
            self.acknowledged[node.name] += 1

    def _attempt(self, node, key, sizes):
        try:
            if sizes:
                self._contents.put(node, key, *sizes)
            else:
                self._contents.delete(node, key)
        except (AssertionError, OSError, http.client.HTTPException):
            self.refused_count += 1
            return False
        return True

    def wait_more(self, count):
        """Until each node has acknowledged `count` more operations."""
        goals = {name: done + count for name, done in self.acknowledged.items()}

        def is_reached():
            for writer in self._writers:
                if writer.done():
                    writer.result()
            return all(self.acknowledged[name] >= goal for name, goal in goals.items())

        wait_for(is_reached, 90, f"each node acknowledges {count} more operations")

    def stop(self):
        self._stopped.set()
        self._pool.shutdown()
        for writer in self._writers:
            writer.result()
