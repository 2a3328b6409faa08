"""Files that users write, import and read.

Input from outside is often incomplete or wrong. This layer checks it once, reports each mistake
with its place, and passes on validated objects, so that roles need no parsers. It also has the
formats that the emulator writes for people. Start with ``datacenter``, the file from which
launches, simulations and studies begin.
"""
