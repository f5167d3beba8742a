// A scheduled drill whose window is months away. No clock, leader or restore may start it, or lose its schedule.
import type { Host } from "../site/host.ts";
import type { Site } from "../site/site.ts";
import { demand, expect } from "../violation.ts";

const drillsPath = "/apis/triarch.dev/v1alpha1/drills";
const name = "leader-kill";
/** The leader looks at the schedules every 15 s. */
const planSeconds = 45;

interface Drill {
  readonly spec?: { readonly schedule?: string };
  readonly status?: { readonly nextWindow?: string; readonly lastWindow?: string };
}

export function scheduleDrill({ server, world }: Site): Promise<void> {
  const month = ((new Date(world.clock.nowMs()).getUTCMonth() + 6) % 12) + 1;
  const spec = { schedule: `0 3 1 ${month} *`, timeZone: "Europe/Berlin" };
  return server.ensure(drillsPath, { apiVersion: "triarch.dev/v1alpha1", kind: "Drill", metadata: { name }, spec });
}

export function checkDrill(site: Site): Promise<void> {
  return site.time.within(planSeconds, "status is true", async () => {
    const { status } = await site.server.api<Drill>("GET", `${drillsPath}/${name}`);
    demand(status?.lastWindow === undefined, "status is true", `a drill was due at ${status?.lastWindow}`);
    expect(Date.parse(status?.nextWindow ?? "") > site.world.clock.nowMs(), "the drill has no next window");
  });
}

export async function hasScheduledDrill(server: Host): Promise<boolean> {
  const { statusCode, text } = await server.request("GET", `${drillsPath}/${name}`);
  return statusCode === 200 && (JSON.parse(text) as Drill).spec?.schedule !== undefined;
}
