// The hosts of the fixture `hosts.tar.gz`, for the recorder and the test alike.
import { fixtureKey } from "./surface.ts";

export const serverShape = { name: "s1", address: "127.0.68.1" };
export const agentShape = { name: "a1", address: "127.0.68.2" };
export const secretValue = "grüße";

export const encryptionConfiguration = JSON.stringify({
  apiVersion: "apiserver.config.k8s.io/v1",
  kind: "EncryptionConfiguration",
  resources: [
    {
      resources: ["secrets"],
      providers: [{ secretbox: { keys: [{ name: "k", secret: Buffer.from(fixtureKey, "hex").toString("base64") }] } }],
    },
  ],
});

/** Members of the peer protocol's fixture. Their ids derive from these URLs and the token. */
export const peerCluster = {
  clusterToken: "fixture",
  initialMembers: [1, 2].map((n) => ({ name: `m${n}`, peerUrls: [`http://127.0.68.${n}:18790`] })),
};
