// The objects of one resource as rows of a table, kept current by a watch.
import { seededRng, systemClock } from "@triarch/base";
import {
  createInformer,
  type KubeClient,
  type KubeObject,
  type ResourceRef,
  type SharedInformer,
} from "@triarch/client";
import { systemPlatform } from "@triarch/platform";
import { cachedRead } from "./lifetime.ts";

export interface RowSource<Source extends KubeObject, Row> {
  readonly ref: ResourceRef;
  readonly rowOf: (object: Source) => Row;
}

type Cached<Row> = KubeObject & { readonly row?: Row };

/** An informer retries silently, so this is how long a lost quorum or permission can go unnoticed. */
const checkIntervalMs = 3_000;

export class RowCache<Row> {
  readonly #informer: SharedInformer<Cached<Row>>;
  readonly #signal: AbortSignal;
  readonly #check: () => Promise<unknown>;
  #synced: Promise<void> | undefined;

  /** @param namespace empty for all */
  constructor(client: KubeClient, source: RowSource<never, Row>, namespace: string, signal: AbortSignal) {
    const { ref, rowOf } = source;
    const select = namespace === "" ? {} : { namespace };
    this.#signal = signal;
    this.#check = cachedRead(
      systemClock,
      () => checkIntervalMs,
      () => client.list(ref, { ...select, limit: 1, metadataOnly: true, signal }),
    );
    this.#informer = createInformer<Cached<Row>>(
      {
        client,
        ref,
        select,
        clock: systemClock,
        rng: seededRng(process.pid),
        transform: (object) => {
          const { name = "", namespace = "", uid = "", resourceVersion = "" } = object.metadata ?? {};
          return { metadata: { name, namespace, uid, resourceVersion }, row: rowOf(object as never) };
        },
      },
      { platform: systemPlatform },
    );
  }

  /** @throws what a list of the resource fails with */
  async rows(): Promise<readonly Row[]> {
    await this.#check();
    await (this.#synced ??= this.#informer.start(this.#signal));
    return this.#informer.lister.list().flatMap(({ row }) => (row === undefined ? [] : [row]));
  }
}
