# only-address LINK ADDRESS/LENGTH GATEWAY replaces all addresses of the machine.
only-address() {
  printf '[Match]\nName=%s\n[Network]\nIPv6AcceptRA=no\nAddress=%s\nGateway=%s\n' "$@" >/etc/systemd/network/0.network
  sed -i '/^Address=/,$d' /etc/systemd/network/eth?.network
  networkctl reload
  until has-address "${2%/*}"; do sleep 0.2; done
}

has-address() { [ -n "$(ip address show to "$1" -tentative)" ]; }

# It fails unless exactly one server reports the virtual IP.
vip-holder() { status '.virtualIp.holders | select(length == 1)[0]' | grep .; }

servers-except() { printf '%s\n' s1 s2 s3 | grep -vx "$1"; }

api-endpoints() { kubectl get endpointslice kubernetes -o json | jq -r '[.endpoints[].addresses[0]] | sort[]'; }

# readyz ADDRESS succeeds only on a server with a quorum.
readyz() { curl -fsS --max-time 8 --cacert /shared/ca.crt "https://$1:6443/readyz"; }

# start-requests ADDRESS opens a new connection every 0.1 s, and records the time of each response.
start-requests() {
  touch requesting
  (
    flock 9
    while [ -e requesting ]; do
      { readyz "$1" >/dev/null && echo "$EPOCHREALTIME"; } &
      sleep 0.1
    done
    wait
  ) >served 2>failed 9>requests.lock &
  next-response
}

next-response() { timeout 60 tail -n 0 -f served | grep -q . || [ "${PIPESTATUS[1]}" = 0 ]; }

# It waits for one more response and for the requests in flight. It prints their errors and the longest gap.
stop-requests() {
  next-response
  rm requesting
  flock requests.lock cat failed
  jq -rs 'sort | [range(1; length) as $i | .[$i] - .[$i - 1]] | "gap: \(max) s"' served
}
