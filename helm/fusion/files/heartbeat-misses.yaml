# Defaults of platforms; generated.
vsphere: 10
