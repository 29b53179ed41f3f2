"""The repositories of the mock Hugging Face Hub: files with their hashes, commits, branches and tags."""

import dataclasses
import hashlib
import os


def git_sha1(content):
    return git_id(content, "sha1")


def git_id(content, algorithm):
    return hashlib.new(algorithm, b"blob %d\0" % len(content) + content).hexdigest()


class GitFile:
    """A file stored in git itself. Its ETag is its git id."""

    def __init__(self, content, algorithm="sha1"):
        self._content, self.size, self.oid = content, len(content), git_id(content, algorithm)
        self.sha256 = hashlib.sha256(content).hexdigest()

    def read(self, offset, size):
        return self._content[offset:offset + size]


class Lfs:
    """A file in large file storage. `content` is bytes, or the path of a file that is read on demand."""

    def __init__(self, content):
        self._content = content
        if isinstance(content, bytes):
            self.size, self.sha256 = len(content), hashlib.sha256(content).hexdigest()
        else:
            with open(content, "rb") as file:
                self.size, self.sha256 = os.path.getsize(content), hashlib.file_digest(file, "sha256").hexdigest()
        self.pointer = f"version https://git-lfs.github.com/spec/v1\noid sha256:{self.sha256}\nsize {self.size}\n"
        self.oid = git_sha1(self.pointer.encode())
        self.xet_hash = hashlib.sha256(b"xet" + self.sha256.encode()).hexdigest()

    def read(self, offset, size):
        if isinstance(self._content, bytes):
            return self._content[offset:offset + size]
        with open(self._content, "rb") as file:
            return os.pread(file.fileno(), size, offset)


@dataclasses.dataclass
class Repository:
    """Names are not validated. `readers` are the tokens that open a gated or private repository."""

    name: str
    type: str = "models"  # or "datasets", "spaces"
    gated: bool = False
    private: bool = False
    object_format: str = "sha1"  # or "sha256", as in `git init --object-format`
    readers: set = dataclasses.field(default_factory=set)
    commits: dict = dataclasses.field(default_factory=dict)  # commit: {path: GitFile or Lfs}
    refs: dict = dataclasses.field(default_factory=dict)  # "refs/heads/main", "refs/tags/v1", "refs/pr/1": commit

    def commit(self, files, branch="main"):
        """Makes `files` {path: bytes or Lfs} the whole content of `branch` (or "refs/pr/N"); returns the commit."""
        tree = {path: GitFile(file, self.object_format) if isinstance(file, bytes) else file for path, file in files.items()}
        for file in tree.values():
            if isinstance(file, Lfs):
                file.oid = git_id(file.pointer.encode(), self.object_format)
        summary = self.type, self.name, len(self.commits), [(path, file.oid) for path, file in tree.items()]
        commit = hashlib.new(self.object_format, ascii(summary).encode()).hexdigest()
        self.commits[commit] = tree
        self.refs[branch if branch.startswith("refs/") else "refs/heads/" + branch] = commit
        return commit

    def tag(self, name, revision="main"):
        self.refs["refs/tags/" + name] = self.resolve(revision)

    def resolve(self, revision="main"):
        """The commit that a branch, tag, full ref or commit names, or None."""
        revision = "main" if revision == "HEAD" else revision
        for ref in (revision, "refs/heads/" + revision, "refs/tags/" + revision):
            if ref in self.refs:
                return self.refs[ref]
        return revision if revision in self.commits else None

    def files(self, revision="main"):
        return self.commits[self.resolve(revision)]

    def size(self, revision="main"):
        return sum(file.size for file in self.files(revision).values())

    def entries(self, commit, masked):
        """{path: entry of /tree} for all files and directories. `masked` hides the hashes of LFS files."""
        entries = {}
        for path, file in sorted(self.commits[commit].items()):
            parts = path.split("/")
            for folder in filter(None, ("/".join(parts[:end]) for end in range(1, len(parts)))):
                entries[folder] = {"type": "directory", "oid": git_sha1(ascii(folder).encode()), "size": 0,
                                   "path": folder}
            entries[path] = {"type": "file", "oid": file.oid, "size": file.size, "path": path}
            if isinstance(file, Lfs):
                entries[path]["lfs"] = {"oid": "*" * 64 if masked else file.sha256, "size": file.size,
                                        "pointerSize": len(file.pointer)}
                entries[path]["xetHash"] = "*" * 64 if masked else file.xet_hash
        return entries
