supervisor-pid() { jq -e .supervisor.pid data/run/processes.json; }
triarch-pids() { pgrep -f '^/usr/lib/triarch/'; }
guard-pids() { pgrep -f '/node-guard\.js '; }

# serve-in-shell [FLAGS] runs a server without a unit, and waits until it is ready. server.log ends with its exit code.
serve-in-shell() {
  rm -f server.log
  setsid --fork sh -c 'triarch server "$@"; echo exit $?' sh "$@" &>server.log
  until grep -q ' is ready' server.log; do sleep 0.5; done
}
