// The trust bundles and certificates of a node's projected volumes. A pod without such a source costs nothing here.
import type { ClusterTrustBundleProjection, Pod } from "@triarch/apimachinery";
import { serialQueue } from "@triarch/base";
import { createStubRequest, type StubRequest } from "@triarch/pki";
import type { Platform } from "@triarch/platform";
import { Gauge, type Registry } from "@triarch/telemetry";
import { ConfigError } from "../../containers/config-source.ts";
import { uidOf } from "../../model/pod-containers.ts";
import type { NodeDirectories } from "../node-directories.ts";
import { CredentialFile } from "./credential-file.ts";
import { certificateSourcesOf, type IssuerContext, PodIssuer } from "./pod-issuer.ts";
import { readTrustAnchors } from "./trust-bundles.ts";

export interface NodeCertificatesOptions extends Omit<IssuerContext, "createStub"> {
  readonly directories: NodeDirectories;
  readonly registry: Registry;
}

export class NodeCertificates {
  readonly #platform: Platform;
  readonly #options: NodeCertificatesOptions;
  /** By the pod's uid. */
  readonly #issuers = new Map<string, PodIssuer>();
  /** RSA keys take seconds on the threads that also make file calls. Each pod has at most one task in this queue. */
  readonly #slowKeys = serialQueue();

  constructor(platform: Platform, options: NodeCertificatesOptions) {
    this.#platform = platform;
    this.#options = options;
    const issuers = this.#issuers;
    new Gauge({
      name: "kubelet_podcertificate_states",
      help: "podCertificate sources of the pods on this node, by signer and state",
      labelNames: ["signer_name", "state"],
      registers: [options.registry],
      collect() {
        this.reset();
        const states = [...issuers.values()].flatMap((issuer) => issuer.states());
        for (const { signerName, state } of states) this.inc({ signer_name: signerName, state });
      },
    });
  }

  /** Keeps the pod's certificates current until the signal aborts. @param changed a certificate was issued */
  track(pod: Pod, changed: () => void, signal: AbortSignal): void {
    if (signal.aborted || certificateSourcesOf(pod).length === 0) return;
    const context: IssuerContext = { ...this.#options, createStub: (...task) => this.#createStub(...task) };
    const file = new CredentialFile(this.#platform, this.#options.directories, uidOf(pod));
    this.#issuers.set(uidOf(pod), new PodIssuer(context, pod, { file, changed, signal }));
    signal.addEventListener("abort", () => this.#issuers.delete(uidOf(pod)));
  }

  /** @throws ConfigError unless the pod is tracked */
  issuerOf(pod: Pod): Pick<PodIssuer, "credential" | "save"> {
    const issuer = this.#issuers.get(uidOf(pod));
    if (issuer === undefined) throw new ConfigError("certificates are requested only for a pod that is to run");
    return issuer;
  }

  /** See `readTrustAnchors`. */
  trustAnchors(source: ClusterTrustBundleProjection): Promise<string> {
    return readTrustAnchors(this.#options.client, source);
  }

  #createStub(keyType: string, signal: AbortSignal): Promise<StubRequest> {
    const create = async (): Promise<StubRequest> => {
      signal.throwIfAborted();
      return createStubRequest(keyType);
    };
    return keyType.startsWith("RSA") ? this.#slowKeys(create) : create();
  }
}
