"""Draws a real client, a cluster and the troubles of their origin from a seed. Each choice has its own random stream."""

import dataclasses

from .generator import KIB, MIB, _Dice

# (client, protocol); a repeated entry is drawn more often.
USERS = (*[("xet", "hub")] * 3, *[("xet-1.2", "hub")] * 2, ("hub-http", "hub"), ("get", "hub"), ("warm", "hub"),
         *[("boto3", "s3")] * 2, ("get", "s3"), ("warm", "s3"), *[("skopeo", "registry")] * 2, ("warm", "registry"))
OWN_CLIENTS = {"hub": "hub-http", "s3": "boto3", "registry": "skopeo"}
STEPS = {"hub": ("api", "head", "head", "redirect", "storage"), "s3": ("api", "head", "storage", "storage"),
         "registry": ("api", "head", "redirect", "storage")}
REFUSALS = (401, 403, 404)
STATUSES = (*REFUSALS, 401, 403, 403, 429, 429, 500, 502, 503, 504)
XET_BYTES_MIN = 8 * MIB
CANCELLED_RATE = 2_000_000


@dataclasses.dataclass(frozen=True)
class Stray:
    """An error in place of an answer."""

    step: str
    status: int
    after: int  # requests of that step that pass first
    seconds: float  # how long the step then fails; 0: once
    names_time: bool  # for a 429

    def __str__(self):
        lasting = f"{self.seconds}s" if self.seconds else "once"
        return f"{self.status}{'+time' * self.names_time}@{self.step}#{self.after + 1}:{lasting}"


@dataclasses.dataclass(frozen=True)
class Late:
    """A delay before the first byte of a response."""

    step: str
    seconds: float
    is_once: bool

    def __str__(self):
        return f"late@{self.step}:{self.seconds}s:{'once' if self.is_once else 'always'}"


@dataclasses.dataclass(frozen=True)
class Troubles:
    """The defaults are those of a healthy origin."""

    strays: tuple = ()
    late: Late | None = None
    rate: int = 0  # bytes per second, for all bodies together
    wrong_at: int | None = None  # the first body with this offset of the first file has a wrong byte there

    def __str__(self):
        return " ".join(map(str, filter(None, [*self.strays, self.late, self.rate and f"rate={self.rate}",
                                               self.wrong_at is not None and f"wrong-byte={self.wrong_at}"])))


@dataclasses.dataclass(frozen=True)
class Download:
    """What a client asks for."""

    client: str
    what: str = "all"  # the files of the main collection, "one" of them, or the "other" collection
    is_pinned: bool = False  # names a commit or digest, not a branch or tag
    is_by_file: bool = False  # asks for one file after the other, without a listing

    def __str__(self):
        return f"{self.client}({self.what}{',pinned' * self.is_pinned}{',by-file' * self.is_by_file})"


@dataclasses.dataclass(frozen=True)
class Scenario:
    seed: int
    protocol: str
    sizes: tuple  # of the main collection's files; the other collection has one file of the first size
    has_tokens: bool  # whether a registry has a token server
    nodes: int
    cached: tuple  # ("one" or "all", how, the node's index), or empty. How: "read", "warm", or as in the first "repeat"
    troubles: Troubles
    is_cancelled: bool  # a download of all files is cancelled before `download`
    download: Download
    restarts: bool  # before the repeats
    repeats: tuple  # (the node's index, Download)

    def __str__(self):
        return " ".join(filter(None, [
            self.protocol, "cancelled, then" * self.is_cancelled, str(self.download),
            "+".join(f"{size / MIB:.1f}" for size in self.sizes) + "MiB", f"nodes={self.nodes}",
            self.cached and "cached={}/{}/{}".format(*self.cached), str(self.troubles), "restart" * self.restarts,
            "repeats=" + ",".join(f"{index}:{download}" for index, download in self.repeats)]))


