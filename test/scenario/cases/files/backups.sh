# s3 METHOD PATH [CURL FLAGS] sends a request to the S3 server.
s3() {
  local user endpoint=${S3%% *}
  user=$(sed -n 's/.* = //p' /etc/triarch/s3 | tr -d '\r' | paste -sd:)
  curl -sS --fail-with-body --aws-sigv4 aws:amz:us-east-1:s3 --user "$user" \
    -H "x-amz-content-sha256: UNSIGNED-PAYLOAD" -X "$1" "${endpoint#*=}/$2" "${@:3}"
}

# elements NAME prints the text of those XML elements.
elements() { grep -oP "(?<=<$1>)[^<]*"; }

# items COMMAND... prints the values of the ConfigMaps item-* that `kubectl get` or `triarch snapshot get` finds.
items() {
  "$@" configmaps -n model -o json |
    jq -cS '[.items[] | {key: .metadata.name, value: .data.value} | select(.key | test("^item-"))] | from_entries'
}

# change-items ADDRESS... changes one item at a time, until the file `enough` exists. For each, `writes` gets a line:
# the revision or 0 for a deletion, the milliseconds at its start and at its acknowledgement, and all items after it.
change-items() {
  local servers=("$@") state={} count=0 name method accepted started
  until [ -e enough ]; do
    name=item-$((RANDOM % 12)) method=PATCH accepted='200|201' started=$(date +%s%3N) count=$((count + 1))
    local body=(-H content-type:application/apply-patch+yaml
      -d "{apiVersion: v1, kind: ConfigMap, metadata: {name: $name}, data: {value: v$count}}")
    if ((RANDOM % 4 == 0)); then method=DELETE accepted='200|404' body=(); fi
    until curl -s -m 3 --cacert /shared/ca.crt --cert /shared/admin.crt --key /shared/admin.key -o response \
      "https://${servers[RANDOM % $#]}:6443/api/v1/namespaces/model/configmaps/$name?fieldManager=model" \
      -X $method "${body[@]}" -w '%{http_code}' | grep -qE $accepted; do sleep 0.1; done
    local acknowledged=$(date +%s%3N) revision=0 change="del(.\"$name\")"
    [ $method = DELETE ] || revision=$(jq -r .metadata.resourceVersion response) change=".\"$name\"=\"v$count\""
    state=$(jq -cS "$change" <<< "$state")
    echo "$revision $started $acknowledged $state" >> writes
  done
}

forty-more-writes() { head -40 <(tail -n 0 -F writes 2>&-); }
