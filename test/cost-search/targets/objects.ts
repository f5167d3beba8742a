// Built-in objects whose lists are checked against themselves or each other. Each is created and then replaced.
import { post, put } from "../../hostile/work/requests.ts";
import { partSeparator, remove, type SearchTarget } from "../target.ts";

const inGroup = (group: string, plural: string): string => `/apis/${group}/v1/namespaces/default/${plural}`;
const inCore = (plural: string): string => `/api/v1/namespaces/default/${plural}`;
const object = (path: string, fields: string): string => `${path}⁂{"metadata":{"name":"NAME"},${fields}}`;
const template = '"template":{"metadata":{"labels":«labels»},"spec":{"restartPolicy":"RESTART",«pod»}}';
const job = `"spec":{«job»,${template.replace("RESTART", "Never")}}`;

export const objects: SearchTarget = {
  name: "objects",
  grammar: {
    input: [
      `${inCore("pods")}⁂{"metadata":{"name":"NAME","labels":«labels»},"spec":{«pod»}}`,
      `${inCore("pods")}⁂{"metadata":{"name":"NAME","labels":«labels»},"spec":{«pod»}}`,
      object(
        inGroup("apps", "statefulsets"),
        `"spec":{"selector":«selector»,${template.replace("RESTART", "Always")},"volumeClaimTemplates":[⟦{"metadata":{"name":"«name»"},"spec":{"accessModes":["ReadWriteOnce"],"resources":{"requests":{"storage":"1"}}}}¦,⟧]}`,
      ),
      object(inGroup("batch", "jobs"), job),
      object(inGroup("batch", "cronjobs"), `"spec":{"schedule":"⟦«cron»¦,⟧ * * * *","jobTemplate":{${job}}}`),
      object(
        inCore("services"),
        '"spec":{"clusterIP":"None","selector":«labels»,"ports":[⟦{"name":"«name»","port":1§}¦,⟧],"externalIPs":[⟦"2001:db8::§"¦,⟧]}',
      ),
      object(inCore("endpoints"), '"subsets":[⟦{"addresses":[«addresses»],"ports":[«ports»]}¦,⟧]'),
      object(inCore("resourcequotas"), '"spec":{"hard":«amounts»,"scopes":[⟦"NotTerminating"¦,⟧]}'),
      object(inCore("limitranges"), '"spec":{"limits":[⟦{"type":"a.b/«name»","max":«amounts»,"min":«amounts»}¦,⟧]}'),
      object(
        inGroup("networking.k8s.io", "networkpolicies"),
        '"spec":{"podSelector":«selector»,"ingress":[⟦{"from":[«peers»]}¦,⟧]}',
      ),
      object(
        inGroup("networking.k8s.io", "ingresses"),
        '"spec":{"tls":[{"hosts":[⟦"«name».b"¦,⟧]}],"rules":[⟦{"host":"«name».b"}¦,⟧]}',
      ),
    ],
    name: ["a§", "a§", "a§", "a0", "⟦a¦⟧§"],
    labels: ['{"a0":"v"}', '{⟦"«name»":"v"¦,⟧}'],
    amounts: ['{"cpu":"1"}', '{⟦"a.b/«name»":"«amount»"¦,⟧}', '{⟦"hugepages-1§Ki":"«amount»"¦,⟧}'],
    amount: ["1", "1e99", "⟦9¦⟧", "0.⟦1¦⟧Ei"],
    cron: ["*", "1-59/2"],
    addresses: ['⟦{"ip":"2001:db8::§"}¦,⟧'],
    ports: ['⟦{"name":"«name»","port":1§}¦,⟧'],
    peers: ['⟦{"podSelector":«selector»}¦,⟧', '{"ipBlock":{"cidr":"2001:db8::/32","except":[⟦"2001:db8::§/128"¦,⟧]}}'],
    selector: [
      '{"matchLabels":«labels»}',
      '{"matchExpressions":[⟦{"key":"«name»","operator":"NotIn","values":[«names»]}¦,⟧]}',
    ],
    names: ['⟦"«name»"¦,⟧'],
    job: [
      '"completionMode":"Indexed","completions":99999,"successPolicy":{"rules":[⟦{"succeededIndexes":"«indexes»"}¦,⟧]}',
      '"podFailurePolicy":{"rules":[⟦{"action":"Ignore","onExitCodes":{"containerName":"«name»","operator":"In","values":[1]}}¦,⟧]}',
    ],
    indexes: ["⟦§¦,⟧", "0-99998"],
    pod: ['"containers":[«containers»],«podField»,«podField»'],
    containers: ['{"name":"a0","image":"i",«field»,«field»}', '⟦{"name":"«name»","image":"i",«field»}¦,⟧'],
    field: [
      '"env":[⟦{"name":"«name»","value":"$(a0)$(a0)"}¦,⟧]',
      '"env":[⟦{"name":"«name»","valueFrom":{"fileKeyRef":{"volumeName":"«name»","path":"p","key":"k"}}}¦,⟧]',
      '"ports":[⟦{"containerPort":1§,"hostPort":1§}¦,⟧]',
      '"volumeMounts":[⟦{"name":"«name»","mountPath":"/«path»"}¦,⟧]',
      '"volumeDevices":[⟦{"name":"«name»","devicePath":"/«path»"}¦,⟧]',
      '"resources":{"limits":«amounts»,"requests":«amounts»}',
      '"resources":{"claims":[⟦{"name":"«name»"}¦,⟧]}',
      '"securityContext":{"capabilities":{"add":[«names»],"drop":[«names»]}}',
    ],
    path: ["«name»", "⟦a¦/⟧/§"],
    podField: [
      '"initContainers":[⟦{"name":"i«name»","image":"i","restartPolicy":"Always",«field»}¦,⟧]',
      '"volumes":[⟦{"name":"«name»",«source»}¦,⟧]',
      '"resourceClaims":[⟦{"name":"«name»","resourceClaimName":"c"}¦,⟧]',
      '"tolerations":[⟦{"key":"«name»","operator":"Exists"}¦,⟧]',
      '"schedulingGates":[⟦{"name":"«name»"}¦,⟧]',
      '"imagePullSecrets":[⟦{"name":"«name»"}¦,⟧]',
      '"nodeSelector":«labels»',
      '"resources":{"limits":«amounts»}',
      '"securityContext":{"sysctls":[⟦{"name":"«name»","value":"1"}¦,⟧]}',
      '"topologySpreadConstraints":[⟦{"maxSkew":1,"topologyKey":"«name»","whenUnsatisfiable":"DoNotSchedule",«term»}¦,⟧]',
      '"affinity":{"podAffinity":{"requiredDuringSchedulingIgnoredDuringExecution":[⟦{"topologyKey":"t",«term»}¦,⟧]}}',
    ],
    term: [
      '"labelSelector":«selector»',
      '"labelSelector":«selector»,"matchLabelKeys":[«names»]',
      '"labelSelector":{},"matchLabelKeys":[«names»],"mismatchLabelKeys":[«names»]',
    ],
    source: [
      '"emptyDir":{}',
      '"persistentVolumeClaim":{"claimName":"«name»"}',
      '"configMap":{"name":"c","items":[⟦{"key":"k","path":"«path»"}¦,⟧]}',
      '"projected":{"sources":[⟦{"secret":{"name":"s","items":[{"key":"k","path":"«path»"}]}}¦,⟧]}',
    ],
  },
  lengthMax: 200_000,
  requests: (text, id) => {
    const [path = "", body = ""] = text.replace("NAME", id).split(partSeparator);
    return [post(path, body), put(`${path}/${id}`, body)];
  },
  cleanUp: (id, text) => [
    remove(`${text.split(partSeparator)[0] ?? ""}/${id}?gracePeriodSeconds=0&propagationPolicy=Background`),
  ],
};
