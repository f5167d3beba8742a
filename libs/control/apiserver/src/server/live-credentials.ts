// The credentials of the API thread, kept current by a `CredentialReloader`.
import { signingKey, verificationKeys } from "@triarch/auth";
import type { Platform } from "@triarch/platform";
import type { ServiceAccountKeys } from "../identity/identity.ts";
import type { ServeApiOptions } from "./api-server.ts";
import type { CredentialReloader } from "./credential-reload.ts";
import { liveEncryption } from "./live-encryption.ts";
import type { ServerOptions } from "./server.ts";

/** Returns the options of the API server that follow their files. */
export function liveCredentials(
  platform: Platform,
  options: ServerOptions,
  reloader: CredentialReloader,
): Pick<ServeApiOptions, "tls" | "kubeletClient" | "frontProxy" | "serviceAccountKeys" | "transformerOf"> {
  // The store thread reloads these two itself. They are followed here for the expiry metric.
  reloader.tls("peer", options.peer.tls, ["cert", "key", "ca"]);
  reloader.tls("etcd", options.etcd?.tls, ["cert", "key", "clientCa"]);
  return {
    tls: reloader.tls("api", options.tls, ["certificatePem", "keyPem", "clientCaPem"]),
    kubeletClient: reloader.tls("kubeletClient", options.kubeletClient, ["certificatePem", "keyPem", "caPem"]),
    frontProxy: reloader.tls("frontProxy", options.frontProxy, ["certificatePem", "keyPem", "caPem"]),
    transformerOf: liveEncryption(platform, options, reloader),
    serviceAccountKeys: liveKeys(options, reloader),
  };
}

function liveKeys(options: ServerOptions, reloader: CredentialReloader): (() => ServiceAccountKeys) | undefined {
  if (options.serviceAccountKeyPem === undefined) return undefined;
  const { serviceAccountKeyPem, serviceAccountVerificationKeysPem: others = "" } = options;
  let keys = validatedKeys(others === "" ? [serviceAccountKeyPem] : [serviceAccountKeyPem, others]);
  reloader.watch(options.credentialFiles?.serviceAccounts ?? [], (contents) => {
    keys = validatedKeys(contents);
  });
  return () => keys;
}

function validatedKeys([signingKeyPem = "", ...others]: readonly string[]): ServiceAccountKeys {
  try {
    signingKey(signingKeyPem);
    for (const pem of others) verificationKeys(pem);
  } catch (error) {
    const expected = "serviceAccounts.keyFile must hold a PEM private key, and verificationKeyFiles PEM keys";
    throw new Error(`${expected}: ${(error as Error).message}`, { cause: error });
  }
  return { signingKeyPem, verificationKeysPem: others.join("\n") };
}
