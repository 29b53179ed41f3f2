"""A real model, which dev.d/tools/hub_clients.sh downloads with the standard client, through the mirror."""

import os
import pathlib

from harness.clients.hub_clients import ENVIRONMENTS, IS_SOAK, HubClient, hashes_in, in_background
from harness.mocks.hub_content import Lfs
from harness.mocks.mock_hub import MockHub
from harness.operations.commands import run
from harness.runner.cases import Skip, case, expect, expect_equal, on_host_network
from harness.runner.needs import IS_SANITIZED

NAME = "sentence-transformers/all-MiniLM-L6-v2"
MODEL = pathlib.Path(ENVIRONMENTS, "model")
LOAD_WEIGHTS = """
import sys, numpy, safetensors.numpy
tensors = safetensors.numpy.load_file(sys.argv[1] + "/model.safetensors")
assert all(numpy.isfinite(tensor).all() for tensor in tensors.values())
print(tensors["embeddings.word_embeddings.weight"].shape)
"""
EMBED = """
import sys, transformers
tokens = transformers.AutoTokenizer.from_pretrained(sys.argv[1])("Hello, world", return_tensors="pt")
embedding = transformers.AutoModel.from_pretrained(sys.argv[1])(**tokens).last_hidden_state[0].mean(0)
print(len(embedding), embedding[:4].tolist())
"""


def model_hashes():
    if not os.path.exists(os.path.join(ENVIRONMENTS, "model.ready")):
        raise Skip("run dev.d/tools/hub_clients.sh")
    return hashes_in(MODEL)


def hub_with_model(context):
    hub = MockHub(context.scratch)
    return hub, hub.add(NAME, {path: Lfs(MODEL / path) if path.endswith(".safetensors") else (MODEL / path).read_bytes()
                               for path in model_hashes()})


def download_and_load(context, node):
    hashes, client = model_hashes(), HubClient(context.scratch, "2", node.huggingface)
    [directory] = client.evaluate(f"hf.snapshot_download({NAME!r}, allow_patterns={list(hashes)})")
    expect_equal(hashes_in(directory), hashes, f"the files on {node.name}")
    # vocab_size and hidden_size of the model's config.json
    expect_equal(client.run("python", "-c", LOAD_WEIGHTS, directory).strip(), "(30522, 384)", "the embedding's shape")


@case("it reaches three nodes, and its weights load on each")
def _(context):
    hub, repo = hub_with_model(context)
    for job in [in_background(download_and_load, context, node) for node in context.cluster(hub, 3, hub.config()).nodes]:
        job.result()
    expect(hub.file_bytes() < 2 * repo.size() or IS_SANITIZED, "the nodes did not share it")


@case("transformers loads its configuration and tokenizer, and again on another node without the Hub")
def _(context):
    if not IS_SOAK:
        raise Skip("./dev soak models runs it")
    program = (f"import transformers; print(transformers.AutoConfig.from_pretrained({NAME!r}).hidden_size, "
               f"transformers.AutoTokenizer.from_pretrained({NAME!r}).tokenize('Hello, world'))")
    hub, _ = hub_with_model(context)
    for node in context.cluster(hub, 2, hub.config(revalidate="1ms")).nodes:
        output = HubClient(context.scratch, "transformers", node.huggingface).run("python", "-c", program)
        expect_equal(output.strip(), "384 ['hello', ',', 'world']", f"the output on {node.name}")
        hub.stop()


@case("transformers loads it from both layouts of a mount, with HF_HUB_OFFLINE=1")
def _(context):
    if not IS_SOAK:
        raise Skip("./dev soak volumes runs it")
    hub, _ = hub_with_model(context)
    node = context.cluster(hub, 1, hub.config()).nodes[0]
    files, cache = context.scratch.dir("files"), context.scratch.dir("cache")
    run(node, "mount", f"hf:{NAME}", files)
    run(node, "mount", f"hf:{NAME}", cache, "--layout", "hf-cache")
    node.stop()
    client = HubClient(context.scratch, "frameworks", node.huggingface, HF_HUB_CACHE=cache, HF_HUB_OFFLINE="1")
    outputs = [client.run("python", "-c", EMBED, name).strip() for name in (str(MODEL), files, NAME)]
    expect(outputs[0].startswith("384 ") and len(set(outputs)) == 1, f"the embeddings: {outputs}")


@case("one node fetches it from huggingface.co")
@on_host_network
def _(context):
    if "WAGGLE_HUB_ONLINE" not in os.environ:
        raise Skip("./dev soak models-online runs it")
    config = {"huggingface": {"endpoint": "https://huggingface.co"}}
    node = context.cluster(MockHub(context.scratch), 1, config).nodes[0]
    download_and_load(context, node)
    fetched, size = node.source_bytes()["upstream"], (MODEL / "model.safetensors").stat().st_size
    expect(size <= fetched <= 1.05 * size, f"the node fetched {fetched} bytes for weights of {size}")
