"""What docs/guide/publish.md and warm.md promise about a publication. It knows commands, and nothing of waggled's state."""

import dataclasses
import hashlib

ROOT = 0


def version_of(files):
    """As docs/internals/publication-format.md defines it, for a flat tree without programs."""
    text = "".join(f"0 {path}\0{hashlib.sha256(files[path]).hexdigest()}\0" for path in sorted(files))
    return "sha256:" + hashlib.sha256(text.encode()).hexdigest()


@dataclasses.dataclass
class Version:
    digest: str
    files: dict
    is_public: bool = False
    keep: int = 2
    has_ttl: bool = False
    pins: dict = dataclasses.field(default_factory=dict)  # node: "publish", "name" or "version"; these must last
    publishers: set = dataclasses.field(default_factory=set)  # nodes where `publish` may have pinned it
    operators: set = dataclasses.field(default_factory=set)  # nodes where an operator may have pinned it
    is_unpinned: bool = False  # by `unpin --all`
    may_vanish: bool = False  # `rm` on a node may have taken its last copy


class Publication:
    def __init__(self, name, user):
        """`user` is the only ordinary user who takes the name while it is free."""
        self.name, self.user, self.owner = name, user, None
        self.versions = []  # oldest first, without the removed ones
        self.all_files = set()  # the content of every file that it has ever had

    def find(self, digest):
        return next((version for version in self.versions if version.digest == digest), None)

    def is_taken(self):
        return any(not version.may_vanish for version in self.versions)

    def may_read(self, uid, version):
        return version.is_public or uid in (ROOT, self.owner)

    def hidden_files(self, uid):
        """The content that is in no version which this user may read. None stands for a caller on a port."""
        return self.all_files - {content for version in self.versions if self.may_read(uid, version)
                                 for content in version.files.values()}

    def meanings(self):
        """The versions that the name may mean without a warning, newest first."""
        found = []
        for version in reversed(self.versions):
            found.append(version)
            if not version.may_vanish:
                break
        return found

    def is_older(self, digest, other):
        digests = [version.digest for version in self.versions]
        return digest in digests and other in digests and digests.index(digest) < digests.index(other)

    def publish(self, files, nodes, is_public=False, keep=2, has_ttl=False):
        """`nodes` have pinned it; the first is the publisher."""
        version = self.find(version_of(files)) or Version(version_of(files), files)
        self.versions = [other for other in self.versions if other is not version] + [version]
        self.owner = self.user
        self.all_files |= set(files.values())
        version.is_public, version.keep, version.has_ttl = is_public, keep, has_ttl
        version.is_unpinned = version.may_vanish = False
        version.publishers |= set(nodes)
        version.pins = {} if has_ttl else {**dict.fromkeys(nodes, "publish"), **version.pins}
        for older in self.versions[:-keep]:
            older.pins = {node: kind for node, kind in older.pins.items() if kind != "publish"}
        # The publisher's own node counts only the versions that it has, and ends an operator's pin of the name too.
        for older in self.versions[:-1]:
            if older.pins.get(nodes[0]) == "name":
                del older.pins[nodes[0]]
        return version

    def pin(self, node, version, kind):
        version.operators.add(node)
        for other in self.versions:
            if kind == "name" and other is not version and other.pins.get(node) == "name":
                del other.pins[node]
        # A pin of the name changes nothing where the version is pinned already.
        if not version.has_ttl and (kind == "version" or node not in version.pins):
            version.pins[node] = "publish" if kind == "name" and node in version.publishers else kind

    def unpin(self, node=None):
        """None: all nodes, also those that are down."""
        for version in self.versions:
            version.pins = {other: kind for other, kind in version.pins.items() if node not in (None, other)}
            version.operators = {other for other in version.operators if node not in (None, other)}
            version.is_unpinned = version.is_unpinned or node is None

    def remove_on(self, node, version):
        version.pins.pop(node, None)
        version.may_vanish = True

    def remove(self, version=None):
        self.versions = [other for other in self.versions if version not in (None, other)]

    def must_be_unpinned(self, node, version):
        """Once all nodes are up, and each --ttl has passed."""
        if node in version.operators:
            return False
        newest = self.versions[-self.versions[-1].keep:]
        is_outdated = version not in newest and all(other.pins for other in newest)
        return version.has_ttl or version.is_unpinned or is_outdated
