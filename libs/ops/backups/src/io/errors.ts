import { connectionFailureText } from "@triarch/base";

/** A backup cannot be read, written or transferred. The message names the cause and, where there is one, the remedy. */
export class BackupError extends Error {
  override readonly name = "BackupError";
}

/** OpenSSL's codes for a chain that leads to no trusted CA. Only requests to a bucket use TLS here. */
const unknownCaCodes =
  /^(UNABLE_TO_VERIFY_LEAF_SIGNATURE|UNABLE_TO_GET_ISSUER_CERT|SELF_SIGNED_|DEPTH_ZERO_SELF_SIGNED_)/;

/** Runs `work` and prefixes a library's or the system's error with what was being done. */
export async function explaining<T>(context: string, work: () => Promise<T>): Promise<T> {
  try {
    return await work();
  } catch (error) {
    if (error instanceof BackupError || !(error instanceof Error)) throw error;
    const isTimeout = error.cause instanceof Error && error.cause.name === "TimeoutError";
    const isUnknownCa = "code" in error && unknownCaCodes.test(String(error.code));
    if (isUnknownCa) {
      const remedy = "pass that CA's certificate with --s3-ca-file, or set AWS_CA_BUNDLE";
      throw new BackupError(`${context}: the endpoint's certificate is from an unknown CA; ${remedy}`, {
        cause: error,
      });
    }
    throw new BackupError(
      `${context}: ${isTimeout ? "no response in time" : connectionFailureText(error) || error.name}`,
      {
        cause: error,
      },
    );
  }
}
