// Reads the CAs and the service account key of kubeadm (/etc/kubernetes/pki), k3s (server/tls) or triarch (pki).
import { createPrivateKey } from "node:crypto";
import { join } from "node:path";
import { decodeText } from "@triarch/base";
import { isMatchingPair } from "@triarch/pki/internal";
import { messageOf, OperationError } from "@triarch/operation";
import type { Platform } from "@triarch/platform";

/** Our name for each CA, and the names to look for. */
const caSources = {
  ca: ["ca", "server-ca"],
  "front-proxy-ca": ["front-proxy-ca", "request-header-ca"],
  "etcd-ca": ["etcd-ca", "etcd/ca", "etcd/server-ca"],
  "peer-ca": ["peer-ca", "etcd/peer-ca"],
};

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
    `${decodeText(await platform.files.readFile(join(folder, name))).trim()}\n`;
  const readKey = async (name: string): Promise<string> =>
    createPrivateKey(await read(name))
      .export({ type: "pkcs8", format: "pem" })
      .toString();
  const files = new Map<string, string>();
  for (const [name, candidates] of Object.entries(caSources)) {
    const source = candidates.find((candidate) => has(`${candidate}.crt`));
    if (source === undefined) continue;
    const pair = { certificatePem: await read(`${source}.crt`), keyPem: await readKey(`${source}.key`) };
    if (!isMatchingPair(pair)) throw new Error(`${source}.key does not belong to ${source}.crt`);
    // k3s signs client certificates with a second CA. It stays trusted; the first certificate is the issuer.
    const alsoTrusted = source === "server-ca" ? await read("client-ca.crt") : "";
    files.set(`pki/${name}.crt`, pair.certificatePem + alsoTrusted).set(`pki/${name}.key`, pair.keyPem);
  }
  if (!files.has("pki/ca.crt")) throw new Error("there is no ca.crt or server-ca.crt");
  return files.set("pki/sa.key", await readKey(["service.current.key", "service.key"].find(has) ?? "sa.key"));
}
