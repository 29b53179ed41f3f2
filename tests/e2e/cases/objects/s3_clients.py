"""AWS CLI v2, s3fs, pyarrow, DuckDB and the JavaScript SDK with an endpoint and keys, by address and by host name.

`./dev soak s3-clients` installs the clients and runs these cases.
"""

import json
import os
import pathlib

from harness.buckets.hosts import run_client, use_hosts
from harness.clients.s3_client import path_of, texts
from harness.nodes.cluster import ROOT
from harness.origins.image import MIB
from harness.runner.cases import Skip, case, expect, expect_equal
from harness.servers.objects import BACKED, IS_SOAK, LOCAL, OBJECTS_PORT, Store, create_local_bucket, s3, start_nodes

CLIENTS = os.path.join(ROOT, ".deps", "conda", "s3-clients")
BUCKETS = (BACKED, LOCAL)
soak_case = case if IS_SOAK else lambda _name: lambda function: function


class Site:
    """One node that checks signatures. It is also localhost and myhost, and s3.test if that is `domain`."""

    def __init__(self, context, domain=None):
        if not os.path.exists(os.path.join(CLIENTS, "ready")):
            raise Skip("run dev.d/tools/s3_tools.sh clients")
        self.scratch, self.store = context.scratch, Store(context.scratch)
        settings = {"replicas": 1, "access": "challenge", **({"domains": [domain]} if domain else {})}
        node = start_nodes(context, 1, self.store, {"objects": settings}).nodes[0]
        create_local_bucket([node])
        self.client, self.address = s3(node), node.address
        use_hosts(self.scratch, {prefix + name: node.address for name in ("localhost", "myhost", "s3.test")
                                 for prefix in ("", *(bucket + "." for bucket in BUCKETS))})

    def targets(self, *names):
        """(endpoint, bucket, a key prefix of their own)"""
        return [(f"http://{host}:{OBJECTS_PORT}", bucket, host) for host in (self.address, *names) for bucket in BUCKETS]

    def run(self, program, *words):
        return run_client(self.scratch, os.path.join(CLIENTS, "bin", program), *words)

    def expect_buckets_unchanged(self):
        expect_equal(texts(self.client.must("GET", "/").body, "Buckets/Bucket/Name"), list(BUCKETS), "the buckets")


@soak_case("AWS CLI v2 copies, moves, lists, presigns and removes")
def _(context):
    site, content = Site(context), os.urandom(9 * MIB)
    source, target = (pathlib.Path(context.scratch.dir("files"), name) for name in ("source", "target"))
    source.write_bytes(content)
    for endpoint, bucket, prefix in site.targets("myhost"):
        def aws(*words, endpoint=endpoint):
            return site.run("aws", "--endpoint-url", endpoint, "s3", *words)

        base = f"s3://{bucket}/{prefix}"
        aws("cp", str(source), f"{base}/first")
        if bucket == BACKED:
            site.store.direct.must("PUT", path_of(site.store.bucket, f"{prefix}/first"), {"tagging": ""}, None,
                                   b"<Tagging><TagSet><Tag><Key>a</Key><Value>b</Value></Tag></TagSet></Tagging>")
        # A multipart copy reads the source's tags, which a local bucket does not have.
        aws("mv", f"{base}/first", f"{base}/moved")
        if bucket == BACKED:
            tags = site.store.direct.must("GET", path_of(site.store.bucket, f"{prefix}/moved"), {"tagging": ""})
            expect_equal(texts(tags.body, "TagSet/Tag/Value"), ["b"], "the tags of the moved object")
        expect_equal(aws("ls", f"{base}/").split()[2:], [str(len(content)), "moved"], "the listing")
        aws("cp", f"{base}/moved", str(target))
        expect(target.read_bytes() == content, f"{endpoint} {bucket}: the download")
        url = aws("presign", f"{base}/moved").strip()
        expect_equal(run_client(context.scratch, "curl", "-fsS", "-o", str(target), "-w", "%{size_download}", url),
                     str(len(content)), "the size at a presigned URL")
        aws("rm", "--recursive", base)
        expect_equal(site.client.etags(bucket), {}, f"keys left in {bucket}")


