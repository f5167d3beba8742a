import t from "tap";
import { ApiFailover } from "../src/api-failover.ts";

const slices = [
  {
    addressType: "IPv6",
    ports: [{ port: 6443 }],
    endpoints: ["2001:db8::1", "2001:db8::2"].map((ip) => ({ addresses: [ip] })),
  },
];
const [first, second] = ["https://[2001:db8::1]:6443", "https://[2001:db8::2]:6443"];

function usableWithout(...unhealthy: string[]) {
  const failover = new ApiFailover({ servers: () => unhealthy.map((url) => ({ url, healthy: false })) });
  return failover.usable(slices).flatMap(({ endpoints }) => endpoints?.flatMap(({ addresses }) => addresses));
}

t.test("an unhealthy server gets no new connections, unless it is the last", async (t) => {
  t.same(usableWithout(first), ["2001:db8::2"]);
  t.same(usableWithout(first, second), ["2001:db8::1", "2001:db8::2"]);
  t.same(usableWithout("https://[2001:db8::1]:7443", "https://api.example"), ["2001:db8::1", "2001:db8::2"]);
});

t.test("only a server that is still lost loses its connections, once", async (t) => {
  const failover = new ApiFailover({ servers: () => [] });
  for (const url of [first, second]) failover.observe({ url, kind: "lost" });
  failover.observe({ url: second, kind: "healthy" });
  failover.observe({ url: second, kind: "unhealthy" });
  t.same(failover.takeLost(), [{ ip: "2001:db8::1", port: 6443 }]);
  t.same(failover.takeLost(), []);
});
