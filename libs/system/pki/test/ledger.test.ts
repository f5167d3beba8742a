import t from "tap";
import { seededRng } from "@triarch/base";
import {
  createCa,
  crossSign,
  dayMs,
  issueCertificate,
  mergeLedgers,
  publicKeyPin,
  revokedSerials,
  successorOf,
  usableKubeconfigs,
  type LedgerEntry,
} from "../src/index.ts";

const entry = (id: string, rest: Partial<LedgerEntry> = {}): LedgerEntry => ({
  id,
  user: "u",
  groups: [],
  issuedAtMs: 0,
  expiresAtMs: dayMs,
  issuerPin: "",
  ...rest,
});

t.test("copies merge in any order, and no revocation is undone", async (t) => {
  for (let seed = 0; seed < 50; seed++) {
    const rng = seededRng(seed);
    const pick = (count: number): number => rng.int(count);
    const copy = () =>
      Array.from({ length: pick(6) }, () => entry(String(pick(5)), pick(2) === 0 ? {} : { revokedAtMs: pick(3) }));
    const [a, b, c] = [copy(), copy(), copy()];
    const merged = mergeLedgers([mergeLedgers([a, b], 0), c], 0);
    t.same(
      [merged, revokedSerials(merged)],
      [mergeLedgers([mergeLedgers([c, b], 0), a, a], 0), revokedSerials([...a, ...b, ...c])],
      `seed ${seed}`,
    );
  }
});

t.test("a revocation covers every renewal, and outlasts a clock that is ahead", async (t) => {
  const family = [entry("a"), entry("b", { renews: "a", issuedAtMs: 1 }), entry("c", { renews: "a", issuedAtMs: 2 })];
  t.match(usableKubeconfigs(family, 0), [{ id: "c" }]);
  const revoked = mergeLedgers([family, [entry("b", { renews: "a", revokedAtMs: 1 })], [entry("d")]], 0);
  t.same(revokedSerials(revoked), ["a", "b", "c"]);
  t.same(revokedSerials(mergeLedgers([revoked], 10 * dayMs)), ["a", "b", "c"]);
});

t.test("only a chain of cross-certificates leads from a pin to another CA", async (t) => {
  const validity = { nowMs: Date.now(), validityDays: 1 };
  const create = (commonName: string) => createCa({ commonName, ...validity });
  const [old, next, unrelated] = [await create("old"), await create("next"), await create("stranger")];
  const pin = publicKeyPin(old.certificatePem);
  const succession = {
    formerPem: old.certificatePem,
    crossPem: await crossSign(old, next.certificatePem, validity.nowMs),
  };
  t.equal(
    successorOf(pin, next.certificatePem + unrelated.certificatePem, [succession])?.trim(),
    next.certificatePem.trim(),
  );
  t.equal(successorOf(pin, unrelated.certificatePem + old.certificatePem, [succession]), undefined);
  const foreign = {
    formerPem: old.certificatePem,
    crossPem: await crossSign(unrelated, next.certificatePem, validity.nowMs),
  };
  t.equal(successorOf(pin, next.certificatePem, [foreign]), undefined);
  const { certificatePem: leaf } = await issueCertificate(old, { commonName: "node", usages: ["server"], ...validity });
  t.equal(successorOf(pin, leaf, [{ formerPem: old.certificatePem, crossPem: leaf }]), undefined);
});