S3FS = """
import json, os, sys
import s3fs
for endpoint, bucket, prefix in json.loads(sys.argv[1]):
    files, base, content = s3fs.S3FileSystem(endpoint_url=endpoint), f"{bucket}/{prefix}", os.urandom(11 << 20)
    with files.open(f"{base}/large", "wb", block_size=5 << 20) as file:
        file.write(content)
    with files.open(f"{base}/large") as file:
        file.seek(-100, 2)
        assert file.read() == content[-100:]
    for text in (b"first", b"overwritten"):
        files.pipe(f"{base}/small", text)
        with files.open(f"{base}/small") as file:
            assert file.read() == text
    files.mv(f"{base}/large", f"{base}/dir/moved")
    assert files.find(base) == [f"{base}/dir/moved", f"{base}/small"] and files.cat(f"{base}/dir/moved") == content
    files.rm(base, recursive=True)
    assert not files.exists(f"{base}/small")
"""

PYARROW = """
import json, sys
import pyarrow, pyarrow.dataset, pyarrow.fs, pyarrow.parquet
table = pyarrow.table({"id": range(200_000), "part": [number % 3 for number in range(200_000)]})
for endpoint, bucket, prefix in json.loads(sys.argv[1]):
    files, base = pyarrow.fs.S3FileSystem(endpoint_override=endpoint), f"{bucket}/{prefix}"
    pyarrow.parquet.write_table(table, f"{base}/one.parquet", filesystem=files)
    files.move(f"{base}/one.parquet", f"{base}/moved.parquet")
    assert pyarrow.parquet.read_table(f"{base}/moved.parquet", filesystem=files) == table
    pyarrow.parquet.write_to_dataset(table, f"{base}/set", ["part"], filesystem=files)
    dataset = pyarrow.dataset.dataset(f"{base}/set", filesystem=files, partitioning="hive")
    assert dataset.count_rows(filter=pyarrow.dataset.field("part") == 1) == 66_667
    files.delete_dir(base)
"""

# DuckDB takes the endpoint without its scheme, and puts the bucket even before an address.
# It resolves BUCKET.localhost to 127.0.0.1 by itself, where the test has no node.
DUCKDB = """
import glob, json, os, sys
import duckdb
[httpfs] = glob.glob(sys.prefix + "/lib/python3.12/site-packages/**/httpfs.duckdb_extension", recursive=True)
for endpoint, bucket, prefix in json.loads(sys.argv[1]):
    database, base = duckdb.connect(config={"autoinstall_known_extensions": False}), f"s3://{bucket}/{prefix}"
    database.load_extension(httpfs)
    style = ", URL_STYLE 'path'" if prefix[0].isdigit() else ""
    database.sql(f"CREATE SECRET (TYPE s3, ENDPOINT '{endpoint.removeprefix('http://')}', USE_SSL false{style}, "
                 f"KEY_ID '{os.environ['AWS_ACCESS_KEY_ID']}', SECRET '{os.environ['AWS_SECRET_ACCESS_KEY']}')")
    for name in "ab":
        database.sql(f"COPY (SELECT range AS id FROM range(200000)) TO '{base}/{name}.parquet'")
    assert database.sql(f"SELECT count(*), max(id) FROM '{base}/*.parquet'").fetchall() == [(400_000, 199_999)]
"""


@soak_case("s3fs writes, seeks, overwrites, moves, finds and removes")
def _(context):
    site = Site(context)
    site.run("python", "-c", S3FS, json.dumps(site.targets("myhost")))


S3FS_TWO_NODES = """
import sys
import s3fs
writer, reader = (s3fs.S3FileSystem(endpoint_url=endpoint) for endpoint in sys.argv[2:])
path = sys.argv[1] + "/shared/state"
for version in range(1, 7):
    writer.pipe(path, b"x" * version)
    reader.invalidate_cache()
    reader.ls(sys.argv[1] + "/shared")
    with reader.open(path) as file:
        assert file.read() == b"x" * version
"""


