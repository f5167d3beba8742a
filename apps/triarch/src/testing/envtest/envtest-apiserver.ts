// The `kube-apiserver` that envtest starts.
import { KubeFlags } from "@triarch/kube-apiserver";
import { startControlPlane } from "../control-plane.ts";
import { type AssetProgram, runAssetProgram, whenAborted } from "./asset-program.ts";
import { leaseStore } from "./store-lease.ts";

async function serve({ settings, args, stop, log }: AssetProgram): Promise<void> {
  const flags = new KubeFlags(args);
  const [etcdUrl, ...others] = flags.list("etcd-servers");
  if (etcdUrl === undefined || others.length > 0) return flags.fail("etcd-servers", "must be one URL on triarch");
  const { dataDir, revoked } = await leaseStore(etcdUrl);
  const plane = await startControlPlane({
    ...settings,
    source: { kind: "flags", args, dataDir },
    onFault: ({ time, kind, message }) => log(`${kind}: ${message}`, time),
    signal: stop.signal,
  });
  if (settings.faults !== undefined) log(`started three servers with seed ${settings.faults.seed}`);
  const etcdStopped = revoked.then(() => new Error("etcd has stopped; start it, and then the API server"));
  const failure = await Promise.race([whenAborted(stop.signal), plane.failed, etcdStopped]);
  await plane.close();
  if (failure !== undefined) throw failure;
}

await runAssetProgram("kube-apiserver", serve);
