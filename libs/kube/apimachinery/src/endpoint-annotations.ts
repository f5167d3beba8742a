/** On an EndpointSlice: when the change happened that caused its last write. */
export const lastChangeTriggerTime = "endpoints.kubernetes.io/last-change-trigger-time";
