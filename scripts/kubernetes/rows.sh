#!/usr/bin/env bash
# The chart on a real Kubernetes: rows.sh [plain] [standby] [upgrade]; test.sh calls it.
#
# CONTEXT names the cluster, and IMAGE the image. Each part has a namespace of its own, which is
# deleted at the end. Each row waits for a state, and prints how long that took. None asserts a time.
set -uo pipefail
CHART=helm/fusion
RELEASED=cb8f5f56
PATIENCE=${PATIENCE:-300}
passed=0 failed=0 NAMESPACE=

fail() { echo "error: $*" >&2; exit 2; }

only_check=; [ "${1:-}" != --check ] || { only_check=yes; shift; }
[ $# -gt 0 ] || set -- plain standby upgrade
for part; do
    [[ $part =~ ^(plain|standby|upgrade)$ ]] || fail "PARTS: there is no part '$part', but plain, standby and upgrade"
done
[ -z "$only_check" ] || exit 0
[ -n "${CONTEXT:-}" ] || fail "CONTEXT: name the cluster as 'kubectl config get-contexts' does"
[[ ${IMAGE:-} =~ ^.+:[^:/]+$ ]] || fail "IMAGE: write the REPOSITORY:TAG under which $CONTEXT gets the image"
for program in kubectl helm jq curl; do
    command -v $program >/dev/null || fail "the rows need $program"
done

kubectl() { command kubectl --context "$CONTEXT" --namespace "$NAMESPACE" "$@"; }
helm() { command helm --kube-context "$CONTEXT" --namespace "$NAMESPACE" "$@"; }
kubectl version --request-timeout 10s >/dev/null || fail "CONTEXT: the cluster $CONTEXT does not answer"

VALUES=(--set "image.repository=${IMAGE%:*}" --set-string "image.tag=${IMAGE##*:}")
WORK=$(mktemp -d)
leave() { [ -z "$NAMESPACE" ] || kubectl delete namespace "$NAMESPACE" --wait=false >/dev/null; NAMESPACE=; }
trap 'leave; rm -rf "$WORK"' EXIT
trap 'exit 130' INT TERM HUP

# Objects outside of a namespace are created only in the cluster of lab.sh.
in_lab() { [ "$CONTEXT" = lab ] && [ "${KUBECONFIG:-}" = "${LAB:-}/state/kubeconfig" ]; }

row() { # title, command: repeated until it succeeds
    local title=$1 began=$SECONDS; shift
    until "$@" >"$WORK/row.log" 2>&1; do
        if ((SECONDS - began >= PATIENCE)); then
            echo "FAILED  $title"; tail -n 15 "$WORK/row.log"; kubectl get pods
            kubectl logs "$(pod head)" -c launcher --tail 15
            failed=$((failed + 1))
            [ -z "${KEEP:-}" ] || { NAMESPACE=; exit 1; } # for a look at what has failed
            return 1
        fi
        sleep 3
    done
    printf 'ok      %-76s %3d s\n' "$title" $((SECONDS - began))
    passed=$((passed + 1))
}
once() { PATIENCE=0 row "$@"; }

# Pods

pods() {
    kubectl get pods -l "app.kubernetes.io/component=$1" -o json |
        jq -r '.items | sort_by(.metadata.creationTimestamp)[].metadata | select(.deletionTimestamp | not) | .name'
}
pod() { pods "$1" | sed -n 1p; }
on_head() { kubectl exec "$(pod head)" -c launcher -- "$@"; }
on_worker() { kubectl exec -i "$(pod worker)" -c ray -- "$@"; }
no_pods() { [ -z "$(kubectl get pods -o name "$@")" ]; }
no_restarts() { kubectl get pods -o json | jq -e '[.items[].status.containerStatuses[].restartCount] | add == 0'; }
nothing_left() { no_pods && [ -z "$(kubectl get all,cm,secret,pvc,pdb,netpol,sa -l app.kubernetes.io/instance=lab -o name)" ]; }

# Processes that are stopped cannot handle SIGTERM, so they end as by a loss of power.
freeze() { kubectl exec "$1" -c ray -- sh -c 'kill -STOP -1'; }
end_raylet() { on_head sh -c 'kill -KILL "$(sed -n "s/^PPid:\s*//p" "/proc/$0/status")"' "$(state | jq .launcher.pid)"; }
remove() { kubectl delete pod "$@" --grace-period 1 --wait=false >/dev/null; }

# The datacenter

status() { "$1" fusion status --json </dev/null | jq -e "$2"; }
all_up() { status on_head 'all(.hosts[]; .state == "normal") and (.vms | length > 0 and all(.state == "running"))'; }
one_host_lost() { status "$1" 'any(.hosts[]; .state == "faulty") and all(.vms[]; .state == "running")'; }
paired() {
    for pair in vrm array; do on_head fusion $pair status --json | grep -q '"role": *"standby"' || return 1; done
}
state() { on_head sh -c 'cat "$FUSION_HOME"/lab/run.json'; }
run_of() { state | jq -er 'select(.phase == "up") | .folder'; }
new_run() { local now; now=$(run_of) && [ "$now" != "$1" ]; }
same_run() { local now; now=$(run_of) && [ "$now" = "$1" ]; }
launching() { state | jq -e '.phase == "launching" and .supervisor != ""'; }
no_pair_on_head() { state | jq -e '[.nodes[][]] as $nodes | [.processes[].what] | . - $nodes == .'; }
nothing_lost() { on_head fusion client list --verify --json | jq -e '.clients | length > 0 and all(.lost == 0 and .answered > 0)'; }
vrm_through_service() { on_worker python - --vrm=lab-vrm:17000 --within=0 <$CHART/files/check.py; }
one_launch_on_volume() { [ "$(on_head sh -c 'ls /var/lib/fusion | grep -vx lost+found | wc -l')" = 1 ]; }
release() { helm upgrade --install lab "${FROM:-$CHART}" "${VALUES[@]}" --wait --timeout 600s "$@"; }
refused() { local text=$1; shift; ! "$@" 2>"$WORK/refusal" && grep "$text" "$WORK/refusal"; }

forwarded() { # port, command
    local forward result
    (exec kubectl --context "$CONTEXT" --namespace "$NAMESPACE" port-forward deploy/lab-head "$1") & forward=$!
    "${@:2}"; result=$?
    kill $forward; wait $forward
    return $result
}
get() { curl -fsSL --noproxy '*' --retry 10 --retry-connrefused --retry-delay 1 -b "$WORK/cookies" -c "$WORK/cookies" "$@"; }
console() {
    local url page
    url=$(on_head fusion console --no-browser --json | jq -er .url) &&
        page=$(get -o /dev/null -w '%{url_effective}' "$url") &&
        { get -N --retry 0 --max-time 3 "${page%/*}/stream" || true; } | wc -c | grep -vx 0
}
rest() {
    local password token
    password=$(on_head sh -c 'cat "$FUSION_HOME"/lab/run-*/api/login.json' | jq -er .password) &&
        token=$(get -k -X POST -o /dev/null -D - -H 'X-Auth-User: admin' -H "X-Auth-Key: $password" \
            https://127.0.0.1:7443/service/session | tr -d '\r' | sed -n 's/^x-auth-token: //Ip') &&
        get -k -H "X-Auth-Token: $token" https://127.0.0.1:7443/service/sites | jq -e '.sites | length == 1'
}

in_cluster() { local run=$PWD/helm/run; (cd "$WORK" && "$run" --context "$CONTEXT" --namespace "$NAMESPACE" lab "$@"); }
experiment() {
    cat >"$WORK/crash.yaml" <<YAML
question: Does the installed datacenter survive a host?
settle: 2s
duration: 25s
faults: [{kind: host_crash, at: 2s, lasts: 18s, targets: {host_of: web-01}}]
expectations: [lost_durable_entries == 0, failovers >= 1]
YAML
    in_cluster chaos run crash.yaml --world live --report out &&
        jq -e '.world == "live" and .verdict == "pass"' "$WORK/out/report.json" && [ -s "$WORK/out/report.html" ]
}
host_in_worker() { on_worker sh -c 'cat "$FUSION_HOME"/lab/run.json' </dev/null | jq -er '[.processes[].what | select(startswith("cna-"))][0]'; }
acts() { on_head fusion chaos inject "$@" --json | jq -e .acting; }
far_fault() { # kind
    local host
    host=$(host_in_worker)
    once "a $1 of $host, in a worker's pod, begins" acts "$1" "$host"
    row "its VMs restart elsewhere" one_host_lost on_head
    once "it is healed" on_head fusion chaos heal
    row "all hosts and VMs run" all_up
}
seeds() {
    in_cluster sim lab.yaml --for 1m --seeds 6 --ray-address auto --out runs 2>&1 | tee "$WORK/seeds.log" &&
        grep -q '3 Ray nodes' "$WORK/seeds.log" && [ "$(find "$WORK/runs" -name manifest.json | wc -l)" = 6 ]
}

# Parts

enter() { # a namespace in which only "restricted" pods are admitted
    leave
    local name=fusion-$1-$RANDOM
    kubectl create namespace "$name" >/dev/null || fail "no namespace can be created in $CONTEXT"
    NAMESPACE=$name
    kubectl label namespace "$NAMESPACE" pod-security.kubernetes.io/enforce=restricted >/dev/null
    cat >"$WORK/lab.yaml" <<YAML
platform: none
hosts: [{name: "cna-{:02d}", count: 3, sockets: 2, cores: 8, mhz: 2600, memory: 64GiB}]
vms: [{name: "web-{:02d}", count: 6, vcpus: 1, mhz: 2000, memory: 2GiB, boot: 2s, shutdown: 1s}]
clients: [{vms: ["web-{:02d}"], every: 1s, durability: disk}]
YAML
}
FILE=(--set-file "datacenter=$WORK/lab.yaml")

uninstall() {
    once "helm uninstall" helm uninstall lab --wait
    row "nothing is left" nothing_left
}

plain() {
    enter plain
    local run
    once "helm install --wait, with the default values" release || return
    once "all VMs run when it returns" all_up
    once "helm test" helm test lab
    row "the console through port-forward" forwarded 7480 console
    once "no container has restarted" no_restarts
    run=$(run_of)
    once "helm upgrade without a change" release
    once "the datacenter has gone on" same_run "$run"
    once "helm upgrade with another file" release "${FILE[@]}" --set launcher.api=true
    once "the new datacenter runs when it returns" status on_head '.vms | length == 6 and all(.state == "running")'
    row "the REST interface through port-forward" forwarded 7443 rest
    run=$(run_of)
    once "an experiment runs in it, and its report comes back" experiment
    once "seeds are spread over its nodes, and their records come back" seeds
    once "it is the same datacenter" same_run "$run"
    once "no container has restarted" no_restarts
    row "all its hosts and VMs run" all_up
    far_fault host_hang
    far_fault partition
    kubectl delete pod "$(pod worker)" --wait=false >/dev/null
    row "a worker is deleted: its VMs restart elsewhere" one_host_lost on_head
    kubectl delete pod "$(pod head)" --wait=false >/dev/null
    row "the head is deleted: a new datacenter is launched" new_run "$run"
    row "all its hosts and VMs run" all_up
    run=$(run_of)
    once "the raylet in the head's pod is killed" end_raylet
    row "a new datacenter is launched" new_run "$run"
    row "all its hosts and VMs run" all_up
    uninstall
}

local_volume() {
    mkdir "$HOME/$NAMESPACE"
    kubectl create -f - >/dev/null <<YAML
apiVersion: v1
kind: PersistentVolume
metadata: {name: $NAMESPACE}
spec:
  capacity: {storage: 2Gi}
  accessModes: [ReadWriteOnce]
  local: {path: $HOME/$NAMESPACE}
  nodeAffinity: {required: {nodeSelectorTerms: [{matchExpressions: [{key: kubernetes.io/os, operator: Exists}]}]}}
YAML
}

standby() {
    enter standby
    printf 'vrm: {standby: true}\nstorage: {standby: true}\n' >>"$WORK/lab.yaml"
    ! in_lab || local_volume
    local run name away values=("${FILE[@]}" --set head.persistence.enabled=true)
    once "with standbys and a volume: helm install --wait" release "${values[@]}" || return
    row "both pairs are complete" paired
    once "helm test" helm test lab
    run=$(run_of) name=$(pod head)

    freeze "$name"; kubectl scale deployment lab-head --replicas 0 >/dev/null; remove "$name"
    away=$SECONDS
    row "the head's pod is killed, and stays away" no_pods -l app.kubernetes.io/component=head
    row "the VMs of its host restart elsewhere" one_host_lost on_worker
    row "the VRM answers through its Service" vrm_through_service
    sleep $((away + 75 > SECONDS ? away + 75 - SECONDS : 0)) # by default, Ray's workers end after 60 s
    once "after 75 s, a VM is migrated" on_worker fusion vm migrate web-01 </dev/null
    name=$(pod worker)
    freeze "$name"; remove "$name"
    row "a worker is killed while the head is away" no_pods --field-selector "metadata.name=$name"
    kubectl scale deployment lab-head --replicas 1 >/dev/null
    row "the head returns: all hosts and VMs run" all_up
    once "it is the same datacenter" same_run "$run"
    row "both pairs are complete" paired
    row "no acknowledged entry is lost" nothing_lost
    row "no node of a pair stays with the witness" no_pair_on_head
    row "the witness answers: a switchover of the VRM" on_head fusion vrm switch
    row "both pairs are complete" paired
    once "no container has restarted" no_restarts

    kubectl delete pod "$(pod head)" >/dev/null
    row "the head is deleted: all hosts return" all_up
    once "it is the same datacenter" same_run "$run"
    row "the console through port-forward" forwarded 7480 console
    once "helm test" helm test lab

    # shellcheck disable=SC2046 # several names
    kubectl delete pod $(pods worker) >/dev/null
    once "both workers are lost: fusion down" on_head fusion down
    row "a new launch begins" launching
    name=$(pod head)
    freeze "$name"; remove "$name"
    row "the head is killed during that launch: a new datacenter is launched" new_run "$run"
    row "all its hosts and VMs run" all_up

    once "a VM is created" on_head fusion vm create mine
    once "helm upgrade with another value" release "${values[@]}" --set launcher.api=true --force-conflicts
    once "the VM is still there" on_head fusion vm show mine
    once "the volume has only the new launch" one_launch_on_volume
    echo 'seed: 2' >>"$WORK/lab.yaml"
    once "helm upgrade with another file" release "${values[@]}" --force-conflicts
    once "the new datacenter lacks the VM" refused "not found\|no VM" on_head fusion vm show mine
    once "the old state is kept" eval 'on_head fusion state list | grep -w kept'
    uninstall
}

# The released chart, with the file that keeps Ray's head from asking the metadata services of clouds.
released_chart() {
    git archive $RELEASED $CHART | tar -x -C "$WORK" &&
        echo '  ray_bootstrap_config.yaml: "{}"' >>"$WORK/$CHART/templates/launch.yaml" &&
        sed -i '/include "fusion.rayContainer"/a\        - {name: launch, mountPath: /tmp/ray_bootstrap_config.yaml, subPath: ray_bootstrap_config.yaml}' \
            "$WORK/$CHART/templates/_head.tpl" &&
        helm template lab "$WORK/$CHART" | grep -q 'mountPath: /tmp/ray_bootstrap_config.yaml'
}

upgrade() {
    enter upgrade
    once "the chart of $RELEASED, from the history of this clone" released_chart || return
    FROM=$WORK/$CHART once "helm install --wait of that chart" release "${FILE[@]}" --set kuberay.enabled=false || return
    once "helm upgrade --reuse-values to this chart" release --reuse-values
    once "the new datacenter runs when it returns" all_up
    once "helm test" helm test lab
    uninstall
    in_lab || return 0
    kubectl create -f - >/dev/null <<YAML
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: rayclusters.ray.io}
spec:
  group: ray.io
  scope: Namespaced
  names: {kind: RayCluster, plural: rayclusters}
  versions: [{name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}}]
YAML
    row "KubeRay's CRD is there, without its operator" kubectl get rayclusters
    once "the default values give Deployments" eval 'helm install lab $CHART --dry-run=server | grep -c "^kind: Deployment" | grep -x 2'
    once "the released chart gives a RayCluster" eval 'helm install lab "$WORK/$CHART" && kubectl get raycluster lab'
    once "its upgrade is refused, with the step to take" refused "kuberay.enabled=true" helm upgrade lab $CHART
    once "with that step, the RayCluster stays" eval 'helm upgrade lab $CHART --set kuberay.enabled=true && kubectl get raycluster lab && no_pods'
    uninstall
    kubectl delete crd rayclusters.ray.io >/dev/null
}

for part; do "$part"; done
echo "$passed passed, $failed failed"
((failed == 0))
