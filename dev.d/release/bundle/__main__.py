"""`bundle ROOT PROGRAM...` installs programs below ROOT, with each library of theirs except glibc, and the licences.

Prints the oldest glibc that they run on, and the third-party components, as JSON."""

import json
import re
import shutil
import subprocess
import sys
from pathlib import Path

from components import TOP, Component, compiled_from_source, installation_of, licence_file, packages_in
from elf import Elf, replace_prefix

GLIBC = re.compile(r"ld-linux.*|lib(c|m|dl|pthread|rt|resolv)\.so\..*")
GLIBC_MINOR_MIN = 28
LIBRARIES = "usr/lib/waggle"
HEADER_LIBRARIES = ("CLI/CLI.hpp", "nlohmann/json.hpp", "toml++/toml.h", "msgpack.hpp", "boost/asio.hpp")


def loader_directories() -> list[Path]:
    """Those of the dynamic loader's cache that have a C++ runtime, in its order. A newer compiler's comes before Debian's."""
    listed = subprocess.run(["/sbin/ldconfig", "-p"], check=True, stdout=subprocess.PIPE, text=True).stdout
    return [Path(directory) for directory in re.findall(r"\(libc6,.*=> (.*)/libstdc\+\+\.so\.6$", listed, re.M)]


def find_libraries(programs: list[Elf]) -> dict[str, Elf]:
    directories = [
        *(entry for program in programs for entry in program.search_path),
        *loader_directories(),
        Path(f"/usr/lib/{programs[0].cpu}-linux-gnu"),
    ]
    found: dict[str, Elf] = {}
    pending = [name for program in programs for name in program.needed]
    while pending:
        name = pending.pop()
        if name in found or GLIBC.fullmatch(name):
            continue
        candidates = (Elf((directory / name).resolve()) for directory in directories if (directory / name).exists())
        library = next((candidate for candidate in candidates if candidate.cpu == programs[0].cpu), None)
        if library is None:
            raise SystemExit(f"bundle: {name} is in none of {', '.join(map(str, directories))}")
        found[name] = library
        pending += library.needed
    return found


def find_components(libraries: list[Elf]) -> list[Component]:
    packages = {place: packages_in(place) for place in {installation_of(library.path) for library in libraries}}
    found = list(compiled_from_source())
    for library in libraries:
        owners = [package for package in packages[installation_of(library.path)] if package.has("/" + library.path.name)]
        if not owners:
            raise SystemExit(f"bundle: no package has {library.path}, so its licence is unknown")
        found.append(min(owners, key=lambda package: len(package.files)))  # a compiler has a copy of its runtime
    everything = [package for place in sorted(packages) for package in packages[place]] + packages_in(TOP / ".deps/conda/build")
    found += [next(package for package in everything if package.has(f"include/{header}")) for header in HEADER_LIBRARIES]
    return sorted({component.name: component for component in found}.values(), key=lambda component: component.name)


def main() -> None:
    root, programs = Path(sys.argv[1]), [Elf(Path(path)) for path in sys.argv[2:]]
    libraries = find_libraries(programs)
    for program in programs:
        # $ORIGIN needs /proc, which a chroot may lack.
        program.install(root / "usr/bin" / program.path.name, f"$ORIGIN/../lib/waggle:/{LIBRARIES}", 0o755)
    for name, library in libraries.items():
        library.install(root / LIBRARIES / name, "$ORIGIN", 0o644)
        # OpenSSL would read CAs and settings from the build directory's path, which may be any user's on another machine.
        prefix = installation_of(library.path)
        if (prefix / "conda-meta").is_dir():
            replace_prefix(root / LIBRARIES / name, str(prefix), "/" + LIBRARIES)
    components = find_components(list(libraries.values()))
    documents = root / "usr/share/doc/waggle"
    documents.mkdir(parents=True, exist_ok=True)
    shutil.copyfile(TOP / "LICENSE", documents / "LICENSE")
    (documents / "THIRD-PARTY-LICENSES").write_text(licence_file(components))
    minor = max(GLIBC_MINOR_MIN, *(file.glibc_minor for file in (*programs, *libraries.values())))
    json.dump(
        {
            "glibc": f"2.{minor}",
            "components": [
                {"name": part.name, "version": part.version, "purl": part.purl, "licence": part.licence} for part in components
            ],
        },
        sys.stdout,
    )


if __name__ == "__main__":
    main()
