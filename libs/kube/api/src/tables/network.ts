// Tables of Services, endpoints and the other networking kinds.
import {
  type Endpoints,
  type EndpointSlice,
  type Ingress,
  type IngressRule,
  type IPAddress,
  type NetworkPolicy,
  type Service,
  type ServiceCIDR,
  typed,
} from "@triarch/apimachinery";
import { ageOf, labelsText, listText, nameOf, orNone, selectorText } from "./cells.ts";
import { ageDescription, nameDescription, type Printer } from "./columns.ts";

const hostsMax = 3;

export const serviceTable: Printer = {
  columns: {
    Name: nameDescription,
    Type: "Type of the Service.",
    "Cluster-IP": "Address inside the cluster.",
    "External-IP": "Addresses outside the cluster.",
    "Port(s)": "Ports, with node ports after a colon.",
    Age: ageDescription,
    Selector: "Label selector of the Service's pods.",
  },
  cells: (object, nowMs) => {
    const { spec } = typed<Service>(object);
    const ports = (spec?.ports ?? []).map(({ port, nodePort = 0, protocol = "TCP" }) =>
      nodePort > 0 ? `${port}:${nodePort}/${protocol}` : `${port}/${protocol}`,
    );
    return [
      nameOf(object),
      spec?.type ?? "",
      orNone(spec?.clusterIPs?.[0] ?? spec?.clusterIP),
      externalText(typed<Service>(object)),
      orNone(ports.join(",")),
      ageOf(object, nowMs),
      labelsText(spec?.selector),
    ];
  },
};

function externalText({ spec, status }: Service): string {
  const own = spec?.externalIPs ?? [];
  switch (spec?.type) {
    case "ExternalName":
      return spec.externalName ?? "";
    case "LoadBalancer": {
      const balancers = balancersText(status?.loadBalancer?.ingress);
      const all = balancers === "" ? own : [balancers, ...own];
      return all.length === 0 ? "<pending>" : all.join(",");
    }
    default:
      return orNone(own.join(","));
  }
}

/** Formats the distinct IPs and host names of load balancers. */
function balancersText(balancers: readonly { readonly ip?: string; readonly hostname?: string }[] = []): string {
  const addresses = balancers.map(({ ip = "", hostname = "" }) => (ip === "" ? hostname : ip));
  return [...new Set(addresses)]
    .filter((address) => address !== "")
    .sort()
    .join(",");
}

export const endpointsTable: Printer = {
  columns: { Name: nameDescription, Endpoints: "Addresses that are ready.", Age: ageDescription },
  cells: (object, nowMs) => {
    const addresses = (typed<Endpoints>(object).subsets ?? []).flatMap(({ addresses = [], ports = [] }) =>
      ports.length === 0
        ? addresses.map(({ ip }) => ip)
        : ports.flatMap(({ port }) => addresses.map(({ ip }) => hostPort(ip, port))),
    );
    const none = (typed<Endpoints>(object).subsets ?? []).length === 0 ? "<none>" : "";
    return [nameOf(object), listText(addresses, none), ageOf(object, nowMs)];
  },
};

function hostPort(ip: string, port: number): string {
  return ip.includes(":") ? `[${ip}]:${port}` : `${ip}:${port}`;
}

export const endpointSliceTable: Printer = {
  columns: {
    Name: nameDescription,
    AddressType: "Family of the addresses.",
    Ports: "Ports of every endpoint.",
    Endpoints: "Addresses of the endpoints.",
    Age: ageDescription,
  },
  cells: (object, nowMs) => {
    const { addressType, ports = [], endpoints = [] } = typed<EndpointSlice>(object);
    const numbers = ports.map(({ port, name }) => (port === undefined ? (name ?? "*") : String(port)));
    const addresses = endpoints.flatMap((endpoint) => endpoint.addresses ?? []);
    return [
      nameOf(object),
      addressType,
      listText(numbers, "") || "<unset>",
      listText(addresses, "<unset>"),
      ageOf(object, nowMs),
    ];
  },
};

export const ingressTable: Printer = {
  columns: {
    Name: nameDescription,
    Class: "Class of the controller that serves it.",
    Hosts: "Host names of the rules.",
    Address: "Addresses of the load balancer.",
    Ports: "Ports that are open.",
    Age: ageDescription,
  },
  cells: (object, nowMs) => {
    const { spec, status } = typed<Ingress>(object);
    return [
      nameOf(object),
      orNone(spec?.ingressClassName),
      hostsText(spec?.rules ?? []),
      balancersText(status?.loadBalancer?.ingress),
      (spec?.tls ?? []).length > 0 ? "80, 443" : "80",
      ageOf(object, nowMs),
    ];
  },
};

/** Shows at most three hosts. Rules without a host are not shown, but count toward "+ N more". */
function hostsText(rules: readonly IngressRule[]): string {
  const named = rules.filter(({ host = "" }) => host !== "").slice(0, hostsMax);
  if (named.length === 0) return "*";
  const hosts = named.map(({ host }) => host).join(",");
  const isCut = named.length === hostsMax && rules.at(-1) !== named.at(-1);
  return isCut ? `${hosts} + ${rules.length - hostsMax} more...` : hosts;
}

export const networkPolicyTable: Printer = {
  columns: {
    Name: nameDescription,
    "Pod-Selector": "Label selector of the pods that the policy applies to.",
    Age: ageDescription,
  },
  cells: (object, nowMs) => [
    nameOf(object),
    selectorText(typed<NetworkPolicy>(object).spec?.podSelector ?? {}),
    ageOf(object, nowMs),
  ],
};

export const serviceCidrTable: Printer = {
  columns: { Name: nameDescription, CIDRs: "Ranges of service addresses.", Age: ageDescription },
  cells: (object, nowMs) => [
    nameOf(object),
    (typed<ServiceCIDR>(object).spec?.cidrs ?? []).join(","),
    ageOf(object, nowMs),
  ],
};

/** Rows have an age cell without a matching column, as in the recorded Kubernetes response. */
export const ipAddressTable: Printer = {
  columns: { Name: nameDescription, ParentRef: "What the address is allocated to." },
  cells: (object, nowMs) => {
    const { group = "", resource = "", namespace = "", name = "" } = typed<IPAddress>(object).spec?.parentRef ?? {};
    const kind = (group === "" ? resource : `${resource}.${group}`).toLowerCase();
    const parts = namespace === "" ? [kind, name] : [kind, namespace, name];
    return [nameOf(object), parts.join("/"), ageOf(object, nowMs)];
  },
};
