// Wires the parts of kube-proxy. When it stops, rules and routes stay in the kernel and traffic keeps flowing.
import { type Component, createEventRecorder } from "@triarch/client";
import { itemsKeptBy, type KeptBy } from "@triarch/machine";
import { familyOf } from "@triarch/packet-rules";
import { Announcer } from "./announcer.ts";
import { clusterDnsLoop } from "./cluster-dns.ts";
import { clusterInformers, internalIps } from "./cluster-state.ts";
import type { ProxyContext } from "./context.ts";
import type { ProxyFlags } from "./flags.ts";
import { HostPortSource } from "./host-ports/host-port-source.ts";
import { listenersLoop } from "./listeners.ts";
import { proxyMetrics } from "./metrics.ts";
import { inheritedPolicies, networkPolicyLoop, policySection } from "./network-policies.ts";
import { detectOwnership } from "./ownership.ts";
import { PathProber } from "./path-prober.ts";
import { PodReachability } from "./pod-paths/pod-reachability.ts";
import { hostAddressesOf, podRoutingLoop, probesPaths } from "./pod-routing.ts";
import { ProblemReporter } from "./problem-reporter.ts";
import { Proxier } from "./proxier.ts";
import { connectionResetLoop } from "./reachability/connection-reset.ts";
import { Reachability } from "./reachability/reachability.ts";
import { loadStateCache, runStateCache } from "./state-cache.ts";
import type { SyncLoop } from "./sync-loop.ts";
import type { Tunnel } from "./wireguard/tunnel.ts";

