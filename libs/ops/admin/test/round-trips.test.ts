import t from "tap";
import { describeRoundTrips, roundTripsOf, timingWarnings } from "../src/status/round-trips.ts";

const s1 = { name: "s1", roundTripsMs: { s2: 0.42, s3: 81 } };
const s2 = { name: "s2", roundTripsMs: { s1: 3, s3: 150.4 } };

t.test("each pair is shown once, also if only one of them has measured it", async (t) => {
  const members = [{ name: "s4" }, { name: "s3", roundTripsMs: { s1: 80 } }, s2, s1];
  t.equal(describeRoundTrips(roundTripsOf(members)), "s1 to s2 0.4 ms, s1 to s3 80 ms, s2 to s3 150 ms");
  t.strictSame(timingWarnings(members), []);
});

t.test("the timing does not fit a very long round trip", async (t) => {
  t.match(timingWarnings([{ name: "s1", roundTripsMs: { s2: 620 } }, { name: "s2" }]), [/400 ms.* s1 to s2 620 ms/]);
  t.strictSame(timingWarnings([s1, s2]), []);
});
