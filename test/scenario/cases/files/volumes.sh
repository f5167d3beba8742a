# For the workload of counter.yaml. The links `counter` and `filler` in the home folder lead to its volumes.
counter_log=/var/tmp/counter.log

violation() { echo "$*" >&2; return 1; }
kubelet-pid() { pgrep -f '^/usr/lib/triarch/.*/kubelet\.js '; }
counter-listing() { triarch volume list default/counter -o json | jq -rc "$1"; }
copy-times() { counter-listing ".history.copies[] | select(.kind == \"$1\") | .atMs"; }
iso-time() { date -u -d "@${1%???}.${1: -3}" +%FT%T.%3NZ; }

link-volumes() {
  for claim in counter filler; do ln -sfT "data/kubelet/local-path/$(field pvc/$claim .spec.volumeName)" $claim; done
}

# goes-on POD: its log gets three more lines within 15 s.
goes-on() {
  local log=/var/tmp/$1.log lines
  lines=$(wc -l <"$log")
  for _ in {1..75}; do
    (($(wc -l <"$log") < lines + 3)) || return 0
    sleep 0.2
  done
  violation "$1 does not run"
}

freezer-of() {
  local uid
  uid=$(field pods '.items[0].metadata.uid' -l "app=$1" --field-selector=status.phase=Running)
  echo "$(find /sys/fs/cgroup -type d -name "*pod${uid//-/_}.slice")/cgroup.freeze"
}

none-paused() { ! grep -rx 1 --include=cgroup.freeze /sys/fs/cgroup || violation "a pod is paused"; }

# has-writes FOLDER COUNT
has-writes() {
  for folder in a b; do
    (($2 == 0)) || (cd "$1/$folder" && seq "$2" | xargs cat) | cmp - <(seq "$2") || violation "$1/$folder lacks a write"
  done
  [ ! -e "$1/ballast.gz" ] || gzip --test "$1/ballast.gz"
}

# moment-of FOLDER prints the counter, if the files are as they were at one moment.
moment-of() {
  local count=0 a b
  [ ! -e "$1/counter" ] || count=$(<"$1/counter")
  a=$(find "$1" -path "$1/a/*" | wc -l) b=$(find "$1" -path "$1/b/*" | wc -l)
  ((count <= b && b <= a && a <= count + 1)) || violation "$1 is no moment: counter $count, a $a, b $b"
  has-writes "$1" "$count"
  echo "$count"
}

# writes-of FOLDER is for the copy of a failed capture, whose files were read one by one. Each folder must be whole up to
# the write that was in flight when it was read.
writes-of() {
  local count
  count=$({ ls "$1/a" | wc -l; ls "$1/b" | wc -l; } | sort -n | sed -n 1p)
  has-writes "$1" $((count - 1))
  echo $((count - 1))
}

# check-copies restores each listed copy that it has not yet restored, and keeps its counter in moments/KIND-TIME.
# Of a point and its saved copy, the command takes the point, so the saved one is checked once the point is gone.
check-copies() {
  local copies kind time count
  mkdir -p moments
  copies=$(counter-listing '.history | if .unknown != {} then error(.unknown | tostring) end
    | .copies | unique_by(.atMs)[] | "\(if .isPoint == false then "files" else .kind end) \(.atMs)"')
  while read -r kind time; do
    [ ! -e "moments/$kind-$time" ] || continue
    rm -rf restored
    triarch volume restore default/counter --to-time "$(iso-time "$time")" --to-dir restored </dev/null 2>&1 | tee restore.log
    if [ "$kind" = files ]; then
      grep -q 'no point' restore.log || violation "the restore does not say that $time is no point"
      count=$(writes-of restored/data)
    else
      count=$(moment-of restored/data)
    fi
    [ ! -e "moments/point-$time" ] || (($(<"moments/point-$time") == count)) || violation "$time differs from its point"
    echo "$count" >"moments/$kind-$time"
  done <<<"$copies"
}

# check-log: each start found whole files with every acknowledged write, or once those that a restore has asked for.
# It prints whether such a restore is outstanding.
check-log() {
  awk '
    function fail(why) { print "line " NR ", " $0 ": " why " after " last > "/dev/stderr"; exit 1 }
    BEGIN { last = 0; asked = -1 }
    $1 == "restore" { asked = $2 }
    $1 == "start" {
      if (!($2 <= $4 && $4 <= $3 && $3 <= $2 + 1)) fail("the files are no moment")
      if ($2 == asked) asked = -1
      else if ($2 < last || $2 > last + 1) fail("writes are lost")
      last = $2
    }
    $1 == "ack" && $2 != ++last { fail("there is a second writer") }
    END { print asked == -1 ? "served" : "outstanding" }' $counter_log
}

check-live() {
  local acknowledged
  acknowledged=$(awk '$1 == "ack" { last = $2 } END { print last }' $counter_log)
  (($(<counter/counter) >= acknowledged)) || violation "the counter is behind $acknowledged"
  has-writes counter "$acknowledged"
}

# is-idle: the interrupted command and its restore have ended and left nothing, and the pods run. It may be repeated.
is-idle() {
  flock -n command.lock true || violation "the command still runs: $(<command.log)"
  [ "$(counter-listing '.claims[0] | [.nodeState, .restore]')" = '["ready",null]' ] || violation "$(triarch volume list)"
  none-paused
  for folder in capture staged; do [ ! -e counter/../$folder/data ] || violation "$folder holds unfinished files"; done
  goes-on counter
  goes-on bystander
}

# keeps-promise: the live volume and every copy are right.
keeps-promise() {
  local requests
  requests=$(check-log)
  if [ "$requests" = outstanding ]; then
    [ "$(counter-listing '.claims[0].lastRestore.state')" = failed ] || violation "a restore is neither done nor failed"
    echo restore -1 >>$counter_log
  fi
  check-live
  check-copies
}

# hold-at PHASE starts a backup or a restore, and suspends the kubelet in that phase, so that the next accident meets it.
hold-at() {
  local kubelet work freezer timer
  kubelet=$(kubelet-pid) work=$(dirname "$(realpath counter)") freezer=$(freezer-of counter)
  exec {timer}<> <(:)
  for _ in {1..5}; do
    "start-$1"
    busybox renice -20 -p $$
    until [ -e command.ended ] || "is-in-$1"; do read -rt 0.002 -u "$timer" || true; done
    kill -STOP "$kubelet"
    busybox renice 0 -p $$
    ! "is-in-$1" || return 0
    release
    flock command.lock true
  done
  violation "the phase $1 was missed five times: $(<command.log)"
}

release() { kill -CONT "$(kubelet-pid)"; }

in-background() {
  rm -f command.ended
  setsid --fork flock command.lock sh -c '"$@"; touch command.ended' sh "$@" &>command.log </dev/null
}

start-pause() { in-background triarch volume backup default/counter; }
is-in-pause() { local state; read -r state <"$freezer" && [ "$state" = 1 ]; }

# New data makes the upload last.
start-save() {
  head -c 12M /dev/urandom | gzip -1 >counter/ballast.new
  sync counter/ballast.new
  mv counter/ballast.{new,gz}
  sync counter/
  start-pause
}
is-in-save() {
  local pid
  pid=$(pgrep -nx restic) && awk '$1 == "wchar:" { exit $2 < 2 ^ 20 }' "/proc/$pid/io" || { sleep 0.02; false; }
}

# It goes back to the newest moment, some writes later.
start-staging() {
  local time
  check-copies >/dev/null
  time=$(counter-listing '.history.copies | map(select(.isPoint != false))[0].atMs')
  goes-on counter
  echo restore "$(cat moments/*-"$time" | head -1)" >>$counter_log
  in-background triarch volume restore default/counter --to-time "$(iso-time "$time")" --yes
}
is-in-staging() { [ -e "$work/staged/data" ]; }

start-switch() { start-staging; }
is-in-switch() { compgen -G 'data/kubelet/local-path/.switching/pvc-*' >/dev/null; }

# fill-pool takes all of the pool's free space through another volume, and whatever it gains, until empty-pool.
take-space() {
  for size in 64M 4M 256K 4K; do
    while file=$(mktemp -p filler/) && fallocate -l $size "$file"; do :; done
  done
}
fill-pool() {
  : >/var/tmp/counter.errors
  take-space 2>/dev/null
  touch filling
  setsid --fork flock filling.lock bash -c '. /files/volumes.sh; while [ -e filling ]; do take-space; sleep 1; done' &>/dev/null
}
empty-pool() {
  rm filling
  flock filling.lock find filler/ -type f -delete
}

# gives-way: the pool has all that the disk can spare, the points are gone, and the writer gets ENOSPC. It may be repeated.
gives-way() {
  triarch volume list default/counter | grep 'pool full'
  [ -z "$(copy-times point)" ] || violation "points remain"
  grep -m 1 'No space left' /var/tmp/counter.errors
  ! grep -v 'No space left' /var/tmp/counter.errors || violation "the writer got another error"
  kubectl create configmap "written-$(date +%s%N)"
  none-paused
  goes-on bystander
}

# while-thawing POD COMMAND... runs the command while no pause of that pod lasts.
while-thawing() {
  local freezer timer command
  freezer=$(freezer-of "$1")
  exec {timer}<> <(:)
  "${@:2}" &
  command=$!
  busybox renice -20 -p $$
  while kill -0 $command 2>/dev/null; do
    echo 0 >"$freezer"
    read -rt 0.001 -u "$timer" || true
  done
  wait $command
}

# A capability is an extended attribute.
add-odd-files() (
  cd "$1"
  install -d -m 2750 -o 7 -g 8 folder
  install -m 4711 -o 5 -g 6 /usr/bin/true folder/program
  setcap cap_net_raw+p folder/program
  ln folder/program hard
  ln -s /etc/passwd outside
  mkfifo pipe
  echo x >$'new\nline'
  truncate -s 64M sparse
)

describe() (
  cd "$1"
  find . -mindepth 1 -printf '%p %y %m %U:%G %n %T@ %l\n' | sort
  find . -type f -exec sha256sum {} + | sort
  getcap folder/program
  stat -c '%n has %b blocks' sparse
)
