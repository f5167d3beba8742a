import type { RangeRequest, RangeResponse, TxnRequest, TxnResponse } from "@triarch/etcd-proto";
import type { EncodedRange, MvccStore, RangeOptions } from "@triarch/mvcc";
import { RaftNodeError } from "@triarch/raft-node";
import type { AppliedWaiter } from "./applied-waiter.ts";
import type { Consensus } from "./consensus.ts";
import { EtcdServerError, type EtcdServerFailure } from "./errors.ts";

/**
 * Serves reads. A linearizable read gets a read index confirmed by the leader and waits until that index is applied
 * here. All reads of one turn share a ReadIndex round. Reads also wait while a snapshot is being installed.
 */
export class Reads {
  readonly #mvcc: MvccStore;
  readonly #consensus: Consensus;
  readonly #applied: AppliedWaiter;
  readonly #gate: Gate;
  /** Reads that share a read index also share the wait for it to be applied. */
  #lastBarrier: { readonly index: Promise<number>; readonly passed: Promise<void> } | undefined;

  constructor(options: {
    readonly mvcc: MvccStore;
    readonly consensus: Consensus;
    readonly applied: AppliedWaiter;
    readonly gate: Gate;
  }) {
    this.#mvcc = options.mvcc;
    this.#consensus = options.consensus;
    this.#applied = options.applied;
    this.#gate = options.gate;
  }

  /** @param permit the authorization check, called after the read barrier and just before reading; throws to deny */
  async range(request: RangeRequest, permit: () => void, options?: RangeOptions): Promise<RangeResponse> {
    await this.#readable(request.serializable, permit);
    return this.#mvcc.rangePaced(request, options);
  }

  /** @param permit as in `range` */
  async rangeEncoded(request: RangeRequest, permit: () => void): Promise<EncodedRange> {
    await this.#readable(request.serializable, permit);
    return this.#mvcc.rangeEncoded(request);
  }

  /** @param permit as in `range` */
  async txn(request: TxnRequest, serializable: boolean, permit: () => void): Promise<TxnResponse> {
    await this.#readable(serializable, permit);
    return this.#mvcc.txn(request).response;
  }

  async #readable(serializable: boolean, permit: () => void): Promise<void> {
    if (!serializable) await this.barrier();
    if (this.#gate.shut) await this.#gate.opened();
    permit();
  }

  /** Resolves when no snapshot is being installed: until then the rows and the index do not match. */
  snapshotInstalled(): Promise<void> {
    return this.#gate.opened();
  }

  /** Resolves once everything committed before the call is applied here. @throws EtcdServerError */
  barrier(): Promise<void> {
    const index = this.#consensus.readIndex();
    if (this.#lastBarrier?.index !== index) this.#lastBarrier = { index, passed: this.#appliedUpTo(index) };
    return this.#lastBarrier.passed;
  }

  async #appliedUpTo(readIndex: Promise<number>): Promise<void> {
    let index: number;
    try {
      index = await readIndex;
    } catch (error) {
      throw fromRaftError(error);
    }
    await this.#applied.reached(index);
  }
}

/** Blocks reads while it is shut. */
export class Gate {
  #until: Promise<void> | undefined;

  get shut(): boolean {
    return this.#until !== undefined;
  }

  /** Keeps the gate shut until `until` resolves or rejects. */
  hold(until: Promise<void>): void {
    this.#until = until;
    const open = (): void => {
      if (this.#until === until) this.#until = undefined;
    };
    until.then(open, open);
  }

  async opened(): Promise<void> {
    while (this.#until !== undefined) {
      await this.#until.catch(() => undefined); // the holder reports the failure
    }
  }
}

/** Converts an error of the Raft driver into the corresponding server error. */
export function fromRaftError(error: unknown): unknown {
  return error instanceof RaftNodeError ? new EtcdServerError(failureOf(error.failure), { cause: error }) : error;
}

function failureOf(failure: RaftNodeError["failure"]): EtcdServerFailure {
  switch (failure) {
    case "noLeader":
    case "notLeader":
    case "unreachable":
    case "stopped":
      return { code: failure };
    case "notMember":
      return { code: "badTransferee" };
    case "timeout":
    case "lostLog":
    case "staleState":
      return { code: "timeout", cause: "none" };
  }
}
