// Addresses of 127.0.0.0/8 are this machine's, and those of 203.0.113.0/24 are not.
import type { NetworkInterfaceInfo } from "node:os";
import t from "tap";
import { systemPlatform } from "@triarch/platform";
import { checkAccidentalMove } from "../src/migrations/accidental-move.ts";
import { nextHistory, withoutAddress } from "../src/run/enroll/host-address.ts";

const seen = { moves: 0, isLocal: true, former: [] };

t.test("a later --bind-address moves the host, or is rejected", async (t) => {
  const requested = async (spec: object, settings: Record<string, string>) => {
    const host = { address: "127.0.0.2", settings: {}, addressHistory: seen, ...spec };
    return (await withoutAddress(systemPlatform, host, settings)).requested;
  };
  const bind = { "bind-address": "127.0.0.3" };
  t.equal(await requested({}, bind), "127.0.0.3");
  t.equal(await requested({ address: "203.0.113.1" }, bind), "127.0.0.3", "also from an address that is gone");
  t.equal(await requested({}, { "bind-address": "0.0.0.0" }), undefined);
  t.equal(await requested({}, { ...bind, "advertise-address": "127.0.0.2" }), undefined, "both are named");
  t.equal(await requested({ settings: bind }, bind), undefined, "it is not new");
  t.equal(await requested({ address: "203.0.113.1", addressHistory: undefined }, bind), undefined, "behind NAT");
  const left = { addressHistory: { ...seen, moves: 1, former: ["203.0.113.1"] } };
  t.equal(await requested(left, { "bind-address": "203.0.113.1" }), undefined, "a file names an address that it left");
  await t.rejects(requested({}, { "bind-address": "203.0.113.1" }), /not an address of this machine/);
});

t.test("a move by 0.4.0 is reported once the former address is back, until the operator decides", async (t) => {
  const addressHistory = { moves: 1, isLocal: true, former: ["10.0.0.2"] };
  const moved = { role: "server", address: "203.0.113.2", addressHistory, settings: {} } as const;
  const found = (spec: object, addresses: Record<string, string[]>, hasUnit = false) => {
    const entries = Object.entries(addresses).map(([name, all]) => [name, all.map((address) => ({ address }))]);
    const interfaces = Object.fromEntries(entries) as Record<string, NetworkInterfaceInfo[]>;
    return checkAccidentalMove(
      { ...moved, ...spec },
      { os: { networkInterfaces: () => interfaces }, files: { existsSync: () => hasUnit } },
    );
  };
  const both = { public: ["203.0.113.2"], vpn: ["10.0.0.2"] };
  t.match(found({}, both), [{ result: "warning", remedy: "`triarch server --advertise-address 10.0.0.2`" }]);
  t.match(found({ settings: { "bind-address": moved.address } }, both), [{ remedy: "--bind-address 10.0.0.2" }]);
  t.match(found({}, both, true), [{ remedy: "`triarch service install server --advertise-address 10.0.0.2`" }]);
  t.same(found({}, { public: ["203.0.113.2"] }), [], "it is not back");
  t.same(found({}, { public: ["203.0.113.2", "10.0.0.2"] }), [], "the same interface");
  const request = await withoutAddress(systemPlatform, moved, { "advertise-address": moved.address });
  t.same(
    found({ addressHistory: nextHistory(addressHistory, request) }, both),
    [],
    "the operator has named the new one",
  );
});
