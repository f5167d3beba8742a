// Which of a provider's keys verify an ID token.
import { generateKeyPairSync } from "node:crypto";
import { SignJWT } from "jose";
import t from "tap";
import { FakeClock } from "@triarch/test-support";
import { oidcVerifier } from "../src/index.ts";

const issuerUrl = "https://issuer.example";

function newKey(kid?: string) {
  const { publicKey, privateKey } = generateKeyPairSync("ec", { namedCurve: "P-256" });
  const id = kid === undefined ? {} : { kid };
  return {
    jwk: { ...publicKey.export({ format: "jwk" }), ...id },
    sign: (aud = "kube") =>
      new SignJWT({ iss: issuerUrl, sub: "ann", aud, exp: 2 ** 32 })
        .setProtectedHeader({ alg: "ES256", ...id })
        .sign(privateKey),
  };
}

function providerOf(...keys: ReturnType<typeof newKey>[]) {
  const clock = new FakeClock();
  const provider = { keys, fetches: 0, clock };
  const getJson = async (url: string): Promise<unknown> => {
    if (!url.endsWith("/keys")) return { issuer: issuerUrl, jwks_uri: `${issuerUrl}/keys` };
    provider.fetches++;
    return { keys: provider.keys.map(({ jwk }) => jwk) };
  };
  const verifier = oidcVerifier(
    { issuerUrl, clientId: "kube", signingAlgorithms: ["ES256"] },
    { getJson, onProviderError: (error) => t.error(error), audiences: ["api"], clock },
  );
  return Object.assign(provider, { verify: async (token: Promise<string>) => verifier.verify(await token, ["api"]) });
}

for (const kid of [undefined, "shared"]) {
  t.test(`every candidate is tried for the key id ${kid}`, async (t) => {
    const [first, second] = [newKey(kid), newKey(kid)];
    const { verify } = providerOf(first, second);
    t.match(await verify(first.sign()), { kind: "authenticated" });
    t.match(await verify(second.sign()), { kind: "authenticated" });
    t.match(await verify(newKey(kid).sign()), { kind: "refused", why: /signature verification failed/ });
    t.match(await verify(second.sign("other")), { kind: "refused", why: /"aud"/ });
  });
}

t.test("a key that is replaced under its id is fetched again, at most every 10 s", async (t) => {
  const [old, replacement] = [newKey("k"), newKey("k")];
  const provider = providerOf(old);
  t.match(await provider.verify(old.sign()), { kind: "authenticated" });
  provider.keys = [replacement];
  provider.clock.advance(10_000);
  t.match(await provider.verify(replacement.sign()), { kind: "authenticated" });
  for (let i = 0; i < 3; i++) t.match(await provider.verify(old.sign()), { kind: "refused" });
  t.equal(provider.fetches, 2);
});
