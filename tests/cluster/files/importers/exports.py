"""Small exports of RVTools as CSV files."""

from __future__ import annotations

from pathlib import Path

SERVER = "vc-1.example.org"

HOSTS = f"""\
Host,Datacenter,Cluster,Speed,# CPU,Cores per CPU,# Cores,CPU usage %,# Memory,Rack,VI SDK Server
esx-01,North,Production,2600,2,8,16,25,131000,R1,{SERVER}
esx-02,North,Production,2600,2,8,16,10,131000,R2,{SERVER}
esx-03,North,Test & Dev,2000,1,8,8,0,65000,R1,{SERVER}
"""
VMS = f"""\
VM,Powerstate,Template,CPUs,Memory,Total disk capacity MiB,Network #1,Path,Cluster,Host,VM ID,\
VI SDK Server
web-01,poweredOn,False,2,4096,40960,dmz,[gold] web-01/web-01.vmx,Production,esx-01,vm-1,{SERVER}
db,poweredOn,False,8,32768,512000,data,[gold] db/db.vmx,Production,esx-02,vm-2,{SERVER}
007,poweredOff,False,1,1024,10240,dmz,[tin] 007/007.vmx,Test & Dev,esx-03,vm-3,{SERVER}
image,poweredOff,True,1,1024,10240,dmz,[tin] image/image.vmx,Test & Dev,esx-03,vm-4,{SERVER}
"""


def export(folder: Path, **sheets: str) -> Path:
    """Write an export to ``folder``; ``sheets`` replace or add some by name."""
    folder.mkdir(exist_ok=True)
    for name, text in ({"vHost": HOSTS, "vInfo": VMS} | sheets).items():
        (folder / f"RVTools_tab{name}.csv").write_text(text, encoding="utf-8")
    return folder
