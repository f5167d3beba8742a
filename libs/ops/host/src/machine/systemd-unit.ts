import type { HostRole } from "@triarch/host-plan";

/** The unit that runs a server or an agent. It uses no mount namespace: Docker must see the kubelet's mounts. */
export function systemdUnit({
  role,
  command,
  needsDocker,
}: {
  readonly role: HostRole;
  readonly command: readonly string[];
  readonly needsDocker: boolean;
}): string {
  const dependencies = `network-online.target${needsDocker ? " docker.service" : ""}`;
  // systemd expands variables in the arguments, but not in the program's path.
  const words = command.map((word, i) => quote(i === 0 ? word : word.replaceAll("$", "$$$$")));
  return `[Unit]
Description=triarch ${role}
Wants=${dependencies}
After=${dependencies} time-sync.target
StartLimitIntervalSec=0

[Service]
Type=exec
ExecStart=${words.join(" ")}
CacheDirectory=triarch
Environment=NODE_COMPILE_CACHE=%C/triarch
Restart=on-failure
RestartSec=2
RestartPreventExitStatus=2
KillMode=mixed
OOMPolicy=continue
TimeoutStopSec=90
LimitNOFILE=1048576
TasksMax=infinity

[Install]
WantedBy=multi-user.target
`;
}

/** systemd reads JSON's string escapes; a percent sign starts a specifier. */
function quote(word: string): string {
  return /^[\w/.=:-]+$/.test(word) ? word : JSON.stringify(word).replaceAll("%", "%%");
}
