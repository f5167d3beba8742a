/** Messages of `etcdserverpb.Cluster`, and `membershippb`. Source: etcd api/etcdserverpb/rpc.proto, api/membershippb/membership.proto. */
import { defineMessage, field as f, type Init, type Value } from "@triarch/protobuf";
import { ResponseHeader } from "./kv.ts";

export const Member = defineMessage(
  "etcdserverpb.Member",
  {
    id: f.id(1),
    name: f.string(2),
    peerUrls: f.strings(3),
    clientUrls: f.strings(4),
    isLearner: f.boolean(5),
  },
  { jsonNames: { id: "ID", peerUrls: "peerURLs", clientUrls: "clientURLs", isLearner: "isLearner" } },
);
export type Member = Value<typeof Member>;

export const MemberAddRequest = defineMessage(
  "etcdserverpb.MemberAddRequest",
  {
    peerUrls: f.strings(1),
    isLearner: f.boolean(2),
    /**
     * A triarch extension, numbered well above etcd's fields: the voter that this learner will replace, which may be
     * down. 0 for none.
     */
    replacedId: f.id(1000),
    /** A triarch extension: learners that have started, such as standbys, do not count against the limit of one. */
    besideStandbys: f.boolean(1001),
    /** A triarch extension: the learner will not promote itself, so it may be added while voters are down. */
    isStandby: f.boolean(1002),
  },
  { jsonNames: { peerUrls: "peerURLs", isLearner: "isLearner" } },
);
export type MemberAddRequest = Value<typeof MemberAddRequest>;
export type MemberAddRequestInit = Init<typeof MemberAddRequest>;

export const MemberAddResponse = defineMessage("etcdserverpb.MemberAddResponse", {
  header: f.nested(1, () => ResponseHeader),
  member: f.nested(2, () => Member),
  members: f.list(3, () => Member),
});
export type MemberAddResponse = Value<typeof MemberAddResponse>;

export const MemberRemoveRequest = defineMessage(
  "etcdserverpb.MemberRemoveRequest",
  { id: f.id(1) },
  { jsonNames: { id: "ID" } },
);
export type MemberRemoveRequest = Value<typeof MemberRemoveRequest>;

export const MemberUpdateRequest = defineMessage(
  "etcdserverpb.MemberUpdateRequest",
  {
    id: f.id(1),
    peerUrls: f.strings(2),
  },
  { jsonNames: { id: "ID", peerUrls: "peerURLs" } },
);
export type MemberUpdateRequest = Value<typeof MemberUpdateRequest>;

export const MemberListRequest = defineMessage("etcdserverpb.MemberListRequest", { linearizable: f.boolean(1) });
export type MemberListRequest = Value<typeof MemberListRequest>;

export const MemberPromoteRequest = defineMessage(
  "etcdserverpb.MemberPromoteRequest",
  { id: f.id(1) },
  { jsonNames: { id: "ID" } },
);
export type MemberPromoteRequest = Value<typeof MemberPromoteRequest>;

const headerAndMembers = {
  header: f.nested(1, () => ResponseHeader),
  members: f.list(2, () => Member),
};
export const MemberRemoveResponse = defineMessage("etcdserverpb.MemberRemoveResponse", headerAndMembers);
export type MemberRemoveResponse = Value<typeof MemberRemoveResponse>;
export const MemberUpdateResponse = defineMessage("etcdserverpb.MemberUpdateResponse", headerAndMembers);
export type MemberUpdateResponse = Value<typeof MemberUpdateResponse>;
export const MemberListResponse = defineMessage("etcdserverpb.MemberListResponse", headerAndMembers);
export type MemberListResponse = Value<typeof MemberListResponse>;
export const MemberPromoteResponse = defineMessage("etcdserverpb.MemberPromoteResponse", headerAndMembers);
export type MemberPromoteResponse = Value<typeof MemberPromoteResponse>;

/** A triarch extension: replaces a voter with a learner in one step. */
export const MemberReplaceRequest = defineMessage("triarch.MemberReplaceRequest", {
  learnerId: f.id(1),
  removedId: f.id(2),
});
export type MemberReplaceRequest = Value<typeof MemberReplaceRequest>;
export const MemberReplaceResponse = defineMessage("triarch.MemberReplaceResponse", headerAndMembers);
export type MemberReplaceResponse = Value<typeof MemberReplaceResponse>;

/** The attributes that a member publishes once it has started. */
const MemberAttributes = defineMessage("membershippb.Attributes", {
  name: f.string(1),
  clientUrls: f.strings(2),
});
type MemberAttributes = Value<typeof MemberAttributes>;

export const ClusterVersionSetRequest = defineMessage("membershippb.ClusterVersionSetRequest", {
  version: f.string(1),
});
export type ClusterVersionSetRequest = Value<typeof ClusterVersionSetRequest>;

export const ClusterMemberAttrSetRequest = defineMessage("membershippb.ClusterMemberAttrSetRequest", {
  memberId: f.id(1),
  memberAttributes: f.nested(2, () => MemberAttributes),
});
export type ClusterMemberAttrSetRequest = Value<typeof ClusterMemberAttrSetRequest>;

export const DowngradeInfoSetRequest = defineMessage("membershippb.DowngradeInfoSetRequest", {
  enabled: f.boolean(1),
  version: f.string(2),
});
export type DowngradeInfoSetRequest = Value<typeof DowngradeInfoSetRequest>;
