// The device plugin API, v1beta1.
import { method } from "@triarch/grpc";
import { field, message, type Value } from "@triarch/protobuf";

const { boolean, integer, list, nested, string, stringMap, strings } = field;

export const pluginApiVersion = "v1beta1";
export const registrationSocket = "kubelet.sock";

const empty = message({});
const options = message({ preStartRequired: boolean(1), hasPreferredAllocation: boolean(2) });
const deviceIds = message({ ids: strings(1) });
const preference = message({ available: strings(1), mustInclude: strings(2), size: integer(3) });
const grant = message({
  env: stringMap(1),
  mounts: list(2, message({ containerPath: string(1), hostPath: string(2), readOnly: boolean(3) })),
  devices: list(3, message({ containerPath: string(1), hostPath: string(2), permissions: string(3) })),
  annotations: stringMap(4),
  cdiDevices: list(5, message({ name: string(1) })),
});

/** What a container needs in order to use its devices. */
export type DeviceGrant = Value<typeof grant>;

export const pluginApi = {
  register: method(
    "/v1beta1.Registration/Register",
    message({ version: string(1), endpoint: string(2), resourceName: string(3), options: nested(4, options) }),
    empty,
  ),
  options: method("/v1beta1.DevicePlugin/GetDevicePluginOptions", empty, options),
  listAndWatch: method(
    "/v1beta1.DevicePlugin/ListAndWatch",
    empty,
    message({ devices: list(1, message({ id: string(1), health: string(2) })) }),
  ),
  preferredAllocation: method(
    "/v1beta1.DevicePlugin/GetPreferredAllocation",
    message({ containers: list(1, preference) }),
    message({ containers: list(1, deviceIds) }),
  ),
  allocate: method(
    "/v1beta1.DevicePlugin/Allocate",
    message({ containers: list(1, deviceIds) }),
    message({ containers: list(1, grant) }),
  ),
  preStart: method("/v1beta1.DevicePlugin/PreStartContainer", deviceIds, empty),
};
