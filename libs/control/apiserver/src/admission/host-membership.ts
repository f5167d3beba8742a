// Binds a joined agent to one Node object. Without this, a create that is in flight while an administrator deletes the
// Node would bring the host back, and so would a host that never confirmed its join.
import { childOf, deepCopy, type JsonObject, objectAt, textAt } from "@triarch/apimachinery";
import { type Change, type EncodedObject, type ResourceStore } from "@triarch/api-storage";
import { encodeHostRecord, type HostRecord, isHostRemoved, nodeNameOf } from "@triarch/auth";
import { boundResource } from "../identity/bound-objects.ts";
import { hostRecordKey, hostRecordOf, readHostRecord, removedMessage } from "../identity/removed-hosts.ts";
import { type AdmissionPlugin, isCore, forbiddenError } from "./admission.ts";

export function hostMembership(store: ResourceStore): AdmissionPlugin {
  return {
    name: "HostMembership",
    admitCreate: async (request) => {
      const nodeName = isCore(request, "nodes") ? nodeNameOf(request.user) : undefined;
      if (nodeName === undefined) return;
      const record = await readHostRecord(store, nodeName);
      if (record !== undefined && isHostRemoved(record, undefined)) {
        throw forbiddenError(request, request.object, removedMessage(nodeName));
      }
    },
    admitDelete: async (request, node) => {
      if (!isCore(request, "nodes") || request.dryRun === true) return;
      const name = textAt(objectAt(node, "metadata"), "name");
      if (!isUnbound(await readHostRecord(store, name))) return;
      await store.update(boundResource("Secret"), hostRecordKey(name), (secret) => bindTo(node, secret));
    },
  };
}

function isUnbound(record: HostRecord | undefined): record is HostRecord {
  return record?.role === "agent" && record.nodeUid === undefined;
}

/** The host stays a member if the deletion then fails. */
function bindTo(node: JsonObject, secret: EncodedObject | undefined): Change {
  const record = hostRecordOf(secret?.object());
  if (secret === undefined || !isUnbound(record)) return { kind: "none" };
  const nodeUid = textAt(objectAt(node, "metadata"), "uid");
  const object = deepCopy(secret.object());
  childOf(object, "data")["host"] = encodeHostRecord({ ...record, joiningSinceMs: undefined, nodeUid }).host;
  return { kind: "put", object };
}
