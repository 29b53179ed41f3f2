"""Finds the conda-forge or Debian package that a library comes from, and its licence."""

import dataclasses
import email
import json
import re
from collections.abc import Iterator
from pathlib import Path

TOP = Path(__file__).resolve().parents[3]


@dataclasses.dataclass
class Component:
    name: str
    version: str
    purl: str  # the package URL, as scanners know it
    notices: list[Path]
    licence: str = ""  # an SPDX expression, if the package has one
    files: frozenset[str] = frozenset()

    def has(self, suffix: str) -> bool:
        return any(file.endswith(suffix) for file in self.files)

    def notice(self) -> str:
        if not self.notices or not all(path.exists() for path in self.notices):
            raise SystemExit(
                f"bundle: found no licence of {self.name}. If conda's package cache was cleaned, "
                "remove .deps/conda and try again."
            )
        return "\n".join(path.read_text(errors="replace") for path in self.notices)


def conda_packages(prefix: Path) -> Iterator[Component]:
    for path in sorted(prefix.glob("conda-meta/*.json")):
        record = json.loads(path.read_text())
        name, version, source = record["name"], record["version"], Path(record["link"]["source"])
        notices = sorted(file for file in source.glob("*/licenses/**/*") if file.is_file())
        if not notices:  # without the package cache, only those that the package has installed are left
            notices = sorted(prefix / file for file in record["files"] if file.startswith("share/licenses/"))
        if name == "pugixml":  # its package has only a README, which refers to a missing file
            notices = [prefix / "include/pugiconfig.hpp"]
        yield Component(
            name,
            version,
            f"pkg:conda/{name}@{version}?channel=conda-forge",
            notices,
            record.get("license", ""),
            frozenset(record["files"]),
        )


def debian_packages(root: Path) -> Iterator[Component]:
    records = root / "var/lib/dpkg"
    for text in (records / "status").read_text().strip().split("\n\n"):
        fields = email.message_from_string(text)
        name, version = fields["Package"], fields["Version"]
        lists = [records / f"info/{name}{suffix}.list" for suffix in ("", f":{fields['Architecture']}")]
        files = frozenset(file for path in lists if path.exists() for file in path.read_text().splitlines())
        yield Component(
            name, version, f"pkg:deb/debian/{name}@{version}", [root / f"usr/share/doc/{name}/copyright"], files=files
        )


def installation_of(path: Path) -> Path:
    """The conda prefix or Debian root that contains `path`."""
    for parent in path.parents:
        if (parent / "conda-meta").is_dir() or (parent / "var/lib/dpkg/status").exists():
            return parent
    raise SystemExit(f"bundle: {path} is from neither conda nor dpkg, so its licence is unknown")


def packages_in(installation: Path) -> list[Component]:
    return list((conda_packages if (installation / "conda-meta").is_dir() else debian_packages)(installation))


def compiled_from_source() -> Iterator[Component]:
    for name, licence in (("blake3", "Apache-2.0"), ("aegis", "MIT")):
        version = re.findall(r"version=([\d.]+)", (TOP / f"dev.d/build/{name}.sh").read_text())[0]
        yield Component(name, version, f"pkg:cargo/{name}@{version}", [TOP / f".deps/{name}/LICENSE"], licence)


def licence_file(components: list[Component]) -> str:
    sections = {
        f"{part.name} {part.version} {part.licence}".strip(): f"From {part.purl}\n\n{part.notice()}" for part in components
    }
    # Debian's notices only refer to common licences, and so does that of GCC's runtime.
    for name in sorted({"GPL-3", *re.findall(r"common-licenses/([\w.-]*\w)", "".join(sections.values()))}):
        sections[f"The text of {name}"] = Path("/usr/share/common-licenses", name).read_text()
    rule = "=" * 80
    return "waggle's programs contain or come with this software.\n" + "".join(
        f"\n{rule}\n{title}\n{rule}\n{text}" for title, text in sections.items()
    )
