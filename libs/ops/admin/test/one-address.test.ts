import { join } from "node:path";
import t from "tap";
import { renderKubeconfig } from "@triarch/client";
import { systemPlatform as platform } from "@triarch/platform";
import { backendsOf } from "../src/proxy/membership.ts";
import { startProxy } from "../src/index.ts";
import { virtualIpProblems } from "../src/status/virtual-ip.ts";

t.test("the proxy drops a former member, and keeps an address that never was one", async (t) => {
  t.strictSame(backendsOf(["a", "public"], { current: [], everSeen: new Set() }), ["a", "public"]);
  t.strictSame(backendsOf(["a", "public"], { current: ["b"], everSeen: new Set(["a", "b"]) }), ["b", "public"]);
});

t.test("the proxy rejects a kubeconfig that is missing or points at the proxy", async (t) => {
  const server = "https://localhost:7443";
  const access = { servers: [server], insecureSkipTlsVerify: false };
  const folder = t.testdir({ own: renderKubeconfig({ cluster: "c", user: "u" }, server, access) });
  const start = (name: string) =>
    startProxy({ kubeconfig: join(folder, name), port: 7443, onEvent: () => undefined }, { platform });
  await t.rejects(start("own"), { message: /points at https:\/\/127.0.0.1:7443 itself/ });
  await t.rejects(start("missing"), { message: /cannot use .*missing/ });
});

t.test("status reports a virtual IP without exactly one holder", async (t) => {
  const messages = (holders: string[], hasQuorum: boolean, failures: string[] = []) =>
    virtualIpProblems({ address: "192.0.2.9", holders, failures }, hasQuorum).map(({ message }) => message);
  t.strictSame(messages(["s1"], true), []);
  t.strictSame(messages([], false), []);
  t.strictSame(messages([], true, ["s1 cannot"]), ["s1 cannot", "no server holds the virtual IP 192.0.2.9"]);
  t.strictSame(messages(["s1", "s2"], true), ["s1 and s2 hold the virtual IP 192.0.2.9"]);
});
