// The kubelet plugin of a DRA driver, in this process. A claim has a device for each of the requests `a` and `b`.
import { EventEmitter, on } from "node:events";
import { handle, serveGrpc } from "@triarch/grpc";
import type { Init } from "@triarch/protobuf";
import { claimMethods, healthMethod, type pluginVersions } from "../../src/devices/claims/driver-api.ts";
import { registrationApi } from "../../src/volumes/csi/csi-api.ts";

export const cdiKind = "triarch.test/gpu";
export const requestNames = ["a", "b"];

type HealthList = Init<ReturnType<typeof healthMethod>["response"]>;

/** It serves its registration on the same socket. */
export async function startClaimDriver(
  socketPath: string,
  name: string,
  version: (typeof pluginVersions)[number] = "v1",
) {
  const versions = [`${version}.DRAPlugin`, "v1alpha1.DRAResourceHealth"];
  const reports = new EventEmitter();
  let health: HealthList = {};
  const state = {
    /** Such as `prepare x,y`, with the names of the claims. */
    calls: [] as string[],
    /** The claims for which a call fails. */
    failing: new Set<string>(),
    /** Calls wait for it. */
    gate: Promise.resolve(),
  };
  const serve = async (verb: string, claims: readonly { readonly name: string; readonly uid: string }[]) => {
    state.calls.push(`${verb} ${claims.map((claim) => claim.name).join()}`);
    await state.gate;
    const devicesOf = (claim: string) =>
      requestNames.map((request) => ({
        requests: [request],
        pool: "pool",
        name: `${claim}-${request}`,
        cdiNames: [`${cdiKind}=${request}`],
      }));
    return {
      claims: claims.map((claim) => ({
        uid: claim.uid,
        result: state.failing.has(claim.name) ? { error: "injected" } : { devices: devicesOf(claim.name) },
      })),
    };
  };
  const { prepare, unprepare } = claimMethods(version);
  const server = await serveGrpc(socketPath, [
    handle(registrationApi.getInfo, () => ({ type: "DRAPlugin", name, supportedVersions: versions })),
    handle(registrationApi.notify, () => ({})),
    handle(prepare, ({ claims }) => serve("prepare", claims)),
    handle(unprepare, ({ claims }) => serve("unprepare", claims)),
    handle(healthMethod("v1alpha1"), async function* (_request, signal) {
      const events = on(reports, "report", { signal });
      yield health;
      for await (const _event of events) yield health;
    }),
  ]);
  /** @param status 1 is healthy and 2 unhealthy */
  const report = (device: string, status: number, message = ""): void => {
    health = { devices: [{ device: { pool: "pool", name: device }, health: status, message }] };
    reports.emit("report");
  };
  return Object.assign(state, { endpoint: { name, socketPath, versions }, report, close: () => server.close() });
}

/** The status of a claim that a scheduler has given to these pods. */
export function reservedStatus(driver: string, claim: string, podUids: readonly string[]) {
  const results = requestNames.map((request) => ({ request, driver, pool: "pool", device: `${claim}-${request}` }));
  const reservedFor = podUids.map((uid) => ({ resource: "pods", name: "pod", uid }));
  return { allocation: { devices: { results } }, reservedFor };
}

export const claimSpec = {
  devices: { requests: requestNames.map((name) => ({ name, exactly: { deviceClassName: "gpu" } })) },
};
