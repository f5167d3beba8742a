// watch: streams events, one JSON document per line. Plain events are encoded once by the cache and shared by all
// watchers. Tables and metadata are encoded per watcher.
import { apiVersionOf, type ResourceInfo, watchFrame, watchFramePieces } from "@triarch/api";
import { badRequest, internalError, type JsonObject, StatusError } from "@triarch/apimachinery";
import { perPlatform } from "@triarch/platform";
import { type Form, negotiateWatch } from "../codec/accept.ts";
import { type ApiResponse, jsonType, type StreamSink } from "../request/response.ts";
import { statusOfStorageError } from "../request/failures.ts";
import { messageOfStored, storedBody } from "../codec/messages.ts";
import {
  encodeEvent,
  encodeItem,
  encodeStoredItem,
  isEncodedElsewhere,
  type ItemFormat,
} from "../codec/encode-item.ts";
import { isTrue } from "../request/request-info.ts";
import { TurnBudget } from "../request/turn-budget.ts";
import { isConverted, isServedAsStored, servedObject, storedResource } from "../resources/stored-version.ts";
import {
  type EncodedObject,
  type FieldMatcher,
  type StorageError,
  type WatchEnd,
  type WatchEvent,
  type WatchSubscription,
} from "@triarch/api-storage";
import { type ResourceCall, viewOptions } from "./api.ts";
import { type EventBytes, GatheringSink } from "./gathering-sink.ts";
import { type ParsedListOptions, readListOptions } from "./list-options.ts";
import { projectionOf } from "./projection.ts";
import { objectsOfEvent, selectEvent } from "../resources/converted-selection.ts";

const nameField = "metadata.name";
const protobufWatchType = "application/vnd.kubernetes.protobuf;stream=watch";
/** A watch without a timeout ends after 30 to 60 minutes, so that clients rebalance across the servers. */
const watchTimeoutMinMs = 30 * 60_000;
/** The longest timeout that a client may request. */
const watchTimeoutMaxMs = 12 * 60 * 60_000;

/** For the events that are encoded for one watcher, of all watchers together. */
const encodingBudgetOf = perPlatform((platform) => new TurnBudget(platform, 60));

export async function handleWatch(call: ResourceCall): Promise<ApiResponse> {
  const { request, info, resource } = call;
  const form = negotiateWatch(request.headers.accept, resource);
  const options = { ...readListOptions(resource, request.query, "watch") };
  if (info.name !== "") options.fieldSelector = only(info.name, options.fieldSelector);
  checkVersion(options.resourceVersion);
  const contentType = form.encoding === "protobuf" ? protobufWatchType : jsonType;
  const isWatchList = isTrue(request.query.get("sendInitialEvents") ?? "false") && options.allowBookmarks;
  return { kind: "stream", contentType, isWatchList, run: (sink) => runWatch(call, form, options, sink) };
}

/** Builds the selector for a watch of one named object. A given selector must select the same name. */
function only(name: string, given: FieldMatcher | undefined): FieldMatcher {
  if (given !== undefined && given.matchesEverything !== true) {
    if (given.exactly(nameField) === name) return given;
    throw new StatusError(badRequest("fieldSelector metadata.name doesn't match requested name"));
  }
  return {
    matches: (fields) => fields[nameField] === name,
    exactly: (field) => (field === nameField ? name : undefined),
  };
}

/** Kubernetes responds to a malformed version with 500. It is a client error, so this server responds with 400. */
function checkVersion(resourceVersion: string): void {
  if (/^\d*$/.test(resourceVersion)) return;
  const shown = JSON.stringify(resourceVersion);
  throw new StatusError(
    badRequest(`resourceVersion: Invalid value: ${shown}: strconv.ParseUint: parsing ${shown}: invalid syntax`),
  );
}

function runWatch(call: ResourceCall, form: Form, options: ParsedListOptions, sink: StreamSink): void {
  const { api, info, resource } = call;
  const output = new GatheringSink(sink);
  const lineOf = eventWriter(call, form, options.convertedSelector, output);
  const send = (line: EventBytes | undefined): boolean => line === undefined || output.write(line);
  const { conversions, customResources } = api.registry;
  const subscription: WatchSubscription = api.registry.store.watch(
    storedResource(resource),
    {
      namespace: info.namespace,
      labelSelector: options.labelSelector,
      fieldSelector: options.fieldSelector,
      resourceVersion: options.resourceVersion,
      sendInitialEvents: options.sendInitialEvents,
      allowBookmarks: options.allowBookmarks,
      marksPresent: options.catchesUp,
      timeoutMs: timeoutMs(options.timeoutSeconds, api.registry.rng.next()),
      signal: sink.signal,
    },
    {
      event: (event) => {
        const items = objectsOfEvent(options.convertedSelector, event);
        const shown = conversions.ready(resource, items);
        const line =
          shown === undefined
            ? conversions.prepare(resource, items).then((made) => lineOf(event, made))
            : lineOf(event, shown);
        if (!(line instanceof Promise)) return send(line);
        // If the buffer is full, the drain handler resumes. A lost event aborts the watch, and the client resumes from
        // its last revision.
        line.then((encoded) => send(encoded) && subscription.resume()).catch(() => sink.abort());
        return false;
      },
      caughtUp: () => {
        output.stopGathering();
        sink.onStarted?.();
        if (options.catchesUp) end();
      },
      end: (end) => {
        output.stopGathering();
        finish(end, form, sink, resource);
      },
    },
  );
  const end = (): void => {
    subscription.close();
    output.stopGathering();
    sink.end();
  };
  sink.onDrained(() => subscription.resume());
  // End the watch when the definition changes. The client reconnects and sees objects under the new schema.
  const forget = customResources.onChange(resource, end);
  sink.signal.addEventListener("abort", () => {
    forget();
    end();
  });
}

