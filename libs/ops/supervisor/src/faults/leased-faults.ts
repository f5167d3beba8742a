// The receiving end of remote faults. Each fault is a lease: unless the drill renews it, it is healed.
import { randomUUID } from "node:crypto";
import type { Timer, Timers } from "@triarch/base";
import { type Logger } from "@triarch/telemetry";
import { HttpFailure } from "../control/http-json.ts";
import type { ActiveFault, FaultRequest } from "./fault.ts";

export const faultLeaseMs = 10_000;
const activeFaultsMax = 8;
const serverLossMsMax = 120_000;
const skewMsMax = 3_600_000;

export type FaultCall =
  | { readonly action: "describe" }
  | ({ readonly action: "inject" } & FaultRequest)
  | { readonly action: "renew" | "heal"; readonly id: string };

export interface LeasedFaultsOptions {
  readonly logger: Logger;
  readonly describe: () => Promise<unknown>;
  readonly inject: (request: FaultRequest) => Promise<ActiveFault>;
  readonly timers: Pick<Timers, "after">;
}

export class LeasedFaults {
  readonly #options: LeasedFaultsOptions;
  readonly #logger: Logger;
  readonly #active = new Map<string, { readonly fault: ActiveFault; readonly expiry: Timer }>();

  constructor(options: LeasedFaultsOptions) {
    this.#options = options;
    this.#logger = options.logger;
  }

  /** The caller has authorized the request. */
  async handle(body: unknown): Promise<unknown> {
    const call = Object(body) as FaultCall;
    switch (call.action) {
      case "describe":
        return this.#options.describe();
      case "inject":
        return this.#inject(call);
      case "renew":
        return this.#lease(call.id, this.#take(call.id));
      case "heal":
        return this.#take(call.id).heal();
      default:
        throw new HttpFailure(400, "action must be describe, inject, renew or heal");
    }
  }

  async close(): Promise<void> {
    await Promise.all([...this.#active.keys()].map((id) => this.#abandon(id)));
  }

  async #inject(request: FaultRequest): Promise<{ id: string; atMs: number }> {
    if (!isValid(request))
      throw new HttpFailure(400, "malformed fault", "use the same version of triarch on both hosts");
    if (this.#active.size >= activeFaultsMax) throw new HttpFailure(429, "too many faults are active on this host");
    this.#logger.warn(
      { fault: request.fault.kind, process: request.process },
      `drill: injecting ${request.fault.kind} into ${request.process}`,
    );
    const fault = await this.#options.inject(request);
    const id = randomUUID();
    // The drill cannot reach a host without a link, so such a fault has its own end.
    this.#lease(id, fault, request.fault.kind === "unplug" ? request.fault.durationMs + faultLeaseMs : faultLeaseMs);
    return { id, atMs: fault.atMs };
  }

  #lease(id: string, fault: ActiveFault, leaseMs = faultLeaseMs): void {
    this.#active.set(id, { fault, expiry: this.#options.timers.after(leaseMs, () => void this.#abandon(id)) });
  }

  #take(id: string): ActiveFault {
    const lease = this.#active.get(id);
    if (lease === undefined) throw new HttpFailure(410, "the fault was not renewed in time and has been healed");
    lease.expiry.cancel();
    this.#active.delete(id);
    return lease.fault;
  }

  async #abandon(id: string): Promise<void> {
    await this.#take(id)
      .heal()
      .then(
        () => this.#logger.warn({ id }, "drill: healed an abandoned fault"),
        (error: unknown) => this.#logger.error({ id, error }, `drill: ${String(error)}`),
      );
  }
}

/** Ports and probability end up in iptables rules, so they must be numbers. */
function isValid({ process, fault }: Partial<FaultRequest>): boolean {
  if (typeof process !== "string" || !/^[\w.-]+$/.test(process)) return false;
  if (fault?.kind === "server-loss")
    return typeof fault.cutsLink === "boolean" && fault.durationMs > 0 && fault.durationMs <= serverLossMsMax;
  if (fault?.kind === "unplug") return fault.durationMs > 0 && fault.durationMs <= serverLossMsMax;
  if (fault?.kind === "clock-skew") return Number.isInteger(fault.offsetMs) && Math.abs(fault.offsetMs) <= skewMsMax;
  if (fault?.kind !== "drop-packets")
    return ["kill", "stop", "hang", "disk-full", "disk-slow", "disk-stall"].includes(fault?.kind ?? "");
  const { remotePorts, listenPort = 0, probability } = fault;
  return (
    Array.isArray(remotePorts) &&
    remotePorts.every(Number.isInteger) &&
    Number.isInteger(listenPort) &&
    Number.isFinite(probability)
  );
}
