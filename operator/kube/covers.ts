/**
 * Whether one JSON value has everything that another one names, as the API server gives back an object that was applied:
 * with defaults, and with what others have written beside it. Lists are compared item by item.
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
