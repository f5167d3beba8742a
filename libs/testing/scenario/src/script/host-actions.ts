// The actions that make, start and stop hosts. `site.hosts` has those that the checks expect in the cluster.
import type { Host } from "../site/host.ts";
import type { Site } from "../site/site.ts";
import { oneOf, onEach, onEachNew, type Act } from "./words.ts";

const versions = ["released", "current", "next"] as const;

function firstFlags(site: Site, { role }: Host): string[] {
  return role === "server" ? site.serverFlags : site.runtimeFlags;
}

export const hostActions: Readonly<Record<string, Act>> = {
  boot: onEachNew(async () => undefined),

  init: onEachNew(async (host, flags, { site }) => {
    await host.start("--cluster-init", ...firstFlags(site, host), ...flags);
    site.hosts.add(host);
    site.model.clusterId = (await host.status()).clusterId;
  }),

  join: onEachNew(async (host, flags, { site }) => {
    const { server } = site;
    await host.machine.write("token", await server.query("token", "create", "--role", host.role));
    await host.start("--join", server.machine.address, "--token-file=token", ...firstFlags(site, host), ...flags);
    site.hosts.add(host);
  }),

  start: onEach(async (host, flags, { site }) => {
    await host.start(...flags);
    site.hosts.add(host);
  }),

  launch: onEach(async (host, flags) => host.launch(...flags)),

  stop: onEach(async (host) => {
    if (host.isRunning) return host.stop();
    // The run that was started has failed, and systemd keeps starting others.
    await host.shell(`systemctl stop triarch-${host.role}`, {});
  }),

  forget: onEach(async (host, _words, { site }) => void site.hosts.delete(host)),
  install: onEach((host, [version]) => host.machine.install(oneOf(version, versions))),
  image: async ({ site }, [version]) => void (site.model.version = oneOf(version, versions)),
};
