import { ApiError, TransportError } from "@triarch/client";
import type { Problem } from "@triarch/console-model";
import { messageOf, OperationError } from "@triarch/reporting";

/** An error as the page shows it. */
export function problemOf(error: unknown): Problem {
  const message = messageOf(error);
  if (error instanceof OperationError) return { code: error.failure.code, message, remedy: error.remedy };
  if (isForbidden(error))
    return {
      code: "forbidden",
      message,
      remedy: "an administrator can grant it; see docs/guides/console.md for the roles",
    };
  if (error instanceof ApiError && error.code === 401)
    return { code: "rejected", message, remedy: "the kubeconfig has expired or was revoked; get a new one" };
  if (error instanceof TransportError || (error instanceof ApiError && error.code >= 500))
    return { code: "unavailable", message, remedy: "the overview shows the state of the servers" };
  return { code: "failed", message };
}

function isForbidden(error: unknown): boolean {
  return error instanceof ApiError && error.code === 403;
}

/** For a part of a view that the user may not be allowed to read. */
export function ignoreForbidden(error: unknown): undefined {
  if (!isForbidden(error)) throw error;
}
