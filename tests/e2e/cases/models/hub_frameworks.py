"""Frameworks load pinned content while the Hub is down. dev.d/tools/hub_clients.sh installs them, for ./dev soak volumes."""

import json
import os
import pathlib
import time

from harness.clients.hub_clients import ENVIRONMENTS, IS_SOAK, HubClient
from harness.mocks.hub_content import Lfs
from harness.operations.commands import restart, run, start_nodes
from harness.runner.cases import Skip, case, expect, expect_equal
from harness.runner.process import wait_for

from .hub_offline import silence, status_of
from .hub_real_model import EMBED, NAME, hub_with_model

MAKE_GGUF = """
import gguf, numpy
writer = gguf.GGUFWriter("model.gguf", "llama")
for add, value in ((writer.add_context_length, 64), (writer.add_embedding_length, 32), (writer.add_block_count, 1),
                   (writer.add_feed_forward_length, 32), (writer.add_head_count, 1), (writer.add_layer_norm_rms_eps, 1e-5)):
    add(value)
tokens = ["<unk>", "<s>", "</s>", *(f"<0x{byte:02X}>" for byte in range(256))]
writer.add_tokenizer_model("llama")
writer.add_token_list(tokens)
writer.add_token_types([2, 3, 3] + [6] * 256)
shapes = {"token_embd": (len(tokens), 32), "output_norm": (32,), "blk.0.attn_norm": (32,), "blk.0.ffn_norm": (32,),
          **{f"blk.0.{name}": (32, 32)
             for name in ("attn_q", "attn_k", "attn_v", "attn_output", "ffn_gate", "ffn_up", "ffn_down")}}
for name, shape in shapes.items():
    writer.add_tensor(f"{name}.weight", numpy.random.rand(*shape).astype(numpy.float32))
writer.write_header_to_file()
writer.write_kv_data_to_file()
writer.write_tensors_to_file()
"""
# llama.cpp may exit before its output is written, so the file that it has loaded is compared.
LLAMA = """
import hashlib, pathlib, subprocess, sys
subprocess.run([pathlib.Path(sys.executable).with_name("llama-embedding"), "-hf", "org/model-GGUF", "--pooling", "mean",
                "--threads", "1", "--prompt", "hello"], check=True, stdout=subprocess.DEVNULL)
print(*(hashlib.sha256(path.read_bytes()).hexdigest() for path in pathlib.Path.home().rglob("*.gguf")), end="")
"""
JAVASCRIPT = """
console.debug = () => {};
const hub = require(process.argv[1]), repo = process.argv[2], hubUrl = process.env.HF_ENDPOINT;
(async () => {
  const files = [];
  for await (const file of hub.listFiles({repo, hubUrl, recursive: true})) files.push([file.path, file.size]);
  const config = await (await hub.downloadFile({repo, hubUrl, path: "config.json"})).text();
  const directory = await hub.snapshotDownload({repo, hubUrl});
  console.log(JSON.stringify([files.sort(), config, await hub.fileExists({repo, hubUrl, path: "absent"}),
    (await hub.modelInfo({name: repo, hubUrl, additionalFields: ["sha"]})).sha,
    require("fs").statSync(directory + "/model.safetensors").size]));
})();
"""
CLIENTS = {
    "transformers": ("python", "-c", EMBED, NAME),
    "snapshot_download": ("python", "-c",
                          f"import huggingface_hub, os; print(sorted(os.listdir(huggingface_hub.snapshot_download({NAME!r}))))"),
    "HfFileSystem": ("python", "-c", "import huggingface_hub; files = huggingface_hub.HfFileSystem(); "
                     f"print(sorted(files.glob('{NAME}/**')), files.read_text('{NAME}/config.json'))"),
    "load_dataset": ("python", "-c",
                     "import datasets; print({name: list(rows) for name, rows in datasets.load_dataset('org/data').items()})"),
    "llama.cpp": ("python", "-c", LLAMA),
    "@huggingface/hub": ("node", "-e", JAVASCRIPT,
                         os.path.join(ENVIRONMENTS, "frameworks", "node_modules", "@huggingface", "hub"), NAME),
}


def load(context, endpoint, client, **variables):
    """(its output, the seconds that it took), with an empty cache."""
    began = time.monotonic()
    output = HubClient(context.scratch, "frameworks", endpoint, **variables).run(*CLIENTS[client])
    return output, time.monotonic() - began


@case("after warm --pin and a restart, a node that never had the files serves each of them without the Hub")
def _(context):
    if not IS_SOAK:
        raise Skip("./dev soak volumes runs it")
    hub, model = hub_with_model(context)
    maker = HubClient(context.scratch, "frameworks", hub.endpoint)
    maker.run("python", "-c", MAKE_GGUF)
    hub.add("org/model-GGUF", {"model-Q4_K_M.gguf": Lfs(pathlib.Path(maker.home, "model.gguf")), "README.md": b"A model.\n"})
    rows = "".join(json.dumps({"text": f"row {number}"}) + "\n" for number in range(5)).encode()
    hub.add("org/data", {"README.md": b"Rows.\n", "data/train.jsonl": Lfs(rows), "data/test.jsonl": rows[:18]}, type="datasets")
    # The mock Hub's CDN must seem to be another host.
    direct = hub.endpoint.replace("127.0.0.1", "localhost")
    expected = {client: load(context, direct, client, HF_HUB_DISABLE_XET="1")[0] for client in CLIENTS}
    expect(all(expected.values()), f"no output from {[client for client in CLIENTS if not expected[client]]}")
    first, *others = nodes = start_nodes(context, hub, hub.config(), {}, {}, {}, {})
    for name in (NAME, "org/model-GGUF", "datasets/org/data"):
        run(first, "warm", "--pin", f"hf:{name}")

    def load_all(node):
        seconds = {}
        for client in CLIENTS:
            output, seconds[client] = load(context, node.huggingface, client)
            expect_equal(output, expected[client], f"{client} on {node.name}")
        return seconds

    usual = load_all(others[0])
    silence(context, hub)
    for fault, node in zip(("silent", "refusing"), others[1:], strict=True):
        restart(nodes)
        wait_for(lambda node=node: status_of(node, model, "absent.json") == 404, 30, "the listing is known")
        for client, seconds in load_all(node).items():
            print(f"  {client}, {fault} Hub: {seconds:.2f} s, {seconds / usual[client]:.2f} times its time with the Hub")
        hub.stop()


@case("transformers loads two repositories by name from one mount, offline")
def _(context):
    if not IS_SOAK:
        raise Skip("./dev soak volumes runs it")
    hub, model = hub_with_model(context)
    hub.add("org/second", model.files())
    expected = load(context, hub.endpoint.replace("127.0.0.1", "localhost"), "transformers", HF_HUB_DISABLE_XET="1")[0]
    (node,), cache = start_nodes(context, hub, hub.config(), {}), context.scratch.dir("cache")
    run(node, "mount", f"hf:{NAME}", cache, "--layout", "hf-cache", "--with", "hf:org/second")
    node.stop()
    client = HubClient(context.scratch, "frameworks", node.huggingface, HF_HUB_CACHE=cache, HF_HUB_OFFLINE="1")
    expect_equal([client.run("python", "-c", EMBED, name) for name in (NAME, "org/second")], [expected] * 2, "the embeddings")
