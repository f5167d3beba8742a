// The StatefulSet of the drill `volume-loss`. Its pod counts in a volume, and each line of its log says what it has found there
// at its start, and which write it has just made.
import {
  localPath,
  volumeCopies,
  volumeStandby,
  type Pod,
  type StatefulSet,
  type StorageClass,
} from "@triarch/apimachinery";
import { utf8Text } from "@triarch/base";
import { resourceRefs, type KubeClient } from "@triarch/client";
import { localImage } from "@triarch/machine";
import type { Drill } from "./scenario.ts";

export interface WriterState {
  /** Of the pod. */
  readonly uid: string;
  readonly node: string;
  /** The last write that the volume had when the pod started. */
  readonly found: number;
  /** The volume also had what the previous pod wrote as it exited. */
  readonly hasFoundExit: boolean;
  readonly written: number;
  /** When the drill saw this. */
  readonly atMs: number;
}

const name = "counter";
const labels = { app: name };
export const writerScript = `cd "$0"; trap 'echo > exited; exit' TERM
found=$(cat count 2>/dev/null || echo 0); n=$found; exited=0; if [ -e exited ]; then exited=1; rm exited; fi
while :; do n=$((n + 1)); echo $n > next && mv next count && echo "$found $exited $n"; sleep 0.1; done`;

/** One that retains its volumes would keep the drill's. */
export async function disposableClass(client: KubeClient): Promise<string | undefined> {
  const { items } = await client.list<StorageClass>(resourceRefs.storageClasses);
  const isFit = ({ provisioner, reclaimPolicy }: StorageClass): boolean =>
    provisioner === localPath.provisioner && reclaimPolicy !== "Retain";
  return items.find(isFit)?.metadata?.name;
}

export class VolumeWriter {
  /** `NAMESPACE/NAME` */
  readonly claim: string;
  /** Every state that was read, oldest first. */
  readonly seen: WriterState[] = [];
  readonly #drill: Drill;

  constructor(drill: Drill) {
    this.#drill = drill;
    this.claim = `${drill.namespace}/data-${name}-0`;
  }

  async create(): Promise<void> {
    const { client, namespace } = this.#drill;
    const annotations = {
      [volumeStandby.lagAnnotation]: `${volumeStandby.lagMinMs / 1_000}s`,
      // The drill must not state that a machine is off, so only node failover can permit the promotion.
      [volumeStandby.promotionAnnotation]: "10m",
      [volumeCopies.intervalAnnotation]: "never",
    };
    const claimSpec = {
      accessModes: ["ReadWriteOnce"],
      resources: { requests: { storage: "64Mi" } },
      storageClassName: (await disposableClass(client)) ?? "",
    };
    const volumeMounts = [{ name: "data", mountPath: "/data" }];
    const spec = {
      containers: [{ name, image: localImage, command: ["sh", "-c", writerScript, "/data"], volumeMounts }],
      terminationGracePeriodSeconds: 10,
      tolerations: [{ key: "triarch.dev/flapping", operator: "Exists" } as const],
    };
    await client.create<StatefulSet>(resourceRefs.statefulSets, {
      metadata: { namespace, name },
      spec: {
        selector: { matchLabels: labels },
        template: { metadata: { labels }, spec },
        volumeClaimTemplates: [{ metadata: { name: "data", annotations }, spec: claimSpec }],
      },
    });
  }

  /** @returns undefined if the pod does not write, or is the one with that uid, whose node may not respond */
  async read(exceptUid?: string): Promise<WriterState | undefined> {
    const { client, namespace } = this.#drill;
    const { metadata, spec } = await client.get<Pod>(resourceRefs.pods, { namespace, name: `${name}-0` });
    if (metadata?.uid === undefined || metadata.uid === exceptUid) return undefined;
    const path = `/api/v1/namespaces/${namespace}/pods/${name}-0/log?tailLines=1`;
    const { statusCode, body } = await client.raw({ method: "GET", path });
    const line = statusCode === 200 ? parseWriterLine(utf8Text(body)) : undefined;
    const state = line && { ...line, uid: metadata.uid, node: spec?.nodeName ?? "", atMs: Date.now() };
    if (state !== undefined) this.seen.push(state);
    return state;
  }
}

export function parseWriterLine(line: string): Pick<WriterState, "found" | "hasFoundExit" | "written"> | undefined {
  const [, found, exited, written] = /^(\d+) ([01]) (\d+)$/.exec(line.trim()) ?? [];
  return written === undefined
    ? undefined
    : { found: Number(found), hasFoundExit: exited === "1", written: Number(written) };
}
