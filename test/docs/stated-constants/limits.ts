// The constants behind docs/reference/limits.md and docs/internals/request-costs.md.
import { parsePortRange, settingDefaults } from "@triarch/apimachinery";
import { assertDefined } from "@triarch/base";
import { constantsOf } from "../source-constants.ts";
import { mebibyte, secondMs, states, type Statement } from "../statements.ts";

const transport = constantsOf("libs/control/apiserver/src/transport/limits.ts");
const httpServer = constantsOf("libs/control/apiserver/src/transport/http-server.ts");
const bodies = constantsOf("libs/control/apiserver/src/transport/read-body.ts");
const responses = constantsOf("libs/control/apiserver/src/transport/response-writer.ts");
const tunnel = constantsOf("libs/control/apiserver/src/request/tunnel.ts");
const resets = constantsOf("libs/system/net/src/listener/stream-resets.ts");
const fairness = constantsOf("libs/control/apiserver/src/flow-control/fairness.ts");
const yamlThread = constantsOf("libs/control/apiserver/src/codec/yaml-thread.ts");
const largeDocuments = constantsOf("libs/control/apiserver/src/request/large-documents.ts");
const largeThreads = constantsOf("libs/control/apiserver/src/large-objects/large-object-threads.ts");
const storedObject = constantsOf("libs/kube/api-storage/src/stored-object.ts");
const workCatalogue = constantsOf("test/hostile/work/catalogue.ts");
const largeWrites = constantsOf("libs/control/apiserver/src/large-objects/large-writes.ts");
const jobThread = constantsOf("libs/control/apiserver/src/large-objects/job-thread.ts");
const hostSpec = constantsOf("libs/ops/host-files/src/specs/host-spec.ts");
const nodePorts = assertDefined(parsePortRange(settingDefaults.serviceNodePortRange), "the default is a range");
const documents = constantsOf("libs/kube/apimachinery/src/document-size.ts");
const objectMeta = constantsOf("libs/kube/apimachinery/src/meta/object-meta.ts");
const status = constantsOf("libs/kube/apimachinery/src/meta/status.ts");
const json = constantsOf("libs/base/src/untrusted-json.ts");
const repeated = constantsOf("libs/kube/api/src/structure/repeated-members.ts");
const config = constantsOf("libs/kube/api/src/kinds/config.ts");
const jsonPatch = constantsOf("libs/kube/api/src/patch/json-patch.ts");
const mergePatch = constantsOf("libs/kube/api/src/patch/strategic-merge-patch.ts");
const schemaBudget = constantsOf("libs/kube/api/src/validation/schema-budget.ts");
const schemaValues = constantsOf("libs/kube/api/src/validation/schema-values.ts");
const jsonPath = constantsOf("libs/kube/api/src/custom/json-path.ts");
const celParser = constantsOf("libs/kube/cel/src/parser.ts");
const celCompile = constantsOf("libs/kube/cel/src/compile.ts");
const celChecker = constantsOf("libs/kube/cel/src/checker.ts");
const celTypes = constantsOf("libs/kube/cel/src/types.ts");
const celBudget = constantsOf("libs/kube/cel/src/compile-budget.ts");
const celCode = constantsOf("libs/kube/cel/src/code.ts");
const validation = constantsOf("libs/kube/api/src/validation/bounded-validation.ts");
const customRules = constantsOf("libs/kube/api/src/validation/custom-rules.ts");
const escalation = constantsOf("libs/kube/auth/src/escalation.ts");
const scans = constantsOf("libs/kube/api-storage/src/scan-slices.ts");
const planner = constantsOf("libs/control/scheduling/src/planner.ts");
const placement = constantsOf("libs/control/scheduling/src/placement-steps.ts");
const allocator = constantsOf("libs/control/device-allocation/src/allocator.ts");
const targetPorts = constantsOf("libs/control/reconcile/src/target-ports.ts");
const shares = constantsOf("libs/network/packet-rules/src/services/namespace-shares.ts");
const watch = constantsOf("libs/kube/api-storage/src/client-watch.ts");
const ring = constantsOf("libs/kube/api-storage/src/event-ring.ts");
const store = constantsOf("libs/store/etcd-server/src/server/limits.ts");
const txn = constantsOf("libs/store/mvcc/src/validate.ts");
const kv = constantsOf("libs/store/etcd-grpc/src/kv-service.ts");
const etcdPort = constantsOf("libs/store/etcd-grpc/src/port-limits.ts");
const raft = constantsOf("libs/store/raft-node/src/limits.ts");
const supervisorPort = constantsOf("libs/ops/host/src/port/supervisor-port.ts");
const relay = constantsOf("libs/clients/client/src/relay.ts");
const kubelet = constantsOf("apps/kubelet/src/server/kubelet-server.ts");
const proxy = constantsOf("apps/kube-proxy/src/listeners.ts");
const health = constantsOf("libs/system/telemetry/src/health-server.ts");
const metrics = constantsOf("libs/clients/client/src/component/metrics-server.ts");
const dns = constantsOf("libs/network/dns/src/server.ts");
const readers = constantsOf("libs/system/net/src/listener/stalled-readers.ts");
const streamEnds = constantsOf("libs/system/net/src/listener/stream-ends.ts");
const deadlines = constantsOf("libs/control/apiserver/src/transport/deadlines.ts");
const local = constantsOf("libs/ops/host-files/src/specs/cluster-spec.ts");
const userFile = constantsOf("libs/system/config-file/src/user-file.ts");
const sharedFiles = constantsOf("libs/ops/host-files/src/settings/shared-files.ts");
const imageNames = constantsOf("libs/system/registries/src/archive/image-names.ts");
const dnsPlugin = constantsOf("libs/network/dns/src/custom/plugin.ts");
const child = constantsOf("libs/ops/supervisor/src/processes/child-process.ts");
const hangs = constantsOf("libs/ops/supervisor/src/processes/hang-detector.ts");

