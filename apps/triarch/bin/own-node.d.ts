export function ownNode(): string;
export function requireStartable(node: string): void;
