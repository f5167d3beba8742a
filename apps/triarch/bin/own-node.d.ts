export function ownNode(): string;
