# apply-pool FIELDS makes the pool `web` of one machine. The fields are in jq's syntax.
apply-pool() {
  jq -n '{apiVersion: "triarch.dev/v1alpha1", kind: "NodePool", metadata: {name: "web"}}' |
    jq ".spec = {size: 1, provider: {type: \"exec\", name: \"cloud\", timeout: \"60s\"}, $1}" | kubectl apply -f -
}

# It fails unless the pool is ready with one machine.
pool-machine() {
  field nodepool/web .status | jq -ern 'input | select(.state == "Ready").machines | select(length == 1)[0].name'
}

cloud-machines() { /opt/providers/cloud/list; }