function finish(end: WatchEnd, form: Form, sink: StreamSink, resource: ResourceInfo): void {
  switch (end.kind) {
    case "failed":
      sink.write(encodeEvent(form, "ERROR", errorStatus(end.error, resource)));
      return sink.end();
    case "timeout":
    case "closed":
      return sink.end();
    case "tooSlow":
      return sink.abort();
  }
}

function errorStatus(error: StorageError, resource: ResourceInfo): JsonObject {
  return JSON.parse(JSON.stringify(statusOfStorageError(error, { resource, name: "" }))) as JsonObject;
}

/** @returns an encoder that takes the resource with which `servedObject` converts the event's object */
function eventWriter(
  call: ResourceCall,
  form: Form,
  selector: FieldMatcher | undefined,
  output: GatheringSink,
): (event: WatchEvent, shown: ResourceInfo) => EventBytes | undefined | Promise<EventBytes | undefined> {
  const { resource } = call;
  const { view, encoding } = form;
  const project = projectionOf(call);
  const isWhole = project === undefined;
  const isPlainJson = isWhole && view.kind === "plain" && encoding === "json";
  if (isPlainJson && !isConverted(resource)) return (event) => event.line();
  const isUnfiltered = isWhole && selector === undefined;
  const needsMetadataOnly = isUnfiltered && !isConverted(resource) && view.kind === "metadata";
  const encodeElsewhere =
    isWhole && messageOfStored(resource, form) === undefined ? call.api.largeObjects?.encoderFor(call) : undefined;
  let sent = 0;
  const formatOf = (type: string, resourceVersion?: string): ItemFormat => ({
    ...viewOptions(call),
    form,
    resourceVersion,
    event: { type, isFirst: sent++ === 0 },
  });
  const encodeHere = (event: WatchEvent, shown: ResourceInfo): Uint8Array | undefined => {
    if (event.kind === "bookmark") return encodeItem(resource, servedBookmark(resource, event), formatOf("BOOKMARK"));
    if (isPlainJson && isUnfiltered && isServedAsStored(shown, event.object)) return event.line();
    const frame = isUnfiltered ? sharedFrame(resource, form, event) : undefined;
    if (frame !== undefined) return frame;
    if (needsMetadataOnly) return encodeStoredItem(resource, event.object.json(), formatOf(event.type));
    const selected = selectEvent(selector, shown, event);
    if (selected === undefined) return undefined;
    const object = servedObject(shown, selected.object.object());
    return encodeItem(resource, project?.(object) ?? object, formatOf(selected.type, selected.resourceVersion));
  };
  const encodingBudget = encodingBudgetOf(call.api.platform);
  const sharesFrames = isUnfiltered && view.kind === "plain" && encoding === "protobuf" && !isConverted(resource);
  const piecesOfAdded = sharesFrames ? watchFramePieces("ADDED", apiVersionOf(resource), resource.kind) : undefined;
  return (event, shown) => {
    if (event.kind === "bookmark") return encodeHere(event, shown);
    // No other watcher gets the events of this one's initial state, so a frame would be copied once and discarded.
    if (piecesOfAdded !== undefined && output.isGathering && event.type === "ADDED")
      return encodingBudget.run(() => piecesOfAdded(event.object.message()));
    const isLarge = (item: EncodedObject | undefined) => item !== undefined && isEncodedElsewhere(shown, item, form);
    if (encodeElsewhere !== undefined && objectsOfEvent(selector, event).some(isLarge)) {
      const selected = selectEvent(selector, shown, event);
      return selected && encodeElsewhere(shown, selected.object, formatOf(selected.type, selected.resourceVersion));
    }
    return (sharesFrames ? frames.get(event) : undefined) ?? encodingBudget.run(() => encodeHere(event, shown));
  };
}

/** Caches the frames of plain events, so that each is encoded once for all watchers. */
const frames = new WeakMap<WatchEvent, Uint8Array>();

/** @returns undefined if the event must be encoded for this watcher */
function sharedFrame(resource: ResourceInfo, form: Form, event: WatchEvent): Uint8Array | undefined {
  if (event.kind === "bookmark" || form.encoding !== "protobuf" || isConverted(resource)) return undefined;
  const known = form.view.kind === "plain" ? frames.get(event) : undefined;
  if (known !== undefined) return known;
  const body = storedBody(resource, event.object, form);
  if (body === undefined) return undefined;
  const frame = watchFrame(event.type, body);
  if (form.view.kind === "plain") frames.set(event, frame);
  return frame;
}

/** A bookmark has only metadata, so a conversion webhook never sees it. */
function servedBookmark(resource: ResourceInfo, event: WatchEvent): JsonObject {
  const bookmark = bookmarkOf(event);
  if (resource.custom === undefined) return servedObject(resource, bookmark);
  return { ...bookmark, apiVersion: apiVersionOf(resource) };
}

/** Parses the bookmark's object from the line that the cache encoded. */
function bookmarkOf(event: WatchEvent): JsonObject {
  const { object } = JSON.parse(Buffer.from(event.line()).toString()) as { readonly object?: JsonObject };
  if (object === undefined) throw new StatusError(internalError("a bookmark has no object"));
  return object;
}

function timeoutMs(seconds: number | undefined, chance: number): number {
  if (seconds === undefined || seconds <= 0) return Math.floor(watchTimeoutMinMs * (1 + chance));
  return Math.min(seconds * 1000, watchTimeoutMaxMs);
}
