"""Program that does nothing until the raylet has ended, in place of an agent of Ray.

The raylet refuses to run without its two agents, and ends with them.
"""

import os
import sys
import time

if __name__ == "__main__":
    raylet = int(os.environ.get("RAY_RAYLET_PID") or os.getppid())
    sys.stdin.buffer.read()  # a pipe from the raylet, unless Ray's settings say otherwise
    while os.getppid() == raylet:
        time.sleep(1)
