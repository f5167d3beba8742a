import { chmod, stat, writeFile } from "node:fs/promises";
import t from "tap";
import {
  certificateExpiryMs,
  certificateInfo,
  coversNames,
  createCa,
  createCsr,
  dayMs,
  ensureCa,
  ensureCertificate,
  ensurePrivateDirectory,
  isIssuedBy,
  isMatchingPair,
  issueCertificate,
  type KeyPair,
  keyPairPaths,
  parseCsr,
  publicKeyPin,
  readKeyPair,
  signApprovedCsr,
  signCsr,
  watchKeyPair,
  writeKeyPair,
} from "@triarch/pki";
import { systemPlatform as platform } from "@triarch/platform";

const nowMs = Date.UTC(2026, 0, 1);
const ca = await createCa({ commonName: "ca", nowMs, validityDays: 10 });
const request = {
  commonName: '#a "b"\\c',
  ipAddresses: ["::1"],
  usages: ["client"],
  nowMs,
  validityDays: 9_000 / dayMs,
} as const;

t.test("a certificate is renewed when due, expired, damaged or short of a name", async (t) => {
  const folder = t.testdir();
  const ensure = (afterMs: number, dnsNames: string[] = []) =>
    ensureCertificate(folder, "leaf", ca, { ...request, dnsNames, nowMs: nowMs + afterMs }, { platform });
  const first = await ensure(0);
  t.same(await ensure(5_999), first);
  t.equal(certificateExpiryMs((await ensure(6_000)).certificatePem), nowMs + 15_000);
  t.equal(certificateExpiryMs((await ensure(60_000)).certificatePem), nowMs + 69_000);
  t.same(certificateInfo((await ensure(60_000, ["new"])).certificatePem).dnsNames, ["new"]);
  await writeFile(keyPairPaths(folder, "leaf").keyFile, "");
  t.ok(isMatchingPair(await ensure(60_000)));
});

t.test("an expired CA does not sign, and is extended with the same key", async (t) => {
  const folder = t.testdir();
  const later = { ...request, nowMs: nowMs + 11 * dayMs };
  await t.rejects(issueCertificate(ca, later), /expired/);
  await writeKeyPair(keyPairPaths(folder, "ca"), ca, { platform });
  const renewed = await ensureCa(folder, "ca", later, { platform });
  t.equal(publicKeyPin(renewed.certificatePem), publicKeyPin(ca.certificatePem));
  t.ok(isIssuedBy((await issueCertificate(renewed, later)).certificatePem, ca));
});

t.test("an interrupted replacement leaves the old pair or the new one", async (t) => {
  const paths = keyPairPaths(t.testdir(), "leaf");
  const next = await issueCertificate(ca, request);
  await writeKeyPair(paths, ca, { platform });
  await writeFile(`${paths.certificateFile}.next`, next.certificatePem);
  t.same(await readKeyPair(paths, { platform }), ca);
  await writeFile(paths.keyFile, next.keyPem);
  t.same(await readKeyPair(paths, { platform }), next);
});

t.test("the signer, not the CSR, chooses the names", async (t) => {
  const names = { commonName: "root", organizations: ["system:masters"], dnsNames: ["a"], ipAddresses: ["10.0.0.1"] };
  const { csrPem, keyPem } = await createCsr(names);
  t.same(await parseCsr(csrPem), { ...names, otherNames: [] });
  const certificatePem = await signCsr(ca, csrPem, request);
  t.ok(isMatchingPair({ certificatePem, keyPem }));
  t.ok(coversNames(certificatePem, request));
  t.ok(coversNames(await signApprovedCsr(ca, csrPem, request), names));
  await t.rejects(parseCsr("nonsense"), /PKCS#10/);
});

t.test("the watcher skips a mismatched pair", async (t) => {
  const paths = keyPairPaths(t.testdir(), "leaf");
  const next = await issueCertificate(ca, request);
  await writeKeyPair(paths, { ...ca, keyPem: next.keyPem }, { platform });
  const [failed, changed] = [Promise.withResolvers<unknown>(), Promise.withResolvers<KeyPair>()];
  const watcher = watchKeyPair(
    paths,
    { intervalMs: 5, onChange: changed.resolve, onError: failed.resolve },
    { platform },
  );
  const keepAlive = setTimeout(() => t.fail("timed out"), 20_000);
  t.match(String(await failed.promise), /does not match/);
  await writeKeyPair(paths, next, { platform });
  t.same(await changed.promise, next);
  watcher.close();
  clearTimeout(keepAlive);
});

t.test("an existing directory is made private", async (t) => {
  const folder = t.testdir();
  await chmod(folder, 0o755);
  await ensurePrivateDirectory(folder, { platform });
  t.equal((await stat(folder)).mode & 0o777, 0o700);
});
