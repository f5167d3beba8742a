import {
  AlarmAction,
  MemberAddRequest,
  type AlarmRequest,
  type AlarmResponse,
  type ExchangeMarkResponse,
  type HashKvResponse,
  type HashResponse,
  type MemberAddRequestInit,
  type MemberAddResponse,
  type MemberListResponse,
  type MemberPromoteRequest,
  type MemberPromoteResponse,
  type MemberRemoveRequest,
  type MemberRemoveResponse,
  type MemberReplaceRequest,
  type MemberReplaceResponse,
  type MemberUpdateRequest,
  type MemberUpdateResponse,
  type StatusResponse,
} from "@triarch/etcd-proto";
import { etcdText } from "./errors.ts";
import type { SnapshotFile } from "./etcd-server.ts";
import { exchangeMark } from "./history-marks.ts";
import { ServedRequests } from "./served-requests.ts";

/** Serves the requests that concern the cluster rather than keys: membership, alarms and maintenance. */
export abstract class ClusterRequests extends ServedRequests {
  async memberList(request: { readonly linearizable: boolean }): Promise<MemberListResponse> {
    this.assertRunning();
    if (request.linearizable) await this.parts.reads.barrier();
    this.assertOpen();
    const members = this.parts.state.membership.list();
    return { header: this.headerAt(0), members: members.map((member) => ({ ...member })) };
  }

  async memberAdd(request: MemberAddRequestInit): Promise<MemberAddResponse> {
    this.assertOpen();
    this.authorizeAdmin();
    return { ...(await this.parts.members.add(MemberAddRequest.create(request))), header: this.headerAt(0) };
  }

  async memberRemove(request: MemberRemoveRequest): Promise<MemberRemoveResponse> {
    this.assertOpen();
    this.authorizeAdmin();
    return { ...(await this.parts.members.remove(request)), header: this.headerAt(0) };
  }

  async memberUpdate(request: MemberUpdateRequest): Promise<MemberUpdateResponse> {
    this.assertOpen();
    this.authorizeAdmin();
    return { ...(await this.parts.members.update(request)), header: this.headerAt(0) };
  }

  async memberPromote(request: MemberPromoteRequest): Promise<MemberPromoteResponse> {
    this.assertOpen();
    this.authorizeAdmin();
    return { ...(await this.parts.members.promote(request)), header: this.headerAt(0) };
  }

  async memberReplace(request: MemberReplaceRequest): Promise<MemberReplaceResponse> {
    this.assertOpen();
    this.authorizeAdmin();
    return { ...(await this.parts.members.replace(request)), header: this.headerAt(0) };
  }

  async alarm(request: AlarmRequest): Promise<AlarmResponse> {
    this.assertOpen();
    if (request.action === AlarmAction.get) {
      const all = this.parts.state.alarms.list(request.alarm);
      const alarms = all.filter((alarm) => request.memberId === 0n || alarm.memberId === request.memberId);
      return { header: this.header(), alarms };
    }
    const applied = (await this.propose({ alarm: request })) as {
      readonly revision: number;
      readonly alarms: AlarmResponse["alarms"];
    };
    return { header: this.headerAt(applied.revision), alarms: applied.alarms };
  }

  async status(): Promise<StatusResponse> {
    this.assertRunning();
    const hasState = this.hasState();
    const status = await this.parts.maintenance.status(this.header());
    return hasState ? status : { ...status, errors: [etcdText({ code: "noState" }), ...status.errors] };
  }

  async hash(): Promise<HashResponse> {
    this.assertOpen();
    this.authorizeAdmin();
    await this.parts.reads.snapshotInstalled();
    return { header: this.header(), hash: await this.parts.maintenance.hash() };
  }

  async hashKv(request: { readonly revision: number }): Promise<HashKvResponse> {
    this.assertOpen();
    this.authorizeAdmin();
    await this.parts.reads.snapshotInstalled();
    return { header: this.header(), ...(await this.parts.state.mvcc.hashKv(request.revision)) };
  }

  async exchangeMark(request: { readonly mark: Uint8Array }): Promise<ExchangeMarkResponse> {
    this.assertServing();
    this.authorizeAdmin();
    return exchangeMark(this.parts, request.mark);
  }

  async defragment(): Promise<void> {
    this.assertOpen();
    this.authorizeAdmin();
    this.parts.maintenance.compactFiles();
  }

  async moveLeader(request: { readonly targetId: bigint }): Promise<void> {
    this.assertOpen();
    this.authorizeAdmin();
    await this.parts.maintenance.moveLeader(request.targetId);
  }

  async snapshot(): Promise<SnapshotFile> {
    this.assertServing();
    this.authorizeAdmin();
    await this.parts.reads.snapshotInstalled();
    return this.parts.maintenance.snapshot(this.parts.state.mvcc.revision);
  }

  async handOverLeadership(): Promise<void> {
    this.assertRunning();
    this.authorizeAdmin();
    await this.parts.maintenance.handOverLeadership();
  }
}
