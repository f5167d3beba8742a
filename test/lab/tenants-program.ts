// Runs the tenants' workload with real containers, from a network namespace that reaches the lab's machines.
// Usage: node tenants-program.ts KUBECONFIG MINUTES. It prints the number of tenants.
import { seededRng, systemClock } from "@triarch/base";
import { kubeClientFromFile } from "@triarch/client";
import { localImage } from "@triarch/machine";
import { systemPlatform as platform } from "@triarch/platform";
import { runTenants } from "../support/tenants.ts";

const [kubeconfig = "", minutes] = process.argv.slice(2);
const endMs = performance.now() + Number(minutes) * 60_000;
const client = await kubeClientFromFile(
  kubeconfig,
  { clock: systemClock, rng: seededRng(1), userAgent: "tenants" },
  { platform },
);
const count = await runTenants({
  client,
  prefix: "tenant",
  atOnce: 10,
  podsEach: 10,
  container: { image: localImage, command: ["httpd", "-f", "-p", "8080"] },
  awaits: "readyReplicas",
  continues: () => performance.now() < endMs,
});
console.log(count);
await client.close();
