import t from "tap";
import type { StoreClient } from "@triarch/etcd-server";
import { FakeClock } from "@triarch/test-support";
import { memberCheck } from "../src/server/member-check.ts";
import { StartupChecks } from "../src/server/startup-checks.ts";

t.test("the server is not live while its member is silent", async (t) => {
  const response = Promise.withResolvers<Awaited<ReturnType<StoreClient["status"]>>>();
  const state = { requests: 0 };
  const clock = new FakeClock();
  const status = () => ((state.requests += 1), response.promise);
  const etcd = memberCheck({ status }, clock);
  t.equal(etcd.check(), undefined);
  clock.advance(11_000);
  t.match(etcd.check(), /does not respond/);
  response.reject(new Error("an error is a response"));
  await response.promise.catch(() => undefined);
  t.equal(etcd.check(), undefined);
  await response.promise.catch(() => undefined);
  etcd.check();
  t.equal(state.requests, 2, "one request in each second");
});

t.test("a post-start hook passes when its step has finished", async (t) => {
  const startup = new StartupChecks();
  const passing = () => startup.checks().flatMap((check) => (check.check() === undefined ? [check.name] : []));
  await t.rejects(startup.track("caches", Promise.reject(new Error("no quorum"))));
  await startup.track("roles", Promise.resolve());
  t.same(passing(), ["poststarthook/rbac/bootstrap-roles"]);
});
