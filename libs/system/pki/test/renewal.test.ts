import { chmod, stat, writeFile } from "node:fs/promises";
import t from "tap";
import * as pki from "@triarch/pki";

const nowMs = Date.UTC(2026, 0, 1);
const ca = await pki.createCa({ commonName: "ca", nowMs, validityDays: 10 });
const request = {
  commonName: '#a "b"\\c',
  ipAddresses: ["::1"],
  usages: ["client"],
  nowMs,
  validityDays: 9_000 / pki.dayMs,
} as const;

t.test("a certificate is renewed when due, expired, damaged or short of a name", async (t) => {
  const folder = t.testdir();
  const ensure = (afterMs: number, dnsNames: string[] = []) =>
    pki.ensureCertificate(folder, "leaf", ca, { ...request, dnsNames, nowMs: nowMs + afterMs });
  const first = await ensure(0);
  t.same(await ensure(5_999), first);
  t.equal(pki.certificateExpiryMs((await ensure(6_000)).certificatePem), nowMs + 15_000);
  t.equal(pki.certificateExpiryMs((await ensure(60_000)).certificatePem), nowMs + 69_000);
  t.same(pki.certificateInfo((await ensure(60_000, ["new"])).certificatePem).dnsNames, ["new"]);
  await writeFile(pki.keyPairPaths(folder, "leaf").keyFile, "");
  t.ok(pki.isMatchingPair(await ensure(60_000)));
});

t.test("an expired CA does not sign, and is extended with the same key", async (t) => {
  const folder = t.testdir();
  const later = { ...request, nowMs: nowMs + 11 * pki.dayMs };
  await t.rejects(pki.issueCertificate(ca, later), /expired/);
  await pki.writeKeyPair(pki.keyPairPaths(folder, "ca"), ca);
  const renewed = await pki.ensureCa(folder, "ca", later);
  t.equal(pki.publicKeyPin(renewed.certificatePem), pki.publicKeyPin(ca.certificatePem));
  t.ok(pki.isIssuedBy((await pki.issueCertificate(renewed, later)).certificatePem, ca));
});

t.test("an interrupted replacement leaves the old pair or the new one", async (t) => {
  const paths = pki.keyPairPaths(t.testdir(), "leaf");
  const next = await pki.issueCertificate(ca, request);
  await pki.writeKeyPair(paths, ca);
  await writeFile(`${paths.certificateFile}.next`, next.certificatePem);
  t.same(await pki.readKeyPair(paths), ca);
  await writeFile(paths.keyFile, next.keyPem);
  t.same(await pki.readKeyPair(paths), next);
});

t.test("the signer, not the CSR, chooses the names", async (t) => {
  const names = { commonName: "root", organizations: ["system:masters"], dnsNames: ["a"], ipAddresses: ["10.0.0.1"] };
  const { csrPem, keyPem } = await pki.createCsr(names);
  t.same(await pki.parseCsr(csrPem), { ...names, otherNames: [] });
  const certificatePem = await pki.signCsr(ca, csrPem, request);
  t.ok(pki.isMatchingPair({ certificatePem, keyPem }));
  t.ok(pki.coversNames(certificatePem, request));
  t.ok(pki.coversNames(await pki.signApprovedCsr(ca, csrPem, request), names));
  await t.rejects(pki.parseCsr("nonsense"), /PKCS#10/);
});

t.test("the watcher skips a mismatched pair", async (t) => {
  const paths = pki.keyPairPaths(t.testdir(), "leaf");
  const next = await pki.issueCertificate(ca, request);
  await pki.writeKeyPair(paths, { ...ca, keyPem: next.keyPem });
  const [failed, changed] = [Promise.withResolvers<unknown>(), Promise.withResolvers<pki.KeyPair>()];
  const watcher = pki.watchKeyPair(paths, { intervalMs: 5, onChange: changed.resolve, onError: failed.resolve });
  const keepAlive = setTimeout(() => t.fail("timed out"), 20_000);
  t.match(String(await failed.promise), /does not match/);
  await pki.writeKeyPair(paths, next);
  t.same(await changed.promise, next);
  watcher.close();
  clearTimeout(keepAlive);
});

t.test("an existing directory is made private", async (t) => {
  const folder = t.testdir();
  await chmod(folder, 0o755);
  await pki.ensurePrivateDirectory(folder);
  t.equal((await stat(folder)).mode & 0o777, 0o700);
});
