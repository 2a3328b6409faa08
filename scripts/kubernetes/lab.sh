#!/usr/bin/env bash
# A real Kubernetes of one node, inside namespaces that have no route out.
#
#   lab.sh check            name all that this machine lacks for it
#   lab.sh install          programs and the base image, into $LAB
#   lab.sh image            build helm/Dockerfile as localhost/fusion-datacenter:lab
#   lab.sh up               start it
#   lab.sh run COMMAND...   run kubectl, helm or any other command inside
#   lab.sh usage            processor time and memory since "up"
#   lab.sh down             end all its processes, and remove its state
#
# Inside, the machine's files and kernel settings are read-only. Only $LAB can be written.
set -euo pipefail
SELF=$(realpath "$0")
ROOT=$(dirname "$SELF")/../..
export LAB=${LAB:-/var/tmp/fusion-kubernetes}
STATE=$LAB/state
NODE=10.77.0.1 PODS=10.77.1.0/24 SERVICES=10.77.2.0/24 ALL=10.77.0.0/16
CONTROLLERS=(cpu cpuacct cpuset memory devices freezer blkio pids systemd)
INSIDE=(env -i "LAB=$LAB" "HOME=$STATE" "TMPDIR=$STATE/tmp" "KUBECONFIG=$STATE/kubeconfig" LANG=C.UTF-8
    "PATH=$LAB/tools/bin:$LAB/debian/usr/bin:/usr/sbin:/usr/bin")

fail() { echo "error: $*" >&2; exit 1; }

wait_for() { # seconds, what, command...
    local end=$((SECONDS + $1)) what=$2; shift 2
    until "$@" >/dev/null 2>&1; do
        ((SECONDS < end)) || fail "$what is not ready; see $STATE/log"
        sleep 1
    done
}

