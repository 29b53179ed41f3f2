"""Directories compared as they are: names, bytes, modes."""

import os


def snapshot(root):
    """{path below root: (mode, bytes or None for a directory)}"""
    found = {}
    for directory, folders, files in os.walk(root):
        for name in folders + files:
            path = os.path.join(directory, name)
            content = None
            if name in files:
                with open(path, "rb") as file:
                    content = file.read()
            found[os.path.relpath(path, root)] = (os.stat(path).st_mode, content)
    return found
