// What the main thread and a worker send each other for one job. Objects travel as JSON, which is copied and not parsed.
import type {
  EncodedBytes,
  GetOptions,
  ObjectKey,
  PreparedObject,
  UpdateOptions,
  UpdateResult,
} from "@triarch/api-storage";
import type { RequestAttributes, UserInfo } from "@triarch/auth";
import type { Admission, AdmissionRequest } from "../admission/admission.ts";
import type { ParamKind, ParamRef } from "../admission/policies/policy-params.ts";
import type { ItemFormat } from "../codec/encode-item.ts";
import type { ResourceRequest } from "../request/request-info.ts";
import type { ApiRequest, DocumentResponse } from "../request/response.ts";
import type { WebhookClient, WebhookText } from "../tunnel/webhook-client.ts";
import type { ChangedFields, SentFields } from "./sent-fields.ts";

export interface SentResource {
  readonly group: string;
  readonly version: string;
  readonly resource: string;
  /** Identifies the version of a custom resource's definition. */
  readonly definitionId?: number | undefined;
}

export function nameOf({ group, version, resource }: SentResource): SentResource {
  return { group, version, resource };
}

export interface SentObject extends ObjectKey {
  readonly modRevision: number;
  readonly json: Uint8Array;
  readonly tailBytes: number;
}

export type SentChange =
  { readonly kind: "delete" | "none" } | { readonly kind: "put"; readonly object: PreparedObject };

export interface Target<Options> {
  readonly resource: SentResource;
  readonly key: ObjectKey;
  readonly options: Options;
}

export type SentWriteOptions = Omit<UpdateOptions, "fence"> & { readonly isFenced: boolean };

export interface WorkerCalls {
  handle(job: {
    readonly resource: SentResource;
    readonly request: Pick<ApiRequest, "method" | "url" | "path" | "headers" | "body" | "user" | "release"> & {
      readonly query: string;
    };
    readonly info: ResourceRequest;
    readonly nowMs: number;
    readonly seed: number;
  }): Promise<DocumentResponse>;
  encode(job: {
    readonly resource: SentResource;
    readonly json: Uint8Array;
    readonly format: ItemFormat;
    /** What a conversion webhook has made of the object. */
    readonly converted: ReadonlyMap<string, Uint8Array>;
  }): Promise<Uint8Array>;
  convert(job: {
    readonly resource: SentResource;
    readonly stored: readonly Uint8Array[];
  }): Promise<readonly Uint8Array[]>;
  readRow(job: {
    readonly resource: SentResource;
    readonly value: Uint8Array;
    readonly revision: number;
  }): Promise<EncodedBytes>;
  /** For the `update` that is in flight. */
  decide(current: SentObject | undefined): Promise<SentChange>;
}

/** What any job may call. */
export interface CommonCalls {
  /** The JSON of the job's CustomResourceDefinition. */
  definition(input: undefined): string;
  post(input: Parameters<WebhookClient["postText"]>): Promise<WebhookText>;
}

export interface SentConfigured {
  readonly id: number;
  readonly name: string;
  /** Absent if the worker has it. */
  readonly json: string | undefined;
}

/** Objects are sent as JSON. */
export interface AdmissionCalls {
  admit(input: {
    /** The plugins before or after the policies and webhooks. */
    readonly part: "all" | "before" | "after";
    readonly step: Exclude<keyof Admission, "admitConnect">;
    readonly resource: SentResource;
    readonly request: Pick<AdmissionRequest, "subresource" | "namespace" | "name" | "dryRun">;
    readonly next: SentFields;
    readonly old: SentFields;
  }): Promise<ChangedFields>;
  configuration(knownIds: ReadonlySet<number>): Promise<{
    readonly pluginNames: readonly string[];
    /** By resource. */
    readonly objects: ReadonlyMap<string, Readonly<Record<"stored" | "fromFiles", readonly SentConfigured[]>>>;
  }>;
  namespace(name: string): Promise<string | undefined>;
  requireParamKind(paramKind: ParamKind): Promise<void>;
  params(input: {
    readonly paramKind: ParamKind;
    readonly paramRef: ParamRef | undefined;
    readonly namespace: string;
  }): Promise<readonly (string | undefined)[]>;
  allows(input: { readonly user: UserInfo; readonly attributes: RequestAttributes }): Promise<boolean>;
  annotate(auditAnnotations: ReadonlyMap<string, string>): void;
}

export interface MainCalls extends CommonCalls, AdmissionCalls {
  get(target: Target<GetOptions>): Promise<SentObject>;
  create(target: Target<SentWriteOptions> & { readonly object: PreparedObject }): Promise<SentObject>;
  update(target: Target<SentWriteOptions>): Promise<Pick<UpdateResult, "outcome"> & { readonly object: SentObject }>;
  /** Takes the addresses and ports of a Service, until `settle`. */
  allocate(input: {
    readonly next: SentFields;
    readonly old: SentFields | undefined;
    readonly dryRun: boolean;
  }): Promise<ChangedFields>;
  settle(outcome: "commit" | "release"): Promise<void>;
  releaseAll(service: SentFields): Promise<void>;
  mayCreate(input: undefined): Promise<void>;
  warn(warnings: readonly string[]): void;
  /** A YAML body as JSON, for the audit log. */
  noteBody(json: string): void;
}