check() {
    local lacks=() packages=() entry
    [ "$(id -u)" = 0 ] || lacks+=("the rights of root")
    command -v apt-get >/dev/null || lacks+=("Debian, whose packages give containerd and the base image")
    command -v micromamba >/dev/null || lacks+=("micromamba, for Kubernetes from conda-forge")
    for entry in nft:nftables debootstrap ip:iproute2 gcc openssl curl git unshare:util-linux; do
        PATH=$PATH:/usr/sbin command -v "${entry%:*}" >/dev/null || packages+=("${entry#*:}")
    done
    ((${#packages[@]} == 0)) || lacks+=("packages: apt-get install ${packages[*]}")
    python3 -c 'import pip, tomllib' 2>/dev/null || lacks+=("python3 with pip and tomllib")
    for entry in "${CONTROLLERS[@]}"; do
        [ -d "/sys/fs/cgroup/$entry" ] || { lacks+=("cgroups of version 1 (there is no /sys/fs/cgroup/$entry)"); break; }
    done
    [ "$(id -u)" != 0 ] || unshare --net --mount --pid --cgroup --fork true 2>/dev/null ||
        lacks+=("the right to create namespaces, which containers usually lack")
    local above=$LAB; until [ -d "$above" ]; do above=$(dirname "$above"); done
    [ -e "$LAB/base.done" ] || (($(df --output=avail -BG "$above" | tr -dc 0-9) >= 10)) || lacks+=("10 GB in $above")
    ((${#lacks[@]} > 0)) || return 0
    echo "error: a Kubernetes of its own needs" >&2
    printf '  - %s\n' "${lacks[@]}" >&2
    echo "Or name a cluster: make test-kubernetes CONTEXT=NAME IMAGE=REPOSITORY:TAG" >&2
    exit 2
}

install() {
    mkdir -p "$LAB"; cd "$LAB"
    # From 1.35 on, the kubelet refuses cgroups of version 1 by default.
    [ -d tools ] || micromamba create -y -q -p "$LAB/tools" -c conda-forge kubernetes-server=1.34 \
        kubernetes-client=1.34 kubernetes-helm etcd coredns runc cni-plugins buildah jq
    # Only unpacked, since containerd's package would start a service. buildah needs netavark.
    for name in containerd netavark; do
        [ -d "debian/usr/share/doc/$name" ] && continue
        apt-get -o APT::Sandbox::User=root download -qq "$name"; dpkg -x "$name"_*.deb debian; rm "$name"_*.deb
    done
    [ -e base.done ] || { make_base; touch base.done; }
}

# A stand-in for python:3.14-slim: Debian, Python in /usr/local, and like it without bytecode.
make_base() {
    local mirror suite
    suite=$(. /etc/os-release; echo "$VERSION_CODENAME")
    mirror=$(apt-get indextargets --format '$(REPO_URI)' "Release: $suite" | sed -n 1p)
    rm -rf base pause
    PATH=$PATH:/usr/sbin unshare --mount debootstrap --variant=minbase "$suite" base "$mirror" >debootstrap.log
    rm -rf base/usr/local base/var/cache/apt/* base/var/lib/apt/lists/* base/usr/share/{doc,locale,man}
    micromamba create -y -q -p "$LAB/base/usr/local" --relocate-prefix /usr/local --always-copy \
        --no-pyc -c conda-forge python=3.14 pip
    find base/usr/local -name '*.pyc' -delete
    # The first process of each pod: it collects orphans, and ends at SIGTERM.
    mkdir pause
    gcc -static -Os -x c -o pause/pause - <<'C'
#include <signal.h>
#include <unistd.h>
int main(void) { signal(SIGCHLD, SIG_IGN); signal(SIGTERM, _exit); for (;;) pause(); }
C
}

image() {
    local repo tag=lab
    repo=$(realpath "$ROOT")
    # The build has no network, so it gets its wheels as files.
    python3 -c 'import sys, tomllib
file = tomllib.load(open(sys.argv[1], "rb"))
print(*file["project"]["dependencies"], *file["build-system"]["requires"], sep="\n")' \
        "$repo/pyproject.toml" >"$LAB/requirements.new"
    if ! cmp -s <(cat "$LAB/requirements.new" "$repo/constraints.txt") "$LAB/wheels.for"; then
        python3 -m pip --python "$LAB/base/usr/local/bin/python3" download --quiet --dest "$LAB/wheels" \
            --disable-pip-version-check --constraint "$repo/constraints.txt" --requirement "$LAB/requirements.new"
        find "$LAB/base/usr/local" -name '*.pyc' -delete
        cat "$LAB/requirements.new" "$repo/constraints.txt" >"$LAB/wheels.for"
    fi
    printf '[global]\nno-index = true\nfind-links = /wheels\n' >"$LAB/pip.conf"
    mkdir -p "$LAB"/{images,build/var,build/tmp}
    "${INSIDE[@]}" "HOME=$LAB/build" "TMPDIR=$LAB/build/tmp" \
        unshare --net --mount --pid --fork --mount-proc "$SELF" _build "$repo" "$tag"
    if running; then run "$SELF" _import; fi
}

_build() {
    protect_files "$LAB/build/var"
    printf '[engine]\nhelper_binaries_dir = ["%s"]\n' "$LAB/debian/usr/lib/podman" >/run/containers.conf
    export CONTAINERS_CONF=/run/containers.conf
    local b=(buildah --root "$LAB/build/root" --runroot /run/buildah --storage-driver overlay
        --registries-conf /dev/null) policy=(--signature-policy "$LAB/tools/etc/containers/policy.json")
    from_folder() { # folder, name, settings...
        "${b[@]}" inspect --type image "localhost/$2" >/dev/null 2>&1 && return
        local work; work=$("${b[@]}" from "${policy[@]}" scratch)
        "${b[@]}" add --quiet "$work" "$LAB/$1" / >/dev/null
        "${b[@]}" config "${@:3}" "$work"
        "${b[@]}" commit "${policy[@]}" --quiet --rm "$work" "localhost/$2" >/dev/null
    }
    save() { "${b[@]}" push "${policy[@]}" --quiet "localhost/$1" "docker-archive:$LAB/images/$2.tar:localhost/$1"; }
    from_folder pause pause:1 --entrypoint '["/pause"]'
    from_folder base python:3.14-slim --env PATH=/usr/local/bin:/usr/sbin:/usr/bin --env LANG=C.UTF-8
    "${b[@]}" build "${policy[@]}" --pull=never --isolation chroot --network host --layers --volume "$LAB/wheels:/wheels:ro" \
        --ulimit "nofile=$(ulimit -Hn):$(ulimit -Hn)" --ulimit "nproc=$(ulimit -Hu):$(ulimit -Hu)" \
        --volume "$LAB/pip.conf:/etc/pip.conf:ro" --file "$1/helm/Dockerfile" \
        --iidfile "$LAB/build/image.id" "$1"
    # With --tag, a build whose layers are all cached writes to /var/tmp, which is read-only here.
    "${b[@]}" tag "$(cat "$LAB/build/image.id")" "localhost/fusion-datacenter:$2"
    rm -f "$LAB/images/pause.tar" "$LAB/images/fusion-$2.tar"
    save pause:1 pause
    save "fusion-datacenter:$2" "fusion-$2"
}

_import() {
    for file in "$LAB"/images/*.tar; do ctr --namespace k8s.io images import "$file" >/dev/null; done
}

protect_files() { # folder for /var/lib and /var/log
    mount --bind "$LAB" "$LAB"
    mount -o remount,bind,ro /
    mount -t tmpfs tmpfs /run
    mount -t tmpfs tmpfs /var/cache
    mkdir -p "$1"/{lib,log}
    mount --bind "$1/lib" /var/lib
    mount --bind "$1/log" /var/log
}

protect_kernel() {
    # The kubelet wants these values for the whole machine. It gets files that have them.
    mount --bind /proc/sys/net /proc/sys/net
    mount --rbind /proc/sys /proc/sys
    mount -o remount,bind,ro /proc/sys
    for setting in vm/overcommit_memory=1 vm/panic_on_oom=0 kernel/panic=10 kernel/panic_on_oops=1 \
        kernel/keys/root_maxkeys=1000000 kernel/keys/root_maxbytes=25000000; do
        local file; file=$(mktemp -p /run)
        echo "${setting#*=}" >"$file"
        mount --bind "$file" "/proc/sys/${setting%=*}"
    done
    mount --bind /dev/null /dev/kmsg
    # In the cgroup namespace, the root of each hierarchy is the lab's own group.
    umount --recursive /sys/fs/cgroup
    mount -t sysfs -o ro sysfs /sys
    mount -t tmpfs tmpfs /sys/fs/cgroup
    for name in "${CONTROLLERS[@]}"; do
        mkdir "/sys/fs/cgroup/$name"
        mount -t cgroup -o "${name/systemd/none,name=systemd}" cgroup "/sys/fs/cgroup/$name"
    done
}

start() { local name=$1; "$@" >"$STATE/log/$name.log" 2>&1 & }

start_control_plane() {
    local token; token=$(openssl rand -hex 16)
    echo "$token,admin,1,system:masters" >tokens.csv
    openssl genrsa -out accounts.key 2048 2>/dev/null
    cat >kubeconfig <<YAML
apiVersion: v1
kind: Config
current-context: lab
clusters: [{name: lab, cluster: {server: "https://$NODE:6443", certificate-authority: $STATE/certs/apiserver.crt}}]
users: [{name: lab, user: {token: "$token"}}]
contexts: [{name: lab, context: {cluster: lab, user: lab}}]
YAML
    start etcd --data-dir /run/etcd --listen-client-urls http://127.0.0.1:2379 \
        --advertise-client-urls http://127.0.0.1:2379 --listen-peer-urls http://127.0.0.1:2380
    start kube-apiserver --etcd-servers http://127.0.0.1:2379 --cert-dir certs --advertise-address $NODE \
        --service-cluster-ip-range $SERVICES --token-auth-file tokens.csv --authorization-mode RBAC \
        --service-account-issuer lab --service-account-key-file accounts.key \
        --service-account-signing-key-file accounts.key --kubelet-preferred-address-types InternalIP \
        --feature-gates SizeBasedListCostEstimate=false # it needs a newer etcd
    wait_for 120 "the API server" kubectl get --raw /readyz
    local common=(--kubeconfig kubeconfig --leader-elect=false --secure-port 0)
    start kube-controller-manager "${common[@]}" --service-account-private-key-file accounts.key \
        --root-ca-file certs/apiserver.crt --flex-volume-plugin-dir /run/flex
    start kube-scheduler "${common[@]}"
    wait_for 120 "the controller manager" kubectl get serviceaccount default
}

start_node() {
    mkdir -p cni
    # Pods get a route to the lab's addresses, and no default route.
    cat >cni/lab.conflist <<JSON
{"cniVersion": "1.0.0", "name": "lab", "plugins": [{"type": "ptp",
  "ipam": {"type": "host-local", "subnet": "$PODS", "routes": [{"dst": "$ALL"}]}}]}
JSON
    cat >containerd.toml <<TOML
version = 2
root = "$STATE/containerd"
disabled_plugins = ["io.containerd.internal.v1.opt", "io.containerd.snapshotter.v1.aufs"]
[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "localhost/pause:1"
restrict_oom_score_adj = true
disable_apparmor = true
cni = {bin_dir = "$LAB/tools/lib/cni", conf_dir = "$STATE/cni"}
TOML
    cat >kubelet.yaml <<YAML
apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
containerRuntimeEndpoint: unix:///run/containerd/containerd.sock
authentication: {anonymous: {enabled: true}, webhook: {enabled: false}}
authorization: {mode: AlwaysAllow}
clusterDNS: [$NODE]
clusterDomain: cluster.local
resolvConf: ""
volumePluginDir: /run/flex
protectKernelDefaults: true
makeIPTablesUtilChains: false
oomScoreAdj: 0
maxOpenFiles: $(ulimit -Hn)
failSwapOn: false
imageGCHighThresholdPercent: 100
evictionHard: {memory.available: 100Mi}
YAML
    printf '.:53 {\n bind %s\n kubernetes cluster.local in-addr.arpa {\n  kubeconfig %s lab\n }\n}\n' \
        $NODE "$STATE/kubeconfig" >Corefile
    start containerd --config containerd.toml
    wait_for 60 containerd ctr version
    _import
    start kubelet --config kubelet.yaml --kubeconfig kubeconfig --node-ip $NODE
    start kube-proxy --kubeconfig kubeconfig --proxy-mode nftables --cluster-cidr $PODS --oom-score-adj 0 \
        --conntrack-max-per-core 0 --conntrack-tcp-timeout-established 0 --conntrack-tcp-timeout-close-wait 0
    start coredns -conf Corefile
    wait_for 120 "the node" kubectl wait --for condition=Ready node/lab --timeout 10s
}

# The first process of the namespaces. The kernel ends all others with it.
_init() {
    protect_files "$STATE/var"
    hostname lab
    protect_kernel
    echo "nameserver 127.0.0.1" >/run/resolv.conf
    mount --bind /run/resolv.conf /etc/resolv.conf
    mount --make-rshared / # among the new mounts only: unshare has made them private
    ip link set lo up
    ip address add $NODE/32 dev lo
    ip route add $SERVICES dev lo src $NODE
    cd "$STATE"
    start_control_plane
    start_node
    touch ready
    while :; do sleep 3600 & wait $!; done
}

first_process() { cat "/proc/$(cat "$STATE/pid")/task/$(cat "$STATE/pid")/children" | tr -d ' '; }
running() { [ -s "$STATE/pid" ] && grep -qs "$SELF" "/proc/$(cat "$STATE/pid")/cmdline"; }
join_groups() { while read -r group; do echo $BASHPID >"$group/cgroup.procs"; done <"$STATE/groups"; }
ready_or_ended() { [ -e "$STATE/ready" ] || ! running; }

up() {
    ! running || fail "it runs already"
    [ -e "$LAB/images/pause.tar" ] || fail "there is no image yet; run the command image"
    down
    (umask 077; mkdir -p "$STATE"); mkdir -p "$STATE"/{log,tmp}
    for name in "${CONTROLLERS[@]}"; do # below the groups of the caller, whose limits stay in force
        local above; above=/sys/fs/cgroup/$name$(awk -F: -v name="${name/systemd/name=systemd}" '$2 == name {print $3}' /proc/self/cgroup)
        local group=${above%/}/fusion-kubernetes-$$
        mkdir "$group"; echo "$group" >>"$STATE/groups"
        [ "$name" != cpuset ] || for file in cpuset.cpus cpuset.mems; do cat "$above/$file" >"$group/$file"; done
    done
    (join_groups; exec "${INSIDE[@]}" unshare --net --mount --pid --ipc --uts --cgroup --fork --kill-child \
        --mount-proc "$SELF" _init) </dev/null >"$STATE/log/init.log" 2>&1 &
    echo $! >"$STATE/pid"
    sleep 1
    wait_for 400 Kubernetes ready_or_ended
    running || fail "$(tail -3 "$STATE/log/init.log")"
    echo "up after $SECONDS s"
}

run() {
    running || fail "it does not run"
    local first; first=$(first_process)
    (join_groups; exec nsenter --target "$first" --net --mount --pid --ipc --uts --cgroup --wdns="$PWD" \
        "${INSIDE[@]}" "$@")
}

usage() {
    local cpu memory
    cpu=$(grep /cpuacct/ "$STATE/groups") memory=$(grep /memory/ "$STATE/groups")
    echo "processor $(($(cat "$cpu/cpuacct.usage") / 10 ** 9)) s," \
        "of which pods $(($(cat "$cpu/kubepods/cpuacct.usage" 2>/dev/null || echo 0) / 10 ** 9)) s;" \
        "memory $(awk '$1 == "total_rss" || $1 == "total_shmem" {sum += $2} END {print int(sum / 2 ^ 20)}' "$memory/memory.stat") MiB"
}

down() {
    if running; then
        kill -KILL "$(first_process)"
        wait_for 60 "the end" eval '! running'
    fi
    if [ -e "$STATE/groups" ]; then
        while read -r group; do
            [ ! -d "$group" ] || wait_for 30 "the removal of $group" find "$group" -depth -type d -delete
        done <"$STATE/groups"
    fi
    rm -rf --one-file-system "$STATE"
}

case ${1:-} in
check | install | image | up | run | usage | down | _init | _build | _import) "$@" ;;
*) sed -n '2,12s/^# \?//p' "$SELF"; exit 2 ;;
esac