/** The threads for large objects multiply the bounds on work by this. */
const raisedWork = documents.number("raisedWorkFactor");

export const limits: readonly Statement[] = [
  states`the command of kubectl exec | ${transport.number("headerBytesMax")}`,
  states`Size of a request's body | ${transport.number("bodyBytesMax")}`,
  states`Size of a stored object | ${store.number("requestBytesMax")}`,
  states`a ConfigMap or a Secret | ${config.number("dataSizeBytesMax")}`,
  states`Annotations of an object | ${objectMeta.number("annotationsSizeBytesMax")}`,
  states`its defaults and managed fields | ${documents.number("documentValuesMax") * raisedWork}`,
  states`review, such as a SubjectAccessReview | ${documents.number("documentValuesMax")}`,
  states`nesting in JSON or YAML | ${json.number("jsonDepthMax")}`,
  states`JSON of a built-in kind | ${repeated.number("repeatedKeysMax")}`,
  states`Values that YAML aliases add | ${documents.number("documentValuesMax")}`,
  states`Operations in a JSON patch | ${jsonPatch.number("jsonPatchOperationsMax")}`,
  states`that a JSON patch copies | ${jsonPatch.number("jsonPatchCopiedBytesMax")}`,
  states`because a merge key repeats | ${mergePatch.number("remergedValuesMax") * raisedWork}`,
  states`schema's defaults, against the schema | ${schemaBudget.number("schemaStepsMax") * raisedWork}`,
  states`of a printer column visits | ${jsonPath.number("visitsMax")}`,
  states`Characters in a CEL expression | ${celParser.number("lengthMax")}`,
  states`types of a CEL expression | ${celCompile.number("checkStepsBase")}, plus ${celCompile.number("checkStepsPerCharacter")}`,
  states`a CEL expression's tree | ${celChecker.number("treeDepthMax")}`,
  states`Levels of one of its types | ${celTypes.number("typeDepthMax")}`,
  states`CEL expressions of an object | ${validation.number("celTokensMax") * raisedWork}, where ${celBudget.number("stepsPerToken")} steps`,
  states`evaluating one CEL expression | ${customRules.number("ruleCostMax")}`,
  states`without escalate or bind grants | ${escalation.number("checkedRightsMax")}`,
  states`the rules that the user holds | ${escalation.number("checkStepsMax")}`,
  states`the nodes and the other pods | ${allocator.number("podStepsMax") * planner.number("placementStepsPerDeviceStep")}`,
  states`numberings of its named ports | ${targetPorts.number("resolvedPortsMax")}`,
  states`the Services of a namespace | ${shares.number("namespaceSizeMax")}`,
  states`more than ${placement.number("freeEntriesMax")} requirements`,
  states`apply conflicts in one response | ${status.number("causesMax")}`,
  states`in one of those errors | ${status.number("causeLengthMax")}`,
  states`in the response's whole message | ${status.number("messageLengthMax")}`,
  states`Requests in flight | ${httpServer.number("requestsInFlightMax")}`,
  states`Open streams, such as watches | ${responses.number("streamsMax")}`,
  states`as exec, attach and port-forward | ${tunnel.number("tunnelsMax")}`,
  states`also of the etcd port | ${resets.number("streamResetBurst")}, and then ${resets.number("streamResetRate")} a second`,
  states`Seats of flow control | ${fairness.number("seatsTotalDefault")}`,
  states`that wait to be parsed | ${yamlThread.number("waitingMax")}`,
  states`YAML bodies of one user | ${yamlThread.number("waitingPerUserMax")}`,
  states`large objects by one user | ${largeThreads.number("writesWaitingPerUserMax")}`,
  states`bodies that are still arriving | ${transport.number("uploadBytesMax")}`,
  states`that memory for anonymous clients | ${transport.number("anonymousUploadBytesMax")}`,
  states`Events queued for one watch | ${watch.number("watchBufferEventsMax")}`,
  states`the events queued for it | ${watch.number("bufferBytesMax")}`,
  states`Size of a request | ${store.number("requestBytesMax")}`,
  states`Operations in a transaction | ${txn.number("txnOperationsMax")}`,
  states`with those of nested ones | ${kv.number("txnMessagesMax")}`,
  states`that wait to be committed | ${store.number("pendingProposalsMax")}`,
  states`not in the database yet | ${store.number("unflushedBytesMax")}`,
  states`Response time | ${store.number("requestTimeoutMs")}`,
  states`Quota, by default | ${store.number("quotaBytesDefault")}`,
  states`Servers of a local cluster | ${local.number("serversMax")}`,
  states`Agents of a local cluster | ${local.number("agentsMax")}`,
  states`a component to stop gracefully | ${child.number("stopTimeoutMs")}`,
  states`component to respond on /livez | ${hangs.number("silenceFirstMs")}`,
  states`no more than ${ring.number("eventsMax")} events of its resource, of at most ${ring.number("bytesMax")} together`,
  states`API | ${transport.number("connectionsMax")}, or ${transport.number("descriptorShare")}`,
  states`that is less | ${transport.number("handshakeTimeoutMs")}`,
  states`and ${transport.number("requestReadTimeoutMs")} each for a request's headers`,
  states`supervisor | ${supervisorPort.number("connectionsMax")} | ${supervisorPort.number("handshakeTimeout")}`,
  states`handshake, and ${supervisorPort.number("requestTimeout")} for a request`,
  states`etcd API | ${etcdPort.number("connectionsMax")} | ${etcdPort.number("handshakeTimeoutMs")}`,
  states`and ${etcdPort.number("messageTimeoutMs")} for a message`,
  states`Raft peers | ${raft.number("connectionsMax")} | ${raft.number("tlsHandshakeTimeoutMs")}`,
  states`and ${raft.number("frameTimeoutMs")} for a frame`,
  states`balancer | ${relay.number("connectionsMax")} | ${relay.number("clientTimeoutMsDefault")}`,
  states`kubelet | ${kubelet.number("connectionsMax")} | ${kubelet.number("receiveTimeoutDefaultMs")}`,
  states`kube-proxy's health | ${proxy.number("connectionsMax")} | ${proxy.number("requestTimeoutMs")}`,
  states`other health ports | ${health.number("connectionsMax")} | ${health.number("requestTimeoutMsDefault")}`,
  states`metrics | ${metrics.number("connectionsMax")} | ${metrics.number("receiveTimeoutMs")}`,
  states`DNS over TCP | ${dns.number("connectionsMax")} | ${dns.number("exchangeTimeoutDefaultMs")}`,
  states`after ${transport.number("idleTimeoutMs")} on the API port, and after ${etcdPort.number("idleTimeoutMs")}`,
  states`is closed after ${streamEnds.number("endedSilenceMs")} of silence`,
  states`An open stream is closed after ${tunnel.number("tunnelIdleMs")}`,
  states`stays unread for ${transport.number("responseStallTimeoutMs")}`,
  states`stays unread for ${etcdPort.number("responseStallTimeoutMs")}`,
  states`on a new host | ${hostSpec.number("podPidsMax")}`,
  states`token that you name | ${userFile.number("userFileBytesMax")}`,
  states`a file for triarch config set | ${sharedFiles.number("sharedFileBytesMax")}`,
  states`an archive of the images folder | ${imageNames.number("listBytesMax")}`,
  states`counted for each zone | ${dnsPlugin.number("zoneRecordsMax")}`,
  states`Node ports | ${nodePorts.first}-${nodePorts.last}`,
  states`restarted after ${child.number("backoffFirstMs")}`,
  states`delay doubles up to ${child.number("backoffMaxMs")}`,
  states`a second for each ${readers.number("bytesPerMsMin") * secondMs}`,
];

