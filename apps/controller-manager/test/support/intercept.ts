import type { KubeClient } from "@triarch/client";

const methods = ["get", "list", "create", "update", "patch", "delete", "createSubresource", "raw"] as const;

/** A client whose requests, other than watches, pass through `around`. */
export function intercept(
  client: KubeClient,
  around: (send: () => Promise<unknown>, method: (typeof methods)[number]) => Promise<unknown>,
): KubeClient {
  const wrapped = methods.map((method) => {
    const original = client[method].bind(client) as (...args: unknown[]) => Promise<unknown>;
    return [method, (...args: unknown[]) => around(() => original(...args), method)] as const;
  });
  return { ...client, ...Object.fromEntries(wrapped) };
}
