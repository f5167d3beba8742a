import { createPrivateKey, generateKeyPairSync, randomBytes, sign, verify, X509Certificate } from "node:crypto";
import t from "tap";
import { createCa } from "@triarch/pki";
import { seedCrypto } from "../../src/machine/seeded-crypto.ts";

async function draw() {
  const ca = await createCa({ commonName: "test", nowMs: 1_700_000_000_000, validityDays: 1 });
  return {
    ...ca,
    signature: sign("sha256", Buffer.from("text"), ca.keyPem),
    exchangeKey: generateKeyPairSync("x25519").privateKey.export({ type: "pkcs8", format: "pem" }),
    nonce: randomBytes(12),
    values: crypto.getRandomValues(new Uint32Array(4)),
  };
}

async function drawSeeded(seed: number) {
  using _seeded = seedCrypto(seed);
  return await draw();
}

function equalFields(left: Record<string, unknown>, right: Record<string, unknown>) {
  return Object.keys(left).filter((name) => JSON.stringify(left[name]) === JSON.stringify(right[name]));
}

t.test("a seed determines keys, certificates, signatures and nonces", async (t) => {
  const first = await drawSeeded(1);
  t.strictSame(await drawSeeded(1), first);
  t.strictSame(equalFields(await drawSeeded(2), first), []);
});

t.test("OpenSSL accepts the signatures", async (t) => {
  const { certificatePem, signature } = await drawSeeded(1);
  const certificate = new X509Certificate(certificatePem);
  t.ok(certificate.verify(certificate.publicKey));
  t.ok(verify("sha256", Buffer.from("text"), certificate.publicKey, signature));
});

t.test("a certificate or a key is parsed once, and a malformed one is rejected", async (t) => {
  const [first, second] = [await drawSeeded(1), await drawSeeded(2)];
  using _seeded = seedCrypto(3);
  const certificate = new X509Certificate(first.certificatePem);
  t.equal(new X509Certificate(first.certificatePem), certificate);
  t.equal(createPrivateKey(first.keyPem), createPrivateKey(first.keyPem));
  t.ok(certificate.checkPrivateKey(createPrivateKey(first.keyPem)));
  t.notOk(certificate.checkPrivateKey(createPrivateKey(second.keyPem)));
  t.throws(() => new X509Certificate("text"));
});

t.test("afterwards everything is random again", async (t) => {
  const { keyPem } = await drawSeeded(1);
  t.strictSame(equalFields(await draw(), await draw()), []);
  t.notSame(sign("sha256", Buffer.from("text"), keyPem), sign("sha256", Buffer.from("text"), keyPem));
});
