/**
 * A command that stands for one run of a host's unit: it prints that run's journal, exits when the run ends, and stops
 * the unit on SIGTERM. It installs or starts the unit, unless systemd has started it already.
 */
export function serviceCommand(role: string, flags: readonly string[]): string[] {
  const script = `unit=triarch-$0.service
    trap 'systemctl stop $unit; exit' TERM
    if [ $# = 0 ] && [ -e /etc/systemd/system/$unit ]; then
      systemctl start --no-block $unit
    else
      triarch service install $0 "$@" --wait 0
    fi
    # A run that fails at once may be over before its main process is seen.
    while eval "$(systemctl show -p MainPID,InvocationID,ActiveState,Job $unit)"; [ $MainPID = 0 ]; do
      [ $ActiveState = activating ] || [ -n "$Job" ] || break
      sleep 0.2
    done
    journalctl --follow --no-tail --output=cat _SYSTEMD_INVOCATION_ID=$InvocationID &
    trap "kill $! 2> /dev/null" EXIT
    [ $MainPID = 0 ] || tail --pid=$MainPID --follow --sleep-interval=0.2 /dev/null
    # For its last lines.
    sleep 1`;
  return ["bash", "-ec", script, role, ...flags];
}
