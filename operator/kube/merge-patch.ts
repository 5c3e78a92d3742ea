/**
 * Computes the smallest merge patch (RFC 7386) that turns one JSON value into another. Returns undefined if they are
 * equal. Undefined fields count as missing, and lists are replaced as a whole.
 */
export function mergePatch(from: unknown, to: object): Readonly<Record<string, unknown>> | undefined {
  const before = isObject(from) ? from : {};
  const after = to as Readonly<Record<string, unknown>>;
  const patch: Record<string, unknown> = {};
  for (const [name, value] of Object.entries(after)) {
    const oldValue = before[name];
    if (value === undefined || isSame(oldValue, value)) continue;
    patch[name] = isObject(oldValue) && isObject(value) ? (mergePatch(oldValue, value) ?? {}) : value;
  }
  for (const name of Object.keys(before)) {
    // In a merge patch, null removes the key.
    if (before[name] !== undefined && after[name] === undefined) patch[name] = null;
  }
  return Object.keys(patch).length === 0 ? undefined : patch;
}

/** Checks whether two JSON values are deeply equal, ignoring the order of their fields. */
export function isSame(left: unknown, right: unknown): boolean {
  if (left === right) return true;
  if (Array.isArray(left) || Array.isArray(right)) {
    if (!Array.isArray(left) || !Array.isArray(right) || left.length !== right.length) return false;
    return left.every((item, index) => isSame(item, right[index]));
  }
  if (!isObject(left) || !isObject(right)) return false;
  const names = new Set([...Object.keys(left), ...Object.keys(right)]);
  return [...names].every((name) => isSame(left[name], right[name]));
}

function isObject(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}
