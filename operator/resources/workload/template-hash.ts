import { ANNOTATIONS } from "../../types/names.ts";

const FNV_PRIME = 0x01000193;

/**
 * Returns a short hash of a pod template's content. The hash is not cryptographic, and guarantees only that equal
 * content has an equal hash.
 */
export function templateHash(content: unknown): string {
  const text = JSON.stringify(content);
  return [0x811c9dc5, 0x050c5d1f].map((seed) => fnv1a(text, seed)).join("");
}

/**
 * Checks whether a pod matches the template in everything that a restart would change. Compares the operator's own hash
 * annotation and not the StatefulSet's revision, because the revision can change without a need to restart.
 */
export function isFromTemplate(
  pod: Annotated | undefined,
  template: { readonly metadata?: Annotated } | undefined,
): boolean {
  const expectedHash = template?.metadata?.annotations?.[ANNOTATIONS.templateHash];
  return expectedHash !== undefined && pod?.annotations?.[ANNOTATIONS.templateHash] === expectedHash;
}

interface Annotated {
  readonly annotations?: Readonly<Record<string, string>>;
}

function fnv1a(text: string, seed: number): string {
  let hash = seed;
  for (let index = 0; index < text.length; index++) hash = Math.imul(hash ^ text.charCodeAt(index), FNV_PRIME);
  return (hash >>> 0).toString(16).padStart(8, "0");
}
