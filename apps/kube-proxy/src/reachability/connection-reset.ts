// Resets the TCP connections to the pods of a lost node, and later rejects new ones.
import { ingressService } from "@triarch/apimachinery";
import { containsAddress, familyOf } from "@triarch/packet-rules";
import { nodeIps, serviceKeyOf } from "../cluster-state.ts";
import { takeConnectionsTo } from "../conntrack.ts";
import type { ProxyContext } from "../context.ts";
import { isPlainIp } from "../flags.ts";
import { SyncLoop } from "../sync-loop.ts";
import { resetTcp } from "../tcp-reset.ts";
import { ingressRules, lostRangesOf, rejectionRules } from "./lost-ranges.ts";
import { withoutLostNodes } from "./usable-endpoints.ts";

/** New connections avoid a node at once. Open ones survive a short interruption, and a round trip of up to this time. */
const patienceMs = 6_000;
/** Further nodes wait for their turn. */
const checksInFlightMax = 64;
const periodMs = 1_000;
const section = "resets";

interface Loss {
  /** When the node was lost, or last responded late. */
  heardAtMs: number;
  checkedAtMs: number;
  /** The last check got no response, however late. */
  isSilent: boolean;
  /** The Services of each address that has been on the node, until its connections are reset. */
  readonly pending: Map<string, Set<string>>;
  readonly done: Set<string>;
}

export function connectionResetLoop(context: ProxyContext): SyncLoop {
  const { reachability, component, informers, flags } = context;
  const losses = new Map<string, Loss>();
  const checking = new Set<Loss>();
  const families = flags.clusterCidr.map(familyOf);
  let rejected: readonly string[] = [];

  const noteAddresses = (node: string, { pending, done }: Loss): void => {
    for (const slice of informers.slices.lister.byIndex("node", node)) {
      const ips = (slice.endpoints ?? []).flatMap(({ nodeName, addresses }) =>
        nodeName === node ? (addresses ?? []) : [],
      );
      for (const ip of ips.filter((each) => isPlainIp(each) && families.includes(familyOf(each)) && !done.has(each)))
        pending.set(ip, (pending.get(ip) ?? new Set()).add(serviceKeyOf(slice)));
    }
  };
  const isServed = (ip: string, key: string): boolean => {
    const slices = informers.slices.lister.byIndex("service", key);
    return withoutLostNodes(informers.services.lister.get(key), slices, reachability.lostNodes)
      .flatMap(({ endpoints }) => endpoints ?? [])
      .some(({ addresses, conditions }) => addresses?.includes(ip) === true && conditions?.ready !== false);
  };

  const check = async (node: string, loss: Loss): Promise<void> => {
    checking.add(loss);
    loss.checkedAtMs = component.clock.monotonicMs();
    loss.isSilent = !(await reachability.respondsWithin(node, patienceMs));
    if (!loss.isSilent) loss.heardAtMs = component.clock.monotonicMs();
    checking.delete(loss);
  };
  const startChecks = (): void => {
    const due = [...losses]
      .filter(([, loss]) => !checking.has(loss))
      .sort(([, left], [, right]) => left.checkedAtMs - right.checkedAtMs);
    for (const [node, loss] of due.slice(0, checksInFlightMax - checking.size)) void check(node, loss);
  };

  const isSilent = (loss: Loss): boolean =>
    loss.isSilent && component.clock.monotonicMs() - loss.heardAtMs >= patienceMs;
  const rejectLostRanges = async (): Promise<void> => {
    const ranges = [...losses].flatMap(([node, loss]) =>
      isSilent(loss) ? lostRangesOf(informers.nodes.lister.get(node), flags) : [],
    );
    if (ranges.join() === rejected.join()) return;
    rejected = ranges;
    await Promise.all(
      families.map((family) => context.applySection(family, "lost ranges", rejectionRules(family, ranges))),
    );
  };

  const loop = new SyncLoop(
    "connections to lost nodes",
    periodMs,
    async () => {
      startChecks();
      await rejectLostRanges();
      for (const [node, loss] of losses) {
        noteAddresses(node, loss);
        if (!isSilent(loss)) continue;
        for (const [ip, services] of loss.pending) {
          const isRejected = rejected.some((range) => containsAddress(range, ip));
          if (!losses.has(node) || (!isRejected && services.values().some((key) => isServed(ip, key)))) continue;
          await resetConnections(context, ip, { isHost: nodeIps(informers.nodes.lister.get(node)).includes(ip) });
          loss.pending.delete(ip);
          loss.done.add(ip);
        }
      }
    },
    { fixedPeriod: true, hasWork: () => losses.size > 0 || rejected.length > 0 },
  );
  const steerIngress = (): void => {
    const view = { slices: informers.slices.lister, nodes: informers.nodes.lister };
    for (const family of families)
      context.setSection(family, "lost for ingress", ingressRules(family, flags, view, reachability.lostNodes));
  };
  informers.slices.onChange(({ object }) => {
    if (serviceKeyOf(object) === ingressService) steerIngress();
  });
  reachability.onChange((node) => {
    steerIngress();
    if (!reachability.lostNodes.has(node)) {
      losses.delete(node);
      loop.request();
      return;
    }
    const loss = {
      heardAtMs: component.clock.monotonicMs(),
      checkedAtMs: 0,
      isSilent: false,
      pending: new Map(),
      done: new Set<string>(),
    };
    noteAddresses(node, loss);
    losses.set(node, loss);
    loop.wake();
  });
  return loop;
}

/** @param isHost then only connections through a Service are reset, and not the machine's own */
async function resetConnections(
  { component, applySection }: ProxyContext,
  ip: string,
  { isHost }: { readonly isHost: boolean },
): Promise<void> {
  const family = familyOf(ip);
  const connections = await takeConnectionsTo(ip, { onlyTranslated: isHost });
  if (connections.length === 0) return;
  await resetTcp(component.platform, connections, (rules) => applySection(family, section, rules));
  component.logger.info({ pod: ip, connections: connections.length }, "reset the connections to a pod of a lost node");
}
