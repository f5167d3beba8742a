# For changes of the shared settings.

# encryption-file PROVIDER... prints an EncryptionConfiguration, in which each provider but `identity` has the key k1.
encryption-file() {
  jq -n --args '{apiVersion: "apiserver.config.k8s.io/v1", kind: "EncryptionConfiguration", resources: [{
    resources: ["secrets"],
    providers: [$ARGS.positional[] |
      {(.): (if . == "identity" then {} else {keys: [{name: "k1", secret: ("k" * 32 | @base64)}]} end)}]
  }]}' "$@"
}

# What this host's supervisor reports: server-pid, own-settings FILTER
call-supervisor() { curl -fsS --unix-socket data/run/supervisor.sock "http://supervisor/$1" "${@:2}"; }
server-pid() { call-supervisor status | jq -e '.[] | select(.name == "apiserver") | .pid'; }
own-settings() { call-supervisor hosts --json {} | jq -r ".[0].settings | $1"; }

# Appends to /shared/trials while this host has new settings on trial, until /shared/done exists.
record-trials() {
  until [ -e /shared/done ]; do
    local time=$EPOCHREALTIME
    if [ "$(own-settings .isOnTrial)" = true ]; then echo "$time $HOSTNAME" >> /shared/trials; fi
    sleep 0.3
  done
}

default-tolerations() { kubectl run p --image=x --dry-run=server -o 'jsonpath={..tolerationSeconds}'; }

# shop-manifest ARGS prints the document for `kubectl create ARGS` in the namespace shop.
shop-manifest() { echo ---; kubectl create "$@" -n shop --dry-run=client -o yaml; }
