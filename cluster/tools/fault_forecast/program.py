"""A forecast for the library, in a process of its own, since the simulation makes copies of it.

It reads a pickle from its input: the running datacenter, its present state, its active faults, and
the new fault. It prints the document of the forecast, or one with an ``error``.
"""

from __future__ import annotations

import gc
import json
import pickle
import sys


def answer(question: bytes) -> str:
    """Return the JSON document for the pickled ``question``."""
    gc.disable()  # searching the modules for garbage would take half as long as importing them
    from cluster.tools.fault_forecast.document import document_of
    from cluster.tools.fault_forecast.forecast import forecast
    from cluster.tools.fault_forecast.running import present_with
    from fusion.errors import FusionError

    gc.freeze()
    gc.enable()
    running, reading, active, fault = pickle.loads(question)
    try:
        document = document_of(forecast(present_with(running, reading, active), fault))
    except FusionError as error:
        document = {"error": str(error)}
    return json.dumps(document)


def main() -> None:
    document = answer(sys.stdin.buffer.read())
    sys.stdout.write(f"\n{document}\n")  # policies of users may have printed


if __name__ == "__main__":
    main()
