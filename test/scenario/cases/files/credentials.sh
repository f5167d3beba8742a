# Keys and certificates, and requests that use them. `awk 1` adds the final newline that a PEM file may lack.

# secret-value NAME [KEY]
secret-value() { field "secret/$1" ".data.${2:-password}" | base64 -d; }

# The digest of each public key in the certificates on standard input.
pins() {
  local certificates; certificates=$(cat)
  for i in $(seq "$(grep -c BEGIN <<< "$certificates")"); do
    awk "/BEGIN/ { n++ } n == $i" <<< "$certificates" | openssl x509 -noout -pubkey | sha256sum | cut -c -16
  done | grep .
}

ca-pins() { awk 1 data/pki/{ca,etcd-ca,peer-ca,front-proxy-ca}.crt | pins; }

# pem-of KUBECONFIG prints its CAs between its certificate and its key, for curl's --cert and --cacert.
pem-of() {
  for name in client-certificate certificate-authority client-key; do
    kubectl --kubeconfig "$1" config view --raw -o "jsonpath={..$name-data}" | base64 -d | awk 1
  done
}

# store-pem-of PEM SERVER obtains a certificate for the etcd port, as a command with --kubeconfig does.
store-pem-of() {
  openssl req -new -newkey ec -pkeyopt group:P-256 -nodes -subj /CN=triarch-admin -keyout store.key |
    jq -Rs '{csrPem: .}' | curl -fsS --cacert "$1" --cert "$1" --json @- "https://$2:6444/v1/access" |
    jq -r '.certificatePem, .etcdCaPem'
  cat store.key
}

# Each prints the HTTP status, or 000 if the connection fails: code-with PEM URL [FLAGS], token-code TOKEN SERVER [CA]
https-code() { curl -s -m 10 -o /dev/null -w '%{http_code}\n' "https://$1" "${@:2}" || true; }
code-with() { https-code "${@:2}" --cacert "$1" --cert "$1"; }
token-code() { https-code "$2:6443/api" --oauth2-bearer "$1" --cacert "${3:-data/pki/ca.crt}"; }

# port-codes PEM SERVER tries the API and the supervisor.
port-codes() { code-with "$1" "$2:6443/api"; code-with "$1" "$2:6444/v1/peers" --json {}; }

# hold-open PEM URL keeps an HTTP/2 connection. PEM.held gets the status of a request on it, and later "closed".
hold-open() {
  /usr/lib/triarch/bin/node -e '
    const [pem, url] = [fs.readFileSync(process.argv[1]), new URL(process.argv[2])];
    const session = http2.connect(url, { ca: pem, cert: pem, key: pem }).on("error", () => {});
    session.on("close", () => console.log("closed")).request({ ":path": url.pathname + url.search })
      .on("error", () => {}).on("response", (headers) => console.log(headers[":status"])).resume();
  ' "$1" "https://$2" &> "$1.held" &
  until [ -s "$1.held" ]; do sleep 0.2; done
}

# await-expiry NAME returns once the present certificate of that name has expired.
await-expiry() {
  local end; end=$(openssl x509 -in "data/pki/$1.crt" -noout -enddate | cut -d= -f2 | date -f - +%s)
  while ((EPOCHSECONDS <= end + 1)); do sleep 1; done
}

# use-every-component NAME needs the controllers, the scheduler, and both directions between API server and kubelet.
use-every-component() {
  kubectl create deployment "$1" --image=x
  kubectl rollout status "deployment/$1" --timeout=60s
  kubectl logs "deployment/$1"
}
