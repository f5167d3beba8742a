# Each command of a script has these. Each fails if a command in it fails.
export KUBECONFIG=~/data/kubeconfig

# field OBJECT PATH [FLAGS]
field() { kubectl get "$1" -o "jsonpath={$2}" "${@:3}"; }

# status FILTER. `triarch status` exits with 1 if the cluster is unavailable, and prints its JSON all the same.
status() { { triarch status -o json || true; } | jq -rcn "input | $1"; }

leader() { status '.members[] | select(.role == "leader") | .name' | grep .; }

# Those that the script has created in the default namespace.
configmaps() { kubectl get configmaps -o json | jq -r '[.items[].metadata.name] - ["kube-root-ca.crt"] | .[]'; }

# run-pod NAME. It may be repeated.
run-pod() {
  kubectl run "$1" --image=x --dry-run=client -o json | kubectl apply -f - &&
    kubectl wait --for=condition=Ready "pod/$1" --timeout=20s
}
