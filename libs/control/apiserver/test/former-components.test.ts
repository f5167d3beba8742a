import t from "tap";
import { createAuthenticator } from "@triarch/auth";
import { rejectingFormerComponents } from "../src/identity/former-components.ts";

const movedAtMs = 1_000;
const authenticator = rejectingFormerComponents(createAuthenticator({ tokens: [] }), movedAtMs);
const authenticate = async (commonName: string, notBeforeMs: number) =>
  authenticator.authenticate({ certificate: { commonName, organizations: [], notBeforeMs }, authorization: undefined });

t.test("only the components' certificates from before the move are rejected", async (t) => {
  for (const name of ["system:node:old", "system:kube-proxy", "system:kube-controller-manager", "system:apiserver"]) {
    await t.rejects(authenticate(name, movedAtMs - 1), { message: /older than/, status: { code: 401 } }, name);
    t.match(await authenticate(name, movedAtMs), { kind: "authenticated" }, name);
  }
  for (const name of ["system:admin", "kubernetes-admin", "alice"])
    t.match(await authenticate(name, 0), { kind: "authenticated" }, name);
});
