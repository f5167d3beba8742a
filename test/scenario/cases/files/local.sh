# local-up [FLAGS] starts a local cluster on this machine.
local-up() { triarch up --data-dir data --runtime hollow --no-system-packages --detach "$@"; }
local-down() { triarch down --data-dir data "$@"; }

# kill-process PATTERN kills the supervised process with such a name.
kill-process() { kill -9 $(status "first(.processes[] | select(.name | test(\"$1\"))).pid"); }

kill-supervisor() {
  local pid=$(jq .supervisor.pid data/run/processes.json)
  kill -9 $pid && tail --pid=$pid -f /dev/null
}

# rejection PATH [CURL FLAGS] prints the code, reason and message of the Status that the first server responds with.
# PATH is below the default namespace. The client has the certificate $AS, or none if that is empty.
rejection() {
  local pair=${AS-data/pki/admin}
  curl -sS --cacert data/pki/ca.crt ${pair:+--cert $pair.crt --key $pair.key} -w '%{http_code}' \
    "https://127.0.0.1:6444/api/v1/namespaces/default/$1" "${@:2}" |
    jq -er 'select([.apiVersion, .kind, .status, .code] == ["v1", "Status", "Failure", input]) |
      "\(.code) \(.reason) \(.message)"'
}
