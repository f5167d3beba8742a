import { concatBytes, utf8, utf8Text } from "@triarch/base";
import {
  HashKvRequest,
  HashKvResponse,
  LeaseKeepAliveRequest,
  LeaseKeepAliveResponse,
  LeaseTimeToLiveRequest,
  LeaseTimeToLiveResponse,
  MemberAddRequest,
  MemberAddResponse,
  MemberPromoteRequest,
  MemberPromoteResponse,
  MemberRemoveRequest,
  MemberRemoveResponse,
  MemberReplaceRequest,
  MemberReplaceResponse,
  MemberUpdateRequest,
  MemberUpdateResponse,
  StatusRequest,
  StatusResponse,
} from "@triarch/etcd-proto";
import type { MessageType } from "@triarch/protobuf";
import type { Consensus } from "./consensus.ts";
import { EtcdServerError, type EtcdServerFailure } from "./errors.ts";
import { fromRaftError } from "./reads.ts";

/**
 * Direct calls between members, for requests that only one particular member can serve and that are not sent through
 * the log. On the wire, a call is `kind u8 | request`, and a reply is `0 | response` or `1 | failure code as a string`.
 */
const calls = {
  leaseKeepAlive: call(1, LeaseKeepAliveRequest, LeaseKeepAliveResponse),
  leaseTimeToLive: call(2, LeaseTimeToLiveRequest, LeaseTimeToLiveResponse),
  memberAdd: call(8, MemberAddRequest, MemberAddResponse),
  memberRemove: call(9, MemberRemoveRequest, MemberRemoveResponse),
  memberUpdate: call(10, MemberUpdateRequest, MemberUpdateResponse),
  memberPromote: call(11, MemberPromoteRequest, MemberPromoteResponse),
  memberReplace: call(12, MemberReplaceRequest, MemberReplaceResponse),
  hashKv: call(16, HashKvRequest, HashKvResponse),
  status: call(17, StatusRequest, StatusResponse),
};

interface PeerCall<In, InInit, Out, OutInit> {
  readonly kind: number;
  readonly input: MessageType<In, InInit>;
  readonly output: MessageType<Out, OutInit>;
}

type Calls = typeof calls;
export type PeerCallName = keyof Calls;
export type PeerRequest<N extends PeerCallName> = ReturnType<Calls[N]["input"]["decode"]>;
export type PeerResponse<N extends PeerCallName> = ReturnType<Calls[N]["output"]["decode"]>;
type Handler = (request: never) => Promise<unknown>;

const okMarker = Uint8Array.of(0);
const failedMarker = Uint8Array.of(1);
/** Failure codes that are sent back to the caller. Any other failure reaches the caller as "unreachable". */
const forwardedFailureCodes: ReadonlySet<string> = new Set([
  "notLeader",
  "timeout",
  "tooManyRequests",
  "stopped",
  "memberNotFound",
]);
const membershipFailureCodes = [
  "memberExists",
  "peerUrlsExist",
  "badMemberUrls",
  "notEnoughStartedMembers",
  "unhealthyCluster",
  "memberNotLearner",
  "learnerNotReady",
  "tooManyLearners",
] as const;

export class PeerCalls {
  readonly #handlers = new Map<number, { readonly name: PeerCallName; readonly handle: Handler }>();

  /** Registers the handler for a call. Until then, such calls fail. */
  serve<N extends PeerCallName>(name: N, handle: (request: PeerRequest<N>) => Promise<PeerResponse<N>>): void {
    this.#handlers.set(calls[name].kind, { name, handle });
  }

  /** Handles a call received by the Raft driver. @throws Error if the call has no handler */
  async handle(payload: Uint8Array): Promise<Uint8Array> {
    const served = this.#handlers.get(payload[0] ?? 0);
    if (served === undefined) throw new Error(`no handler for peer calls of kind ${payload[0] ?? 0}`);
    const { input, output } = calls[served.name];
    try {
      const response = await served.handle(input.decode(payload.subarray(1)) as never);
      return concatBytes([okMarker, output.encode(response as never)]);
    } catch (error) {
      const text = error instanceof EtcdServerError ? encodeFailure(error.failure) : undefined;
      if (text === undefined) throw error;
      return concatBytes([failedMarker, utf8(text)]);
    }
  }

  /** @throws EtcdServerError with the peer's failure, or "unreachable" | "timeout" | "stopped" */
  async call<N extends PeerCallName>(request: {
    readonly consensus: Pick<Consensus, "ask">;
    readonly to: bigint;
    readonly name: N;
    readonly body: Parameters<Calls[N]["input"]["encode"]>[0];
    readonly timeoutMs: number;
  }): Promise<PeerResponse<N>> {
    const { kind, input, output } = calls[request.name];
    const payload = concatBytes([Uint8Array.of(kind), input.encode(request.body)]);
    let reply: Uint8Array;
    try {
      reply = await request.consensus.ask(request.to, payload, { timeoutMs: request.timeoutMs });
    } catch (error) {
      throw fromRaftError(error);
    }
    if (reply[0] === 0) return output.decode(reply.subarray(1)) as PeerResponse<N>;
    throw new EtcdServerError(failureOf(utf8Text(reply.subarray(1))));
  }
}

function call<In, InInit, Out, OutInit>(
  kind: number,
  input: MessageType<In, InInit>,
  output: MessageType<Out, OutInit>,
): PeerCall<In, InInit, Out, OutInit> {
  return { kind, input, output };
}

/** @returns undefined for a failure that is not sent to the caller */
function encodeFailure(failure: EtcdServerFailure): string | undefined {
  const { code } = failure;
  if (!forwardedFailureCodes.has(code) && !membershipFailureCodes.some((known) => known === code)) return undefined;
  return code === "memberNotFound" ? `${code} ${failure.memberId}` : code;
}

function failureOf(text: string): EtcdServerFailure {
  const [code = "", subject = "0"] = text.split(" ");
  if (code === "memberNotFound") return { code, memberId: BigInt(subject) };
  const membershipCode = membershipFailureCodes.find((known) => known === code);
  if (membershipCode !== undefined) return { code: membershipCode };
  if (code === "notLeader" || code === "tooManyRequests") return { code };
  return code === "timeout" ? { code, cause: "none" } : { code: "unreachable" };
}
