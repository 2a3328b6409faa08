"""Settings for balancing and power management in changes of clusters."""

from __future__ import annotations

from google.protobuf.field_mask_pb2 import FieldMask

from cluster.frontends.http.errors import invalid
from cluster.frontends.rest.fields import Fields
from cluster.frontends.rest.views.rules import DRS_LEVELS, FACTORS, POWER_LEVELS
from cluster.rpc.v1 import balancing_pb2 as pb

_HOURS = 24
_USUAL_LIMEN = 5  # of hours that a client does not name


def settings_request(cluster: str, body: Fields) -> pb.ConfigureBalancingRequest | None:
    """Return the change of settings in ``body``, or ``None`` if it has none."""
    setting, paths = body.fields("drsSetting"), []
    request = pb.ConfigureBalancingRequest(cluster=cluster)
    enabled, level = body.boolean("isEnableDrs"), setting.integer("drsLevel")
    if enabled is not None or level is not None:
        automation = _word(DRS_LEVELS, 3 if level is None else level, "drsSetting.drsLevel")
        request.balancing.automation = "off" if enabled is False else automation
        paths.append("balancing.automation")
    factor = setting.integer("factor")
    if factor is not None:
        request.balancing.criterion = _word(FACTORS, factor, "drsSetting.factor")
        paths.append("balancing.criterion")
    power = setting.integer("powerLevel")
    if power is not None:
        request.power.automation = _word(POWER_LEVELS, power, "drsSetting.powerLevel")
        paths.append("power.automation")
    if setting.objects("drsFragmentLimen"):
        request.balancing.levels.extend(_by_hour(setting, "drsFragmentLimen"))
        paths.append("balancing.levels")
    if setting.objects("powerFragmentLimen"):
        request.power.levels.extend(_by_hour(setting, "powerFragmentLimen"))
        paths.append("power.levels")
    request.mask.CopyFrom(FieldMask(paths=paths))
    return request if paths else None


def _word(numbers: dict[str, int], number: int, place: str) -> str:
    for word, its_number in numbers.items():
        if its_number == number:
            return word
    raise invalid(f"{place}: expected one of {', '.join(map(str, numbers.values()))}")


def _by_hour(setting: Fields, name: str) -> list[int]:
    levels = [_USUAL_LIMEN] * _HOURS
    for one in setting.objects(name):
        hour, limen = one.integer("fragmentTime"), one.integer("limen")
        if hour is None or limen is None or not 0 <= hour < _HOURS or limen < 0:
            raise invalid(f"drsSetting.{name}: needs fragmentTime from 0 to 23, and limen")
        levels[hour] = limen
    return levels
