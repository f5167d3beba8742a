// Reads the CAs and the service account key of kubeadm (/etc/kubernetes/pki), k3s (server/tls) or triarch (pki).
import { createPrivateKey, createPublicKey } from "node:crypto";
import { join } from "node:path";
import { decodeText } from "@triarch/base";
import { readUserFile } from "@triarch/config-file";
import { encodeLedger, isMatchingPair } from "@triarch/pki";
import { messageOf, OperationError } from "@triarch/reporting";
import type { Platform } from "@triarch/platform";
import { revokedComponents } from "./old-certificates.ts";
import { ownAnchors, withRoot } from "./own-anchors.ts";

/** triarch's own, whose names are kept. */
const innerCas = ["front-proxy-ca", "etcd-ca", "peer-ca"];
/** Only the old control plane has certificates from these, so new CAs take their place. */
const retiredCas = ["front-proxy-ca", "request-header-ca", "etcd/ca", "etcd/server-ca", "etcd/peer-ca"];

/** The value of the setting `service-account-key-file`, in the data directory. */
export const earlierTokenKeysFile = "pki/service-account-key-file-imported";
/** The revocations of the old components, which the first start adds to the ledger. */
export const oldComponentsFile = "pki/ledger.d/moved.json";
const keyBlock = /-----BEGIN [A-Z ]*KEY-----[^-]+-----END [A-Z ]*KEY-----/g;

/** @returns the content of each file, by its path in the data directory. @throws OperationError */
export async function importPki(platform: Platform, folder: string): Promise<ReadonlyMap<string, string>> {
  try {
    return await readCredentials(platform, folder);
  } catch (error) {
    throw new OperationError("damaged", `cannot import the credentials in ${folder}: ${messageOf(error)}`, {
      remedy: "pass kubeadm's /etc/kubernetes/pki or k3s's server/tls, with the private keys; nothing was changed",
      cause: error,
    });
  }
}

async function readCredentials(platform: Platform, folder: string): Promise<ReadonlyMap<string, string>> {
  const has = (name: string): boolean => platform.files.existsSync(join(folder, name));
  const read = async (name: string): Promise<string> =>
    `${decodeText(await readUserFile(join(folder, name), { platform })).trim()}\n`;
  const readKey = async (name: string): Promise<string> =>
    createPrivateKey(await read(name))
      .export({ type: "pkcs8", format: "pem" })
      .toString();
  const files = new Map<string, string>();
  const main = ["ca", "server-ca"].find((name) => has(`${name}.crt`));
  if (main === undefined) throw new Error("there is no ca.crt or server-ca.crt");
  const caFiles = new Map<string, string>();
  for (const name of [main, ...innerCas, ...retiredCas].filter((candidate) => has(`${candidate}.crt`)))
    caFiles.set(name, await read(`${name}.crt`));
  // k3s signs client certificates with a second CA. It stays trusted; the first certificate is the issuer.
  if (main === "server-ca") caFiles.set("client-ca", await read("client-ca.crt"));
  const anchorsOf = (name: string): string[] =>
    ownAnchors(
      caFiles.get(name) ?? "",
      [...caFiles].flatMap(([other, pem]) => (other === name ? [] : pem)),
    );
  for (const source of [main, ...(caFiles.has("etcd-ca") ? innerCas.filter((name) => caFiles.has(name)) : [])]) {
    const pair = { certificatePem: caFiles.get(source) ?? "", keyPem: await readKey(`${source}.key`) };
    if (!isMatchingPair(pair)) throw new Error(`${source}.key does not belong to ${source}.crt`);
    // k3s accepts no client of the CAs above its server CA.
    const anchors =
      source === "server-ca" ? [...anchorsOf(source).slice(0, 1), ...anchorsOf("client-ca")] : anchorsOf(source);
    const name = source === main ? "ca" : source;
    files
      .set(`pki/${name}.crt`, await withRoot(pair, anchors, platform.clock.nowMs()))
      .set(`pki/${name}.key`, pair.keyPem);
  }
  // The other servers of a triarch cluster keep their certificates.
  const revoked = caFiles.has("etcd-ca")
    ? []
    : await revokedComponents(platform, folder, files.get("pki/ca.crt") ?? "");
  if (revoked.length > 0) files.set(oldComponentsFile, encodeLedger(revoked));
  const signingKey = await readKey(["service.current.key", "service.key"].find(has) ?? "sa.key");
  // After a rotation, these files also have the earlier keys, whose tokens are still valid.
  const listed = await Promise.all(["service.key", "sa.pub"].filter(has).map(read));
  const earlier = (listed.join("").match(keyBlock) ?? [])
    .map(publicKeyOf)
    .filter((key) => key !== publicKeyOf(signingKey));
  if (earlier.length > 0) files.set(earlierTokenKeysFile, earlier.join(""));
  return files.set("pki/sa.key", signingKey);
}

function publicKeyOf(pem: string): string {
  return createPublicKey(pem).export({ type: "spki", format: "pem" }).toString();
}
