"""Settings of clusters: ``set default drs.automation=off``, ``policy default path.py:Name``."""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence
from typing import Any, NamedTuple

import yaml
from google.protobuf.field_mask_pb2 import FieldMask

from cluster.files.datacenter.expansion import balancing_expansion
from cluster.files.datacenter.schema import balancing_schema
from cluster.files.datacenter.schema.entry import Entry
from cluster.files.datacenter.schema.mistakes import did_you_mean, sentences
from cluster.files.datacenter.schema.readers import Unreadable
from cluster.rpc.balancing import balancing_to_message, power_to_message
from cluster.rpc.v1 import balancing_pb2
from cluster.runtime.policies import loading as policy
from cluster.runtime.policies.files import current_folder
from cluster.simulated.runs.changes import ReplacedPolicy, RunChange, SentRequest
from cluster.tools.branches.texts.scene import Scene
from fusion.errors import InvalidInput
from fusion.spec import Placement

METHOD = "/fusion.v1.Balancing/ConfigureBalancing"


class _Part(NamedTuple):
    """Part of a cluster in the datacenter file, and of the request that changes it."""

    schema: type[Entry]
    field: str
    message: Any  # from an entry


_BALANCING = _Part(
    balancing_schema.Balancing,
    "balancing",
    lambda entry: balancing_to_message(balancing_expansion.balancing(entry)),
)
_POWER = _Part(
    balancing_schema.PowerManagement,
    "power",
    lambda entry: power_to_message(balancing_expansion.power(entry)),
)
#: Parts by their keys in the file, and by those of the request.
_PARTS: Mapping[str, _Part] = {
    "drs": _BALANCING,
    "power_management": _POWER,
    "balancing": _BALANCING,
    "power": _POWER,
}

#: Fields of the messages that are called differently than in the file.
_FIELDS = {"aggressiveness": "levels", "interval": "interval_s"}

#: Settings for which there is a policy instead.
_PLACEMENT = ("placement", "policy")

_KEY = re.compile(r"(?:^|\s)([A-Za-z][\w.-]*)\s*=\s*")


def settings(words: Sequence[str], scene: Scene) -> list[RunChange]:
    """Return the changes of ``set CLUSTER KEY=VALUE…``. Raises ``InvalidInput``."""
    if len(words) < 2:
        raise InvalidInput(
            "needs a cluster and a setting; for example, set default drs.automation=off"
        )
    cluster, text = scene.cluster(words[0]), " ".join(words[1:])
    parts = _KEY.split(text)
    if parts[0].strip() or len(parts) < 3:
        raise InvalidInput(f"{text!r} is not a setting; for example, use drs.automation=off")
    request = balancing_pb2.ConfigureBalancingRequest(cluster=cluster)
    changes: list[RunChange] = []
    for written, value in zip(parts[1::2], parts[2::2], strict=True):
        key = written.lower().replace("-", "_")
        if key in _PLACEMENT:
            changes.append(replaced_policy([cluster, value], scene))
        else:
            _set(request, key, value.strip())
    if request.mask.paths:
        changes.append(SentRequest(scene.at_s, METHOD, request))
    return changes


def replaced_policy(words: Sequence[str], scene: Scene) -> ReplacedPolicy:
    """Return the change of ``policy CLUSTER NAME``. Raises ``InvalidInput``."""
    if len(words) != 2:
        raise InvalidInput(
            "needs a cluster and a policy; for example, policy default best_fit.py:BestFit"
        )
    cluster, name = scene.cluster(words[0]), words[1].strip()
    if policy.is_reference(name):
        reference = policy.resolve(name, [current_folder()])
        policy.read(reference).make()
        return ReplacedPolicy(scene.at_s, cluster, reference)
    if name.lower() not in list(Placement):
        built_in = " or ".join(Placement)
        raise InvalidInput(f"{name!r} is not a policy; use path.py:Name, {built_in}")
    return ReplacedPolicy(scene.at_s, cluster, name.lower())


def _set(request: balancing_pb2.ConfigureBalancingRequest, key: str, value: str) -> None:
    """Add a setting to ``request``: ``drs.automation``, or ``drs`` alone for a switch."""
    name, _, setting = key.partition(".")
    part = _PARTS.get(name)
    if part is None:
        hint = did_you_mean(name, ["drs", "power_management", *_PLACEMENT])
        raise InvalidInput(f"{key!r} cannot be changed in a running datacenter; {hint}")
    setting = setting or "automation"
    document = {setting: _parsed(key, value)}
    try:
        message = part.message(part.schema.read(document))
    except Unreadable as error:
        raise InvalidInput(f"{name}.{'; '.join(sentences(error.flaws, document))}") from None
    field = _FIELDS.get(setting, setting)
    mask = FieldMask(paths=[field])
    mask.MergeMessage(message, getattr(request, part.field), replace_repeated_field=True)
    request.mask.paths.append(f"{part.field}.{field}")


def _parsed(key: str, value: str) -> object:
    """Return ``value`` as a datacenter file has it."""
    try:
        return yaml.safe_load(value)
    except yaml.YAMLError:
        raise InvalidInput(f"{key}: {value!r} can't be parsed; quote it as in YAML") from None
