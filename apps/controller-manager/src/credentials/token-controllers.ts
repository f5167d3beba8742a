// Fills in service account token Secrets and deletes expired bootstrap tokens. Each watches only its own type of Secret.
import type { Secret, ServiceAccount } from "@triarch/apimachinery";
import { bootstrapSecretType, bootstrapTokenExpiryMs, signSecretToken } from "@triarch/auth";
import { ApiError, createInformer, namespaceIndex, resourceRefs } from "@triarch/client";
import { dayMs } from "@triarch/pki";
import { type Controller, type ControllerContext, queueController, referenceTo } from "../controller.ts";
import { limitNamespaceEvents } from "../toolkit/event-limit.ts";

const nameAnnotation = "kubernetes.io/service-account.name";
const uidAnnotation = "kubernetes.io/service-account.uid";

/** Adds `token`, `namespace` and `ca.crt` to token Secrets, and deletes those whose service account is gone. */
export function serviceAccountTokenController(context: ControllerContext): Controller {
  const keyFile = context.options.credentials?.serviceAccountPrivateKeyFile;
  const select = { fieldSelector: "type=kubernetes.io/service-account-token" };
  const recorder = limitNamespaceEvents(context.recorder("serviceaccount-token-controller"), context.clock);
  const controller = secretController(context, "serviceaccount-token", select, async (secret) => {
    if (keyFile === undefined) return;
    const account = await accountOf(context, secret);
    if (account !== undefined) return populate(context, secret, account, keyFile);
    await deleteSecret(context, secret);
    const message =
      "Deleted the Secret, because its ServiceAccount does not exist or has another uid. For a new token, create the " +
      `account first, and then the Secret without data and without the annotation ${uidAnnotation}`;
    recorder.event(referenceTo(secret, "v1", "Secret"), "Warning", "ServiceAccountNotFound", message);
  });
  context.options.onRootCaChange?.(controller.enqueueAll);
  context.informers
    .get<ServiceAccount>(resourceRefs.serviceAccounts)
    .onChange(({ object }) => controller.enqueueNamespace(object.metadata?.namespace ?? ""));
  return controller;
}

/** Deletes bootstrap tokens an hour after they expire. Until then, a late join is told that its token has expired. */
export function tokenCleanerController(context: ControllerContext): Controller {
  const select = { namespace: "kube-system", fieldSelector: `type=${bootstrapSecretType}` };
  return secretController(context, "token-cleaner", select, async (secret) => {
    const remainingMs = bootstrapTokenExpiryMs(secret) + 3_600_000 - context.clock.nowMs();
    return remainingMs > 0 ? Math.min(remainingMs, dayMs) : deleteSecret(context, secret);
  });
}

/** Reads from the API and not from a cache, because a missing account deletes the Secret. */
async function accountOf({ client }: ControllerContext, secret: Secret): Promise<ServiceAccount | undefined> {
  const { namespace = "", annotations = {} } = secret.metadata ?? {};
  try {
    const account = await client.get<ServiceAccount>(resourceRefs.serviceAccounts, {
      namespace,
      name: annotations[nameAnnotation] ?? "",
    });
    const uid = annotations[uidAnnotation] ?? "";
    return uid === "" || uid === account.metadata?.uid ? account : undefined;
  } catch (error) {
    if (error instanceof ApiError && error.code === 404) return undefined;
    throw error;
  }
}

async function populate(
  { platform, client, options }: ControllerContext,
  secret: Secret,
  account: ServiceAccount,
  keyFile: string,
): Promise<void> {
  const { namespace = "", name: secretName = "", annotations } = secret.metadata ?? {};
  const { name = "", uid = "" } = account.metadata ?? {};
  const encode = (value: string): string => Buffer.from(value).toString("base64");
  const data = { ...secret.data };
  data["namespace"] ||= encode(namespace);
  data["token"] ||= encode(
    await signSecretToken(await platform.files.readFile(keyFile, "utf8"), {
      namespace,
      secretName,
      serviceAccount: { name, uid },
    }),
  );
  if (options.rootCa !== undefined) data["ca.crt"] = encode(options.rootCa);
  if (Object.entries(data).every(([key, value]) => secret.data?.[key] === value)) return;
  const metadata = { ...secret.metadata, annotations: { ...annotations, [uidAnnotation]: uid } };
  await client.update(resourceRefs.secrets, { ...secret, metadata, data });
}

function deleteSecret({ client }: ControllerContext, secret: Secret): Promise<void> {
  const { namespace = "", name = "", resourceVersion = "" } = secret.metadata ?? {};
  return client.delete(resourceRefs.secrets, { namespace, name }, { preconditions: { resourceVersion } });
}

function secretController(
  context: ControllerContext,
  name: string,
  select: { readonly namespace?: string; readonly fieldSelector: string },
  reconcile: (secret: Secret) => Promise<number | void>,
): Controller & { enqueueNamespace(namespace: string): void; readonly enqueueAll: () => void } {
  const { client, clock, rng, logger } = context;
  const secrets = createInformer<Secret>(
    { client, clock, rng, logger, ref: resourceRefs.secrets, select },
    { platform: context.platform },
  );
  const controller = queueController(context, name, {
    concurrency: 2,
    reconcile: async (key) => {
      const secret = secrets.lister.get(key);
      return secret === undefined ? undefined : reconcile(secret);
    },
  });
  const enqueue = ({ metadata }: Secret): void => controller.queue.add(`${metadata?.namespace}/${metadata?.name}`);
  secrets.onChange(({ object }) => enqueue(object));
  return {
    name,
    enqueueAll: () => secrets.lister.list().forEach(enqueue),
    enqueueNamespace: (namespace) => secrets.lister.byIndex(namespaceIndex, namespace).forEach(enqueue),
    run: async (signal) => {
      const synced = secrets.start(signal).catch((error: unknown) => {
        if (!signal.aborted) throw error;
      });
      await Promise.all([synced, controller.run(signal)]);
    },
  };
}
