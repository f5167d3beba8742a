// The flags of the certificate and token controllers. Key files are read on each use, so rotation needs no restart.
import { signingKey } from "@triarch/auth";
import { parseDurationMs } from "@triarch/base";
import { isMatchingPair, type KeyPair, readKeyPair } from "@triarch/pki";
import { type Command, InvalidArgumentError } from "commander";
import type { Platform } from "@triarch/platform";

/** The parsed flags. A controller whose key is not given does nothing. */
export interface CredentialFlags {
  readonly clusterSigningCertFile?: string;
  readonly clusterSigningKeyFile?: string;
  /** In milliseconds. */
  readonly clusterSigningDuration?: number;
  readonly serviceAccountPrivateKeyFile?: string;
}

/** Adds the flags, under kube-controller-manager's names. */
export function addCredentialFlags(command: Command): void {
  command
    .option("--cluster-signing-cert-file <file>", "CA certificate that signs approved CertificateSigningRequests")
    .option("--cluster-signing-key-file <file>", "private key of that CA")
    .option(
      "--cluster-signing-duration <duration>",
      "longest lifetime of a signed certificate (default: 8760h)",
      parseLifetime,
    )
    .option("--service-account-private-key-file <file>", "private key that signs the tokens in token Secrets");
}

/** Reads the key files once, so that a mistake stops the start. @throws Error naming the flag */
export async function validateCredentialFlags(platform: Platform, flags: CredentialFlags): Promise<void> {
  await readSigningCa(platform, flags);
  if (flags.serviceAccountPrivateKeyFile === undefined) return;
  try {
    signingKey(await platform.files.readFile(flags.serviceAccountPrivateKeyFile, "utf8"));
  } catch (error) {
    throw new Error(`--service-account-private-key-file must name a PEM private key: ${(error as Error).message}`, {
      cause: error,
    });
  }
}

/** @returns undefined if signing is not configured */
export async function readSigningCa(platform: Platform, flags: CredentialFlags): Promise<KeyPair | undefined> {
  const { clusterSigningCertFile: certificateFile, clusterSigningKeyFile: keyFile } = flags;
  if (certificateFile === undefined && keyFile === undefined) return undefined;
  const ca =
    certificateFile === undefined || keyFile === undefined
      ? undefined
      : await readKeyPair({ certificateFile, keyFile }, { platform });
  if (ca !== undefined && isMatchingPair(ca)) return ca;
  throw new Error("--cluster-signing-cert-file and --cluster-signing-key-file must name a certificate and its key");
}

function parseLifetime(text: string): number {
  const lifetimeMs = parseDurationMs(text) ?? 0;
  if (lifetimeMs < 1_000) throw new InvalidArgumentError("Use a duration of at least 1s, such as 720h.");
  return lifetimeMs;
}
