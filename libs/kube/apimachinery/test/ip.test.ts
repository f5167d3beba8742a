import { isIPv4, isIPv6 } from "node:net";
import * as fc from "fast-check";
import t from "tap";
import { addressBits, containsAddress, formatIp, isIpv4, isIpv6, parseIpRange, subnetsOf } from "../src/net/ip.ts";

t.test("validity and canonical form agree with Node's", async (t) => {
  const pieces = fc.array(fc.constantFrom(":", "::", "1:", "0:", "ffff:", "1", "00001", "1.2.3.4", ".", "01"), {
    maxLength: 12,
  });
  const inputs = await fc.sample(
    fc.oneof(
      fc.ipV4Extended(),
      fc.ipV6(),
      pieces.map((parts) => parts.join("")),
    ),
    { seed: 1, numRuns: 5_000 },
  );
  t.strictSame(
    inputs.filter((input) => isIpv4(input) !== isIPv4(input) || isIpv6(input) !== isIPv6(input)),
    [],
  );
  t.strictSame(
    inputs.filter(isIpv6).filter((ip) => `[${formatIp("IPv6", addressBits(ip))}]` !== new URL(`http://[${ip}]`).host),
    [],
  );
});

t.test("ranges and subnets", async (t) => {
  t.strictSame([...subnetsOf(parseIpRange("10.0.1.7/23")!, 24)], ["10.0.0.0/24", "10.0.1.0/24"]);
  t.strictSame([...subnetsOf(parseIpRange("fd00::/63")!, 64)], ["fd00::/64", "fd00:0:0:1::/64"]);
  t.strictSame([...subnetsOf(parseIpRange("10.0.0.0/25")!, 24)], []);
  t.strictSame(
    ["10.0.0.255", "10.0.1.0", "::a00:1", "x"].map((ip) => containsAddress("10.0.0.0/24", ip)),
    [true, false, false, false],
  );
  t.equal(parseIpRange("10.0.0.0/33"), undefined);
});
