import t from "tap";
import { delegatedAuth, kubeletAttributes } from "@triarch/auth";
import { FakeClock } from "@triarch/test-support";

const attributes = (path: string) => kubeletAttributes({ nodeName: "n1", method: "GET", path });
const metrics = attributes("/metrics/resource");

t.test("kubelet paths map to node subresources", async (t) => {
  t.match(metrics, { verb: "get", subresource: "metrics", name: "n1" });
  t.match(attributes("/exec/a/b/c"), { verb: "create", subresource: "proxy" });
});

t.test("reviews are cached for a limited time and fail closed", async (t) => {
  const clock = new FakeClock();
  let status: object | undefined = { authenticated: true, user: { username: "jo" }, allowed: true };
  const check = delegatedAuth({
    clock,
    post: () => (status === undefined ? Promise.reject(new Error("down")) : Promise.resolve({ status })),
  });
  const bearer = { certificate: undefined, authorization: "Bearer a" };
  t.match(await check({ ...bearer, authorization: undefined }, metrics), { code: 401 });
  t.match(await check(bearer, metrics), { allowed: true, user: { name: "jo" } });
  status = {};
  t.match(await check(bearer, attributes("/pods")), { code: 403 });
  t.match(await check({ ...bearer, authorization: "Bearer b" }, metrics), { code: 401 });
  status = undefined;
  t.match(await check(bearer, metrics), { allowed: true });
  clock.advance(120_000);
  t.match(await check(bearer, metrics), { code: 500 });
});
