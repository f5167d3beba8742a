// A pull by the runtime itself, with its own configuration.
import { messageOf } from "@triarch/base";
import type { NodeRuntime, RegistryCredentials } from "@triarch/cri";
import { repositoryName } from "./pull-credentials.ts";
import { withRemedy } from "./pull-remedy.ts";

export interface Pull {
  readonly image: string;
  /** The pod's and the node's credentials for a name, which is the image's own or its name at a mirror. */
  readonly credentialsFor: (name: string) => Promise<readonly RegistryCredentials[]>;
  /** Gets the credentials that the registry has accepted: those of `credentialsFor`, the node's own, or none. */
  readonly succeededWith?: (credentials: RegistryCredentials | undefined) => void;
  readonly signal: AbortSignal;
}

/** @returns the image's id. @throws Error with the first failure and its remedy */
export async function pullWithRuntime(
  runtime: Pick<NodeRuntime, "pullImage">,
  { image, credentialsFor, succeededWith, signal }: Pull,
): Promise<string> {
  const candidates = await credentialsFor(image);
  let cause: unknown;
  for (const credentials of candidates.length === 0 ? [undefined] : candidates) {
    try {
      const id = await runtime.pullImage(image, { credentials, signal });
      succeededWith?.(credentials);
      return id;
    } catch (error) {
      signal.throwIfAborted();
      cause ??= error;
    }
  }
  const [host = ""] = repositoryName(image).split("/");
  throw new Error(withRemedy(messageOf(cause), host), { cause });
}