export const requestCosts: readonly Statement[] = [
  states`for every ${celCode.number("stepsPerUnit")} steps of evaluation`,
  states`more than ${schemaBudget.number("sharedSchemaStepsMax")} steps for its schema, ${validation.number("sharedCelTokensMax")} CEL tokens`,
  states`or ${customRules.number("sharedRuleStepsMax")} steps for one validation rule`,
  states`pause after ${scans.number("stepsPerTurn")} lookups`,
  states`which a follower may lag | ${raft.number("catchUpEntries")}`,
  states`Size of those entries | ${raft.number("catchUpBytesMax")}`,
  states`one value takes ${schemaValues.number("stepsPerValue")} steps`,
  states`YAML bodies over ${yamlThread.number("inlineYamlBytesMax")}`,
  states`or with more than ${yamlThread.number("inlineYamlSeparatorsMax")} separators`,
  states`the events of the last ${ring.number("freshMs")}`,
  states`or in ${ring.number("freshBytesMin")} if that is more`,
  states`Of older events it keeps ${ring.number("staleBytesMax")}`,
  states`from the store stay for ${ring.number("holdMs")}`,
  states`Objects with ${largeDocuments.number("largeValuesMin")} values`,
  states`that starts at ${largeDocuments.number("largeYamlValuesMin")} values`,
  states`for a new pod at ${largeWrites.number("largePodValuesMin")}`,
  states`Endpoints and EndpointSlices, it starts at ${largeWrites.number("largeAddressValuesMin")}`,
  states`values or ${largeWrites.number("largeIpv6AddressesMin")} IPv6 addresses`,
  states`Services and NetworkPolicies at ${largeWrites.number("largeRangeValuesMin")}`,
  states`converts stored protobuf of ${storedObject.number("convertedAheadBytesMin")} or more`,
  states`holds that thread for more than ${workCatalogue.number("stallMsMax")} of CPU`,
  states`An HTTP/2 connection that has carried more than ${deadlines.number("surelyDeliveredBytes")}`,
  states`received it all, for at most ${streamEnds.number("endedSilenceMs")}`,
  states`take ${etcdPort.number("partialBytesMax")} on the etcd port, and ${raft.number("partialBytesMax")}`,
  states`at most ${metrics.number("reviewsInFlightMax")} token or access reviews`,
  states`threads of up to ${jobThread.number("maxOldGenerationSizeMb") * mebibyte}`,
  states`source address up to ${bodies.number("unidentifiedBytesMax")}`,
];
