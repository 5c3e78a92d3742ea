/** A parsed value, or the reason why the text is invalid, in etcd's wording. */
export type Parsed<T> = { readonly ok: true; readonly value: T } | { readonly ok: false; readonly reason: string };

/** Returns a successful parse result. */
export function accepted<T>(value: T): Parsed<T> {
  return { ok: true, value };
}

/** Returns a failed parse result. */
export function rejected(reason: string): { readonly ok: false; readonly reason: string } {
  return { ok: false, reason };
}