def draw(seed):
    dice = _Dice(f"clients {seed}")
    client, protocol = dice.pick("user", USERS)
    theme = dice.pick("theme", ("stray",) * 6 + ("late", "late", "cancel", "cancel", "slow", "wrong"))
    if theme == "wrong" and protocol == "s3":  # an object has no hash
        theme = "stray"
    if theme == "stray":  # a refusal is the one error that nodes remember, so it has a theme of its own
        theme = dice.pick("refusal", ("refusal",), 0.6, theme)
    sizes = _sizes(dice, client, theme)
    nodes = dice.pick("nodes", (1, 2, 3))
    cached = dice.combine("cached", 0.6 if theme == "stray" else 0.2, ("one", "all"), ("read", "read", "warm"), (0, nodes - 1))
    download = _download(dice, "download", client, dice.pick("next", ("one", "one", "other")) if theme == "cancel" else "all")
    indexes = [0, nodes - 1][:nodes]
    dice.stream("order of repeats").shuffle(indexes)
    peers = [name for name, spoken in USERS if spoken == protocol]
    repeats = tuple((index, _download(dice, f"repeat {index}", dice.pick(f"repeater {index}", peers, 0.4, client), "all"))
                    for index in indexes)
    if theme == "refusal":
        cached = dice.combine("cached", 0.85, ("one", "all", "all"), ("read", "warm", "repeat", "repeat"), (0, 0, nodes - 1))
        # A branch leads to the origin and its refusal. A commit may be answered from what the nodes remember.
        download = dataclasses.replace(download, is_pinned=dice.pick("pinned", (True,), 0.2, False))
        repeats = tuple((index, dataclasses.replace(repeat, is_pinned=dice.pick(f"pinned {index}", (True,), 0.8, False)))
                        for index, repeat in repeats)
    return Scenario(seed, protocol, sizes, dice.pick("tokens", (False, True)), nodes, cached,
                    _troubles(dice, protocol, theme, sizes), theme == "cancel", download,
                    dice.pick("restart", (True,), 0.3, False), repeats)


def _download(dice, name, client, what):
    return Download(client, what, dice.pick(f"{name} pinned", (False, True)), dice.pick(f"{name} by file", (False, True)))


def _sizes(dice, client, theme):
    stream = dice.stream("sizes")

    def large():
        return XET_BYTES_MIN + stream.randrange(2 * MIB)

    if theme == "cancel":
        return tuple(large() for _ in range(stream.randint(4, 6)))
    if theme == "slow" and not client.startswith("xet") and stream.random() < 0.6:
        return (stream.randrange(50 * KIB, 400 * KIB),)
    return (large() + stream.choice((0, 0, 0, 9 * MIB)),
            *(stream.choice((large(), stream.randrange(1, 600 * KIB))) for _ in range(stream.randint(0, 1))))


def _troubles(dice, protocol, theme, sizes):
    count = dice.pick("strays", (1, 1, 2)) if theme == "stray" else dice.pick("strays", (1,), 0.15)
    strays = []
    for number in range(count):
        step, status, after, seconds, names_time = dice.combine(
            f"stray {number}", 1, STEPS[protocol], STATUSES, (0, 0, 0, 1, 2), (0, 0, 0, 2, 4), (False, True))
        strays.append(Stray(step, status, after, seconds, names_time and status == 429))
    late, rate, wrong_at = None, 0, None
    match theme:
        case "refusal":
            fields = dice.combine("refused", 1, STEPS[protocol], (*REFUSALS, 403), (0, 0, 0, 1), (0, 0, 2))
            strays.insert(0, Stray(*fields, names_time=False))
        case "late":
            step, seconds = dice.combine("late", 1, (*STEPS[protocol], "storage", "storage"), (3, 12, 12, 15, 30))
            late = Late(step, seconds, dice.pick("late once", (True,), 0.25, seconds == 30 and step != "storage"))
        case "cancel":
            rate = CANCELLED_RATE
        case "slow":
            rate = sum(sizes) // dice.pick("slow seconds", (6, 12, 20))
        case "wrong":
            wrong_at = dice.pick("wrong at", (0, sizes[0] - 1), 0.3, dice.pick("wrong offset", range(sizes[0])))
    return Troubles(tuple(strays), late, rate, wrong_at)
