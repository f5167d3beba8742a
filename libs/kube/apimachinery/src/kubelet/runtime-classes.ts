/** On a RuntimeClass that was created because a node reported its handler. No administrator has decided who may use it. */
export const discoveredClassLabel = "triarch.dev/discovered";
