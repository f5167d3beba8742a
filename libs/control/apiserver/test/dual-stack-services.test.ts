import t from "tap";
import type { Service, ServiceSpec } from "@triarch/apimachinery";
import { startTestServer } from "./support/test-server.ts";

const server = await startTestServer({ serviceCidr: "10.96.0.0/16,fd00:96::/64" });
t.teardown(() => server.close());
const { call } = server;
const services = "/api/v1/namespaces/default/services";
const create = (name: string, spec: ServiceSpec) =>
  call("POST", services, {
    apiVersion: "v1",
    kind: "Service",
    metadata: { name },
    spec: { ports: [{ port: 80 }], ...spec },
  });
const patch = (name: string, spec: ServiceSpec) =>
  call("PATCH", `${services}/${name}`, { spec }, { "content-type": "application/merge-patch+json" });
const ipsOf = ({ text }: { text: string }): readonly string[] => (JSON.parse(text) as Service).spec?.clusterIPs ?? [];

t.test("a Service gets an address in each of its families", async (t) => {
  t.match(ipsOf(await create("both", { ipFamilyPolicy: "PreferDualStack", ipFamilies: ["IPv6"] })), [
    /^fd00:96::/,
    /^10\.96\./,
  ]);
  const single = ipsOf(await create("web", {}));
  const [primary, secondary = ""] = ipsOf(await patch("web", { ipFamilyPolicy: "RequireDualStack" }));
  t.same([primary], single);
  t.match(secondary, /^fd00:96::/);

  const rival = { ipFamilyPolicy: "RequireDualStack", clusterIP: "10.96.0.50", clusterIPs: ["10.96.0.50", secondary] };
  t.match((await create("rival", rival)).text, /already allocated/);
  t.equal((await create("rival", { clusterIP: secondary.toUpperCase() })).statusCode, 422, "also in another spelling");
  t.same(ipsOf(await patch("web", { ipFamilyPolicy: "SingleStack" })), single);
  t.same(ipsOf(await create("rival", rival)), rival.clusterIPs, "the downgrade and the failed create released theirs");
});
