"""More of what pulls images on a node: containerd asked by CRI, as kubelet does; skopeo and buildah with a mirror."""

import glob
import json
import os
import struct
import subprocess

from ..runner import process
from ..runner.needs import needs_mounts
from .basic import HOST, Containerd, Containerd2, PullFailed, WrongContent, check_files


def _field(number, content):
    """A protobuf field of bytes, shorter than 16 KiB."""
    size = [len(content)] if len(content) < 128 else [len(content) & 127 | 128, len(content) >> 7]
    return bytes([number << 3 | 2, *size]) + content


class _Runtime:
    """What a containerd with CRI can do besides: laid over Containerd and Containerd2."""

    def pull_by_cri(self, image, reference, user=None, host=HOST):
        """PullImage of `reference`, ":TAG" or "@DIGEST"; `user` (name, password) as kubelet sends a pull secret."""
        self.pull_name_by_cri(f"{host}/{image.repo}{reference}", user)

    def pull_name_by_cri(self, name, user=None):
        """Debian 12 has no crictl; a call of gRPC is one POST of HTTP/2, which curl can do."""
        needs_mounts()
        message = _field(1, _field(1, name.encode()))
        if user:
            message += _field(2, b"".join(_field(1 + i, word.encode()) for i, word in enumerate(user)))
        ran = subprocess.run(
            ["curl", "-sS", "--max-time", "150", "--http2-prior-knowledge", "--unix-socket", self._socket, "-D", "-",
             "-H", "Content-Type: application/grpc", "-H", "TE: trailers", "--data-binary", "@-",
             "http://localhost/runtime.v1.ImageService/PullImage"],
            input=b"\0" + struct.pack("!I", len(message)) + message, capture_output=True, timeout=160)
        if ran.returncode != 0 or b"grpc-status: 0\r\n" not in ran.stdout:
            raise PullFailed(f"CRI's PullImage {name} failed: {ran.stdout!r} {ran.stderr!r}")

    def digest_by_cri(self, name):
        """The digest under which a CRI pull stored the image `name`."""
        listed = subprocess.run(self._ctr("--namespace", "k8s.io", "images", "ls", f"name=={name}"), check=True,
                                capture_output=True, text=True, timeout=30)
        return listed.stdout.splitlines()[1].split()[2]

    @property
    def _content(self):
        return os.path.join(self.home, "root", "io.containerd.content.v1.content", "blobs", "sha256")

    def forget_all(self):
        """No image and no blob is left, so that the next pull asks for everything."""
        for namespace in ("default", "k8s.io"):
            words = self._ctr("--namespace", namespace, "images")
            names = subprocess.run([*words, "ls", "-q"], check=True, capture_output=True, text=True, timeout=30)
            if names.stdout:
                subprocess.run([*words, "rm", "--sync", *names.stdout.split()], check=True, capture_output=True,
                               timeout=60)
        process.wait_for(lambda: not glob.glob(self._content + "/*"), 20, "containerd's store is empty")

    def run_container(self, image, *words):
        """Output of a container of the unpacked image."""
        name = f"waggle-{os.getpid()}"
        ran = subprocess.run(self._ctr("run", "--rm", f"{HOST}/{image.repo}:v1", name, *words), capture_output=True,
                             timeout=60)
        if ran.returncode != 0:
            raise AssertionError(f"ctr run: {ran.stderr.decode(errors='replace')[-2000:]}")
        return ran.stdout


class ContainerdWithCri(_Runtime, Containerd):
    """Debian's containerd 1.6 as a node of Kubernetes has it."""

    config = Containerd.config.replace('"io.containerd.grpc.v1.cri", ', "") + """
[plugins."io.containerd.grpc.v1.cri".cni]
  conf_dir = "{home}/cni"
[plugins."io.containerd.grpc.v1.cri".registry]
  config_path = "{hosts}"
"""


class Containerd2WithCri(_Runtime, Containerd2):
    """containerd 2.x, its layers fetched in parallel pieces by ctr and by CRI alike."""

    config = Containerd2.config.replace('"io.containerd.cri.v1.images", "io.containerd.cri.v1.runtime", '
                                        '"io.containerd.grpc.v1.cri",', "") + """
[plugins."io.containerd.cri.v1.runtime".cni]
  conf_dir = "{home}/cni"
[plugins."io.containerd.cri.v1.images".registry]
  config_path = "{hosts}"
"""


class _Containers:
    """skopeo and buildah read the same registries.conf: the mirror first, the registry behind it."""

    def __init__(self, scratch, name, mirror, registry):
        self._scratch, self._name = scratch, f"{self.kind}-{name}"
        self.home = scratch.dir(self._name)
        self._conf = os.path.join(self.home, "registries.conf")
        with open(self._conf, "w") as file:
            file.write(f'[[registry]]\nprefix = "{HOST}"\nlocation = "{registry.endpoint[7:]}"\ninsecure = true\n'
                       f'[[registry.mirror]]\nlocation = "{mirror[7:]}"\ninsecure = true\n')

    def _run(self, *words):
        run = self._scratch.start(self._name, [self.kind, "--registries-conf", self._conf, *words],
                                  env={"TMPDIR": self._scratch.dir(self._name, "tmp")})
        if run.wait(120) != 0:
            raise AssertionError(f"{self.kind} {' '.join(words)} failed:\n{run.tail()}")


class SkopeoWithMirror(_Containers):
    kind = "skopeo"

    def pull(self, image, reference):
        """Copies into a new directory and checks every file."""
        out = os.path.join(self.home, reference[1:].replace(":", "-"))
        self._run("copy", "--insecure-policy", "--preserve-digests", f"docker://{HOST}/{image.repo}{reference}",
                  "dir:" + out)
        check_files({image.manifest.digest: os.path.join(out, "manifest.json"),
                     **{blob.digest: os.path.join(out, blob.digest[7:]) for blob in image.blobs}})


class Buildah(_Containers):
    """`buildah pull` into a store of its own, which keeps layers unpacked and says which digests they had."""

    kind = "buildah"

    def pull(self, image, reference):
        """Into a new store; compares the digests that it computed of everything it keeps."""
        needs_mounts()
        root = os.path.join(self.home, reference[1:].replace(":", "-"))
        self._run("--root", root, "--runroot", root + "-run", "--storage-driver", "vfs", "pull",
                  f"{HOST}/{image.repo}{reference}")
        with open(os.path.join(root, "vfs-images", "images.json")) as images, \
                open(os.path.join(root, "vfs-layers", "layers.json")) as layers:
            kept = {*json.load(images)[0]["big-data-digests"].values(),
                    *(layer["compressed-diff-digest"] for layer in json.load(layers))}
        if not kept >= set(image.digests):
            raise WrongContent(f"buildah has {kept}, not all of {image.digests}")
