// The registry credentials that a pod can use, and the grants that each of them earns.
import { addAbortListener } from "node:events";
import { join } from "node:path";
import { base64Bytes, type Pod, type Secret, type ServiceAccount } from "@triarch/apimachinery";
import { messageOf } from "@triarch/base";
import { resourceRefs, type KubeClient } from "@triarch/client";
import type { RegistryCredentials } from "@triarch/cri";
import type { Platform } from "@triarch/platform";
import { orUndefined } from "../containers/config-source.ts";
import type { EventSink } from "../model/outcomes.ts";
import { credentialsGrant, everyPod, objectGrants, type Grant } from "./image-grants.ts";
import type { CredentialProvider } from "./providers/credential-provider.ts";
import { credentialsFor, everyCredential } from "./pull-credentials.ts";

export interface CredentialSources {
  readonly client: Pick<KubeClient, "get">;
  readonly credentialProviders?: readonly CredentialProvider[];
}

interface CredentialsRequest {
  readonly pod: Pod;
  readonly event: EventSink;
  readonly signal: AbortSignal;
}

export interface Candidate {
  readonly credentials: RegistryCredentials;
  /** Who may run an image that these have pulled. */
  readonly grants: readonly Grant[];
}

/** A source that fails gets an event, and is left out. */
export class PodCredentials {
  readonly #platform: Platform;
  readonly #sources: CredentialSources;
  readonly #request: CredentialsRequest;

  constructor(platform: Platform, sources: CredentialSources, request: CredentialsRequest) {
    this.#platform = platform;
    this.#sources = sources;
    this.#request = request;
  }

  /** From the pod's pull secrets, then from the node's `docker login`, then from the providers in their order. */
  async candidatesFor(image: string): Promise<readonly Candidate[]> {
    const own = await this.#fromSecrets((file) => credentialsFor(image, file));
    return [...own, ...(await this.#fromLogin(image)), ...(await this.#fromProviders(image))];
  }

  /** The grants of each credential that the pod has. No registry or plugin is called. */
  async heldGrants(): Promise<readonly (readonly Grant[])[]> {
    // The image may have come from a mirror, so every entry counts.
    const secrets = (await this.#fromSecrets(everyCredential)).map(({ grants }) => grants);
    const usesAccount = this.#sources.credentialProviders?.some((provider) =>
      provider.usesAccountOf(this.#request.pod),
    );
    return usesAccount === true
      ? [...secrets, await this.#orNone("the service account", this.#accountGrants())]
      : secrets;
  }

  async #fromSecrets(select: (file: Uint8Array) => readonly RegistryCredentials[]): Promise<readonly Candidate[]> {
    const { metadata: { namespace = "" } = {}, spec } = this.#request.pod;
    const read = async (name: string): Promise<readonly Candidate[]> => {
      const secret = await orUndefined(this.#sources.client.get<Secret>(resourceRefs.secrets, { namespace, name }));
      const file = secret?.data?.[".dockerconfigjson"] ?? secret?.data?.[".dockercfg"];
      if (file === undefined) throw new Error("it does not exist, or has no key .dockerconfigjson");
      return select(base64Bytes(file)).map((credentials) => ({
        credentials,
        grants: [...objectGrants("secret", secret?.metadata?.uid), credentialsGrant(credentials)],
      }));
    };
    const found: (readonly Candidate[])[] = [];
    for (const { name = "" } of spec?.imagePullSecrets ?? []) {
      found.push(await this.#orNone(`image pull secret "${name}"`, read(name)));
    }
    return found.flat();
  }

  #fromLogin(image: string): Promise<readonly Candidate[]> {
    const { process, os, files } = this.#platform;
    const path = join(process.env["DOCKER_CONFIG"] ?? join(os.homedir(), ".docker"), "config.json");
    const candidates = files.readFile(path).then(
      (file) => credentialsFor(image, file).map((credentials) => ({ credentials, grants: [everyPod] })),
      () => [],
    );
    return this.#orNone(path, candidates);
  }

  async #fromProviders(image: string): Promise<readonly Candidate[]> {
    const { pod, signal } = this.#request;
    const call = async (provider: CredentialProvider): Promise<readonly Candidate[]> => {
      const provided = await provider.credentialsFor(image, pod);
      const grants = provided.length > 0 && provider.usesAccountOf(pod) ? await this.#accountGrants() : [everyPod];
      return provided.map((credentials) => ({ credentials, grants }));
    };
    const calls = (this.#sources.credentialProviders ?? []).map((provider) =>
      this.#orNone(`credential provider "${provider.name}"`, call(provider)),
    );
    // Other pods may share a plugin's run, so a pod that is deleted leaves it running.
    const aborted = Promise.withResolvers<never>();
    using _listener = addAbortListener(signal, () => aborted.reject(signal.reason));
    return (await Promise.race([Promise.all(calls), aborted.promise])).flat();
  }

  async #accountGrants(): Promise<readonly Grant[]> {
    const { metadata, spec } = this.#request.pod;
    const key = { namespace: metadata?.namespace ?? "", name: spec?.serviceAccountName ?? "" };
    const account = await this.#sources.client.get<ServiceAccount>(resourceRefs.serviceAccounts, key);
    return objectGrants("account", account.metadata?.uid);
  }

  #orNone<T>(origin: string, reading: Promise<readonly T[]>): Promise<readonly T[]> {
    return reading.catch((error: unknown) => {
      this.#request.event("Warning", "FailedToRetrieveImagePullSecret", `Unable to use ${origin}: ${messageOf(error)}`);
      return [];
    });
  }
}
