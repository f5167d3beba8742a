/** For the `catch` of a file operation. It rethrows every error but ENOENT. */
export function ignoreMissing(error: unknown): undefined {
  if ((error as { readonly code?: unknown }).code !== "ENOENT") throw error;
}
