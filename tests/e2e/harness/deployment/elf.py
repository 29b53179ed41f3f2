"""What the compiler and the linker have put into a program or library for x86-64 or arm64. Works on stripped files."""

import os
import pathlib
import re
import subprocess

# Machine code that only one flag produces, and how often a program has it at least. Start-up files and libraries in
# assembly bring a few landing pads of their own.
INSTRUCTIONS = {
    "x86-64": {
        "branch protection": (rb"\xf3\x0f\x1e\xfa", 500),  # endbr64
        # sub $4096,%rsp, and then orq or orb $0,(%rsp)
        "stack clash protection": (rb"\x48\x81\xec\x00\x10\x00\x00(?:\x48\x83|\x80)\x0c\x24\x00", 1),
    },
    "arm64": {
        "branch protection": (rb"\x5f\x24\x03\xd5", 100),  # bti c
        "signed return addresses": (rb"\x3f\x23\x03\xd5", 500),  # paciasp
        "stack clash protection": (rb"\xff\x43\x40\xd1\xff\x03\x02\xf9", 1),  # sub sp,sp,#65536; str xzr,[sp,#1024]
    },
}


def binutils(*words):
    return subprocess.run(words, check=True, capture_output=True, text=True, env={**os.environ, "LC_ALL": "C"}).stdout


class Elf:
    def __init__(self, path):
        self.path = pathlib.Path(path)
        self.headers = binutils("readelf", "--wide", "--file-header", "--program-headers", "--sections", "--dynamic",
                                "--dyn-syms", path)
        self.arch = "arm64" if re.search(r"Machine: +AArch64", self.headers) else "x86-64"
        self.imports = set(re.findall(r" UND (\w+)", self.headers))

    def code(self):
        offset, size = (int(number, 16) for number in re.search(r" \.text +PROGBITS +\w+ (\w+) (\w+)", self.headers).groups())
        return self.path.read_bytes()[offset:offset + size]

    def has_cet_mark(self):
        """The linker marks an x86-64 file for IBT and the shadow stack only if each of its objects has the mark."""
        return "IBT, SHSTK" in binutils("readelf", "--notes", self.path)

    def missing_link_hardening(self):
        """Names what it lacks of the protections that distributions give to every library."""
        patterns = {"position independence": r"Type: +DYN", "read-only relocations": r"GNU_RELRO",
                    "a non-executable stack": r"GNU_STACK.* RW +0"}
        return [name for name, pattern in patterns.items() if not re.search(pattern, self.headers)]

    def missing_hardening(self):
        """Names what a C++ program lacks. Only a program with large stack frames shows the stack clash protection."""
        code = self.code()
        found = {
            "immediate binding": re.search(r"BIND_NOW|Flags:.* NOW", self.headers),
            "the stack protector": "__stack_chk_fail" in self.imports,
            "fortified calls": any(name.endswith("_chk") for name in self.imports),
            "the standard library's assertions": any("__glibcxx_assert_fail" in name for name in self.imports),
            **{name: len(re.findall(pattern, code)) >= least for name, (pattern, least) in INSTRUCTIONS[self.arch].items()},
        }
        return self.missing_link_hardening() + [name for name, is_there in found.items() if not is_there]