@soak_case("s3fs lists and reads through one node what was overwritten through another")
def _(context):
    if not os.path.exists(os.path.join(CLIENTS, "ready")):
        raise Skip("run dev.d/tools/s3_tools.sh clients")
    nodes = start_nodes(context, 2, Store(context.scratch), {"objects": {"buckets": {BACKED: {"revalidate": "5m"}}}}).nodes
    run_client(context.scratch, os.path.join(CLIENTS, "bin", "python"), "-c", S3FS_TWO_NODES, BACKED,
               *(f"http://{node.address}:{OBJECTS_PORT}" for node in nodes))


@soak_case("pyarrow writes and reads a parquet file and a partitioned dataset")
def _(context):
    site = Site(context)
    site.run("python", "-c", PYARROW, json.dumps(site.targets("myhost")))


@soak_case("DuckDB writes parquet files and queries them by a glob")
def _(context):
    site = Site(context, "s3.test")
    site.run("python", "-c", DUCKDB, json.dumps(site.targets("s3.test")))
    site.expect_buckets_unchanged()


JAVASCRIPT_START = f"""
const load = require("module").createRequire({json.dumps(CLIENTS + "/")}), assert = require("assert");
const sdk = load("@aws-sdk/client-s3"), {{Upload}} = load("@aws-sdk/lib-storage");
const {{getSignedUrl}} = load("@aws-sdk/s3-request-presigner");
"""

JAVASCRIPT = JAVASCRIPT_START + """(async () => {
  for (const [endpoint, Bucket, prefix] of JSON.parse(process.argv[1])) {
    const client = new sdk.S3({endpoint}), name = {Bucket, Key: prefix}, large = {Bucket, Key: prefix + "-dir/large"};
    const read = async (wanted) => Buffer.from(await (await client.getObject(wanted)).Body.transformToByteArray());
    await client.putObject({...name, Body: "small"});
    assert.equal(await read(name), "small");
    const content = require("crypto").randomBytes(11 << 20);
    await new Upload({client, params: {...large, Body: content}}).done();
    assert(content.equals(await read(large)));
    await client.putObject({...large, Body: require("stream").Readable.from([content]), ContentLength: content.length});
    await client.copyObject({...name, CopySource: `${Bucket}/${large.Key}`});
    assert(content.equals(await read(name)));
    const url = await getSignedUrl(client, new sdk.PutObjectCommand({...name, Metadata: {color: "red"}}));
    assert.equal((await fetch(url, {method: "PUT", body: "presigned"})).status, 200);
    assert.equal((await client.headObject(name)).Metadata.color, "red");
    assert.equal(await (await fetch(await getSignedUrl(client, new sdk.GetObjectCommand(name)))).text(), "presigned");
    const listed = (await client.listObjectsV2({Bucket})).Contents.map(({Key}) => ({Key}));
    assert.deepEqual(listed, [{Key: name.Key}, {Key: large.Key}]);
    await client.deleteObjects({Bucket, Delete: {Objects: listed}});
  }
})()"""

JAVASCRIPT_UNLISTED = JAVASCRIPT_START + """(async () => {
  const client = new sdk.S3({endpoint: process.argv[1]}), Bucket = process.argv[2];
  for (const Key of ["model", "dir/model", process.argv[3] + "/model"]) {
    for (const Body of ["weights", ""]) await assert.rejects(client.putObject({Bucket, Key, Body}), /objects.domains/);
    await assert.rejects(client.getObject({Bucket, Key}), /objects.domains/);
  }
  await assert.rejects(client.listObjectsV2({Bucket}), /objects.domains/);
  await new sdk.S3({endpoint: process.argv[1], forcePathStyle: true}).putObject({Bucket, Key: "model", Body: "weights"});
})()"""


@soak_case("the JavaScript SDK uploads, streams, copies, presigns, lists and deletes")
def _(context):
    site = Site(context, "s3.test")
    site.run("node", "-e", JAVASCRIPT, json.dumps(site.targets("localhost", "s3.test")))
    site.expect_buckets_unchanged()


@soak_case("the JavaScript SDK is told about objects.domains when its host name is not listed")
def _(context):
    site = Site(context)
    site.run("node", "-e", JAVASCRIPT_UNLISTED, f"http://myhost:{OBJECTS_PORT}", BACKED, LOCAL)
    site.expect_buckets_unchanged()
    expect_equal([list(site.client.etags(bucket)) for bucket in BUCKETS], [["model"], []], "the keys")
