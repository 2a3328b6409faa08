"""Network cards of VMs, and the ports that they can have."""

from __future__ import annotations

from dataclasses import replace

import pytest

from fusion.networks.subnet_addresses import SubnetAddresses
from fusion.networks.switching.config import DEFAULT_GROUP, NetworkConfig, PortGroup, Subnet
from fusion.networks.switching.ports import Port
from fusion.networks.vm_cards import card_violations, cards_of, fits
from fusion.spec import GIB, Constant, CpuQos, VmSpec, Vnic

VM = VmSpec("web", "prod", 2, 2000.0, 4 * GIB, CpuQos(1000), Constant(10))
CONFIG = NetworkConfig(
    port_groups={
        DEFAULT_GROUP: PortGroup(DEFAULT_GROUP, "vds"),
        "lab": PortGroup("lab", "vds", subnet="lab"),
    },
    subnets={"lab": Subnet("lab", 1, "10.0.0.0/29", "10.0.0.1")},
)


@pytest.mark.parametrize(
    ("cards", "mistakes"),
    [
        ([], []),
        ([Vnic("", port_group="lab"), Vnic("", port_group="lab", address="10.0.0.2")], []),
        ([Vnic("", port_group="lob")], ["nics[0].port_group: port group 'lob' not found"]),
        (
            [Vnic("", security_groups=("web",))],
            ["nics[0].security_groups: security group 'web' not"],
        ),
        ([Vnic("", address="10.0.0.2")], ["nics[0].address: port group default has no subnet"]),
        ([Vnic("", port_group="lab", address="10.0.0.1")], ["nics[0].address: 10.0.0.1 is res"]),
        (
            [Vnic("", mac="ff:ff:ff:ff:ff:ff")],
            ["nics[0].mac: 'ff:ff:ff:ff:ff:ff' is not a unicast"],
        ),
        (
            [Vnic("", port_group="lab", address="10.0.0.2")] * 2,
            ["nics[1].address: 10.0.0.2 is already used by vm.nics[0]"],
        ),
        ([Vnic("")] * 13, ["nics: too many NICs (13)"]),
    ],
)
def test_each_mistake_names_its_card(cards: list[Vnic], mistakes: list[str]) -> None:
    addresses = SubnetAddresses(lambda: CONFIG, [])
    found = card_violations(replace(VM, vnics=tuple(cards)), [], CONFIG, addresses)
    for mistake, start in zip(map(str, found), mistakes, strict=True):
        assert mistake.startswith(start)


def test_an_address_that_another_port_has_is_refused() -> None:
    addresses = SubnetAddresses(lambda: CONFIG, [])
    card = Vnic("", port_group="lab", address=addresses.take("lab"))
    spec = replace(VM, vnics=(card,))
    (mistake,) = card_violations(spec, [], CONFIG, addresses)
    assert "is already used by another port" in mistake.sentence
    own = Port("web.0", "web", "lab", "", 0, (card.address,))
    assert not [*card_violations(spec, [own], CONFIG, addresses)]
    addresses.release("lab", card.address)
    assert not [*card_violations(spec, [], CONFIG, addresses)]


def test_a_vm_without_cards_has_a_port_in_the_default_group() -> None:
    (card,) = cards_of(VM).values()
    assert fits(Port("web.0", "web", DEFAULT_GROUP, ""), card)
    assert not fits(Port("web.0", "web", "lab", ""), card)