/** Runs until the component is stopped. */
export async function runProxy(given: ProxyFlags, component: Component): Promise<void> {
  if (given.cleanup) return (await import("./cleanup.ts")).cleanUp(given);
  if (given.kubeconfig === undefined) throw new Error("--kubeconfig is required");
  const ownFlags = given.host ? { ...given, nodeName: "", networkPolicy: false } : given;
  const tunnel = await tunnelOf(ownFlags, component);
  const flags = { ...ownFlags, podRouting: tunnel?.plainMode ?? given.podRouting };
  const client = await component.connect(given.kubeconfig);
  const informers = clusterInformers(client, component);
  const { services, slices, nodes, ranges } = informers;
  const metrics = proxyMetrics(component.registry);
  const { clock, rng, logger } = component;
  const recorder = createEventRecorder({ client, component: "kube-proxy", host: flags.nodeName, clock, rng });
  const problems = new ProblemReporter(recorder, logger);
  let view = flags.stateDir === undefined ? undefined : await loadStateCache(flags.stateDir, component);
  const reachability = new Reachability({ ...flags, component, problems, view: () => view });
  for (const informer of [services, slices, nodes]) informer.onChange(reachability.refresh);
  reachability.onChange(() => metrics.lostNodes.set(reachability.lostNodes.size));
  const proxiers: Proxier[] = [];
  const lastSyncMs = (): number => Math.min(...proxiers.map((proxier) => proxier.lastSyncMs));
  const prober = new PathProber(component);
  const podReachability = new PodReachability({
    flags,
    component,
    reachability,
    view: () => (lastSyncMs() > 0 ? view : undefined),
  });
  podReachability.onChange((name) => {
    metrics.brokenPodNetworks.set(podReachability.brokenNodeCount);
    prober.probeNow(internalIps(nodes.lister.get(name)));
  });
  using resources = new DisposableStack();
  const hostPorts = resources.use(new HostPortSource(component.platform, flags.host ? undefined : flags.stateDir));
  for (const family of flags.clusterCidr.map(familyOf)) {
    const ownership = await detectOwnership(family, flags.host);
    await tunnel?.sealEarly({ family, ownership });
    const proxier = new Proxier({
      family,
      flags,
      client,
      informers,
      ownership,
      component,
      metrics,
      problems,
      hostPorts,
      tunnel,
      reachability,
      podReachability,
    });
    if (flags.networkPolicy) proxier.setSection(policySection, inheritedPolicies(ownership));
    proxiers.push(proxier);
  }
  const rulesProblem = (): string | undefined =>
    proxiers.find(({ loop }) => loop.problem !== undefined)?.loop.problem ??
    (lastSyncMs() > 0 ? undefined : "not synced yet");
  let synced = false;
  const context: ProxyContext = {
    flags,
    component,
    client,
    informers,
    metrics,
    problems,
    prober,
    tunnel,
    reachability,
    podReachability,
    resources,
    view: () => view,
    setSection: (family, name, section, fallback) =>
      proxiers.find((proxier) => proxier.family === family)?.setSection(name, section, fallback),
    applySection: async (family, name, section) =>
      proxiers.find((proxier) => proxier.family === family)?.applySection(name, section),
    isHealthy: () => proxiers.every((proxier) => proxier.isHealthy),
    lastSyncMs,
  };
  const dns = flags.clusterDns.length === 0 ? undefined : clusterDnsLoop(context);
  const hasRoutes = flags.nodeRoutes || flags.serviceCidr.length > 0;
  const routes = hasRoutes ? podRoutingLoop(context) : undefined;
  const listeners = listenersLoop(context);
  const readyz = [
    { name: "informer-sync", check: () => (synced ? undefined : "informers are not synced") },
    { name: "rules", check: rulesProblem },
    { name: "routes", check: () => routes?.problem },
    // Other nodes probe this one's health port. Elsewhere, the listeners are only a convenience.
    { name: "listeners", check: () => (flags.host ? undefined : listeners.problem) },
    { name: "dns", check: () => dns?.problem },
    { name: "pod-network", check: () => podReachability.problem },
    { name: "probes", check: () => reachability.problem },
    ...(tunnel === undefined ? [] : [{ name: "wireguard", check: () => tunnel.problem }]),
  ];
  const frontends = (): string =>
    JSON.stringify({
      frontends: proxiers.flatMap((proxier) => proxier.frontends()),
      clientCidrs: flags.podClientCidrs,
    });
  await component.serveHealth(
    readyz,
    [],
    new Map([
      ["/proxyMode", () => "iptables"],
      ["/frontends", frontends],
    ]),
  );

  const rules = proxiers.map(({ loop }) => loop);
  const addresses = [dns, flags.host ? undefined : new Announcer(context).loop].filter((loop) => loop !== undefined);
  const repairs: Record<KeptBy<"kube-proxy">, SyncLoop | SyncLoop[] | undefined> = {
    rules,
    sysctls: rules,
    addresses,
    routes,
    tunnel: routes,
    wireGuard: routes,
    podBridge: routes,
  };
  // While the API servers are unreachable, these work from the cache and the kubelet's list of hostPorts.
  const earlyLoops = [...rules, ...addresses, listeners];
  const running = [reachability.run(podReachability.onHostRound), ...earlyLoops.map((loop) => loop.run(component))];
  try {
    await Promise.all([services, slices, nodes, ranges].map((informer) => informer.start(component.signal)));
    const syncedView = { services: services.lister, slices: slices.lister, nodes: nodes.lister };
    // The first rules must know the peers, or they would take down what an earlier process has set up for them.
    await tunnel?.start(client, syncedView);
    tunnel?.plan(hostAddressesOf(flags, informers));
    view = syncedView;
    for (const proxier of proxiers) proxier.serveServices();
    for (const loop of earlyLoops) loop.request();
    reachability.refresh();
    synced = true;
    logger.info({ node: flags.nodeName }, "informers synced");
    const keepers = new Set(itemsKeptBy("kube-proxy").flatMap((item) => repairs[item] ?? []));
    const loops = [...keepers.values().filter((loop) => !earlyLoops.includes(loop)), connectionResetLoop(context)];
    if (probesPaths(flags)) loops.push(context.prober.loop);
    loops.push(...(tunnel?.loops ?? []));
    if (flags.networkPolicy) loops.push(networkPolicyLoop(context));
    running.push(...loops.map((loop) => loop.run(component)));
    if (flags.stateDir !== undefined) running.push(runStateCache(flags.stateDir, informers, component));
  } catch (error) {
    if (!component.signal.aborted) throw error;
  }
  await Promise.all(running);
}

/** Its code is loaded only on a host that has one, or has had one until now. */
async function tunnelOf(flags: ProxyFlags, component: Component): Promise<Tunnel | undefined> {
  const { wireguard, wireguardDir: folder } = flags;
  if (wireguard && folder === undefined) throw new Error("--wireguard needs --wireguard-dir");
  if (folder === undefined || !(wireguard || component.platform.files.existsSync(folder))) return undefined;
  return (await import("./wireguard/open-tunnel.ts")).openTunnel(flags, folder, component);
}
