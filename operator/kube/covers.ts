/**
 * Checks whether the live JSON value contains everything in the desired one. Extra fields are allowed, because the API
 * server returns an applied object with defaults and with the fields of other clients. Lists are compared item by item.
 */
export function covers(live: unknown, desired: unknown): boolean {
  if (live === desired || desired === undefined) return true;
  if (Array.isArray(desired)) {
    return (
      Array.isArray(live) && live.length >= desired.length && desired.every((item, index) => covers(live[index], item))
    );
  }
  if (!isObject(desired) || !isObject(live)) return false;
  return Object.entries(desired).every(([name, value]) => covers(live[name], value));
}

function isObject(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}
