import t from "tap";
import type { Pod, Service, ServicePort } from "@triarch/apimachinery";
import { planEndpoints, planEndpointSlices, planMirroredSlices, TooManyPortsError } from "@triarch/reconcile";

const many = <T>(count: number, itemOf: (index: number) => T): T[] =>
  Array.from({ length: count }, (_, i) => itemOf(i));
const serviceOf = (ports: readonly ServicePort[]): Service => ({ spec: { selector: { app: "a" }, ports } });
const podOf = (index: number, containerPort: number): Pod => ({
  metadata: { name: `p${index}`, labels: { app: "a" } },
  spec: { containers: [{ name: "c", ports: [{ name: "web", containerPort }] }] },
  status: { podIP: `10.0.0.${index}` },
});

t.test("a Service's ports are resolved once for all pods that number them alike", async (t) => {
  let reads = 0;
  const port = {
    port: 80,
    get targetPort(): string {
      reads += 1;
      return "web";
    },
  };
  const pods = many(100, (i) => podOf(i, 8_080 + (i % 2)));
  const { create } = planEndpointSlices(serviceOf([port]), pods, new Map(), []);
  t.same(
    create.map(({ ports, endpoints }) => [ports?.[0]?.port, endpoints?.length]),
    [
      [8_080, 50],
      [8_081, 50],
    ],
  );
  t.equal(planEndpoints(serviceOf([port]), pods, undefined).kind, "create");
  t.ok(reads < 10, `${reads} reads`);
});

t.test("ports times numberings are bounded", async (t) => {
  const service = serviceOf(many(1_001, (i) => ({ name: `p${i}`, port: i + 1, targetPort: i === 0 ? "web" : i })));
  t.throws(
    () =>
      planEndpointSlices(
        service,
        many(100, (i) => podOf(i, i + 1)),
        new Map(),
        [],
      ),
    TooManyPortsError,
  );
});

t.test("mirrors find their slices by their ports, in any order", async (t) => {
  const endpoints = { subsets: many(50, (i) => ({ addresses: [{ ip: "10.0.0.1" }], ports: [{ port: i + 1 }] })) };
  const present = planMirroredSlices({}, endpoints, []).create.toReversed();
  t.equal(present.length, 50);
  t.same(planMirroredSlices({}, endpoints, present), { create: [], update: [], remove: [] });
});
