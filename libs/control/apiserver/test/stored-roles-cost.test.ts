// Every request is authorized, so each version of a binding must be decoded only once, however many there are.
import t from "tap";
import type { JsonObject } from "@triarch/apimachinery";
import type { UserInfo } from "@triarch/auth";
import { storedRoles } from "../src/identity/stored-roles.ts";
import type { EncodedObject, StoredResource } from "@triarch/api-storage";

const apiGroup = "rbac.authorization.k8s.io";

/** The part of resource storage that roles are read from; it counts how often an object is decoded. */
class CountingStore {
  readonly #objects = new Map<string, Map<string, EncodedObject>>();
  #changes = 0;
  reads = 0;

  set(resource: string, namespace: string, name: string, object: JsonObject): void {
    this.#changes += 1;
    const read = (): JsonObject => {
      this.reads += 1;
      return object;
    };
    const stored = { namespace, name, labels: () => ({}), object: read } as Partial<EncodedObject> as EncodedObject;
    this.#of(resource).set(`${namespace}/${name}`, stored);
  }

  peek({ resource }: StoredResource, key: { readonly namespace: string; readonly name: string }) {
    return this.#of(resource).get(`${key.namespace}/${key.name}`);
  }

  peekAll({ resource }: StoredResource, namespace: string): readonly EncodedObject[] {
    return [...this.#of(resource).values()].filter((object) => namespace === "" || object.namespace === namespace);
  }

  peekedState(): number {
    return this.#changes;
  }

  #of(resource: string): Map<string, EncodedObject> {
    const known = this.#objects.get(resource) ?? new Map<string, EncodedObject>();
    this.#objects.set(resource, known);
    return known;
  }
}

function account(name: string): UserInfo {
  return { name: `system:serviceaccount:default:${name}`, uid: "", groups: ["system:serviceaccounts"] };
}

function bind(store: CountingStore, name: string, role: string, subject: string): void {
  const subjects = [{ kind: "ServiceAccount", namespace: "default", name: subject }];
  store.set("clusterrolebindings", "", name, { roleRef: { apiGroup, kind: "ClusterRole", name: role }, subjects });
}

t.test("two thousand bindings are read once, and again only what changed", async (t) => {
  const store = new CountingStore();
  for (let i = 0; i < 2_000; i++) {
    const rules = [{ verbs: ["get"], apiGroups: [""], resources: [`r${i}`] }];
    store.set("clusterroles", "", `role-${i}`, { rules });
    bind(store, `all-${i}`, `role-${i}`, "all");
  }
  bind(store, "one", "role-7", "one");
  const roles = storedRoles(store);
  t.equal(roles.rulesFor(account("all"), "default").length, 2_000);
  const first = store.reads;
  t.equal(first, 4_001, "each role and each binding");
  for (let i = 0; i < 100; i++) roles.rulesFor(account("all"), `namespace-${i}`);
  t.match(roles.rulesFor(account("one"), "default"), [{ resources: ["r7"] }]);
  t.equal(store.reads, first, "nothing again");

  bind(store, "one", "role-8", "one");
  t.match(roles.rulesFor(account("one"), "default"), [{ resources: ["r8"] }], "a change counts at once");
  t.equal(store.reads, first + 1, "and is all that is read");
  store.set("clusterroles", "", "role-8", { rules: [] });
  t.same(roles.rulesFor(account("one"), "default"), []);
  t.equal(store.reads, first + 2);
});
