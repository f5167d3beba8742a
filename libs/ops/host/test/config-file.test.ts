import { homedir } from "node:os";
import { join } from "node:path";
import t, { type Test } from "tap";
import { systemPlatform as platform } from "@triarch/platform";
import { hostOptions, readConfigFile } from "../src/index.ts";

async function optionsOf(t: Test, content: string) {
  const config = join(t.testdir({ "config.yaml": content }), "config.yaml");
  return hostOptions("server", { config }, await readConfigFile(config, { platform }), { platform });
}

t.test("booleans and null mean what YAML says", async (t) => {
  const options = await optionsOf(t, "cluster-init: TRUE\nworker: False\nzone: null\njoin: ~\ntls-san: ~\n---\n");
  t.has(options, { clusterInit: true, joinUrl: undefined });
  t.strictSame(options.settings, { worker: "false", zone: "", "tls-san": [] });
});

t.test("other values stay as they were typed", async (t) => {
  const { settings } = await optionsOf(t, "name: 0600\nzone: 1.10\ntls-san: [True, 1e3]\nport: 7443\n");
  t.strictSame(settings, { name: "0600", zone: "1.10", "tls-san": ["True", "1e3"], port: "7443" });
});

t.test("a syntax error is a usage error that does not quote the token", async (t) => {
  const message = /config\.yaml: not valid YAML at line \d, column \d+: [a-z, ]+$/;
  await t.rejects(optionsOf(t, 'token: "SECRET\n'), { failure: { code: "usage" }, message });
});

t.test("the forms that k3s accepts", async (t) => {
  const lines = [
    "cluster-init: on",
    "worker: yes",
    "allow-faults: No",
    "cluster-cidr: [10.42.0.0/16, 'fd00:42::/56']",
    "load-balancer-pool: [192.0.2.200-192.0.2.210, 198.51.100.0/28]",
    "pod-client-cidrs: [192.0.2.0/24]",
    "node-label: a=b,c=d",
    "default-local-storage-path: ~/volumes",
    "data-dir: ~/data",
  ];
  const options = await optionsOf(t, lines.join("\n"));
  t.has(options, { clusterInit: true, dataDir: join(homedir(), "data") });
  t.strictSame(options.settings, {
    worker: "true",
    "allow-faults": "false",
    "cluster-cidr": "10.42.0.0/16,fd00:42::/56",
    "load-balancer-pool": "192.0.2.200-192.0.2.210,198.51.100.0/28",
    "pod-client-cidrs": "192.0.2.0/24",
    "node-label": ["a=b", "c=d"],
    "default-local-storage-path": join(homedir(), "volumes"),
  });
});

t.test("a folder named ~ that an earlier version made stays in use", async (t) => {
  const folder = t.testdir({ "config.yaml": "data-dir: ~/data", "~": { data: {} } });
  const config = join(folder, "config.yaml");
  const { dataDir } = hostOptions("server", { config }, await readConfigFile(config, { platform }), { platform });
  t.equal(dataDir, join(folder, "~/data"));
});
