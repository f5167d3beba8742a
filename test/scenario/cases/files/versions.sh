host-versions() { kubectl get hosts -o json | jq -r '.items[].status.version'; }

# install-later MINORS replaces the package's files with those of a version that is so many minor versions later, and
# prints it. The chunks get new names, so none of the previous version remains.
install-later() (
  cd /usr/lib/triarch
  [ -e built ] || { mkdir built && mv dist package.json built; }
  built=$(jq -r .version built/package.json)
  later=$(jq -r ".version | split(\".\") | .[1] |= tonumber + $1 | .[2] = 0 | join(\".\")" built/package.json)
  rm -rf dist
  tar -cC built . | tar -x --transform "s/dist.chunk-/&$later-/"
  sed -Ei "s/chunk-([A-Z0-9]{8}\.js)/chunk-$later-\1/g; s/\"${built//./\\.}\"/\"$later\"/g" dist/*.js package.json
  echo "$later"
)

# lead NAME also waits until that server runs the cluster's operations.
lead() { triarch move-leader "$1" && kubectl wait cluster/default "--for=jsonpath={.status.leader}=$1"; }
