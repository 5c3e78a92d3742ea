import { expect, onTestFinished, test } from "vitest";
import { collectGarbage } from "#/test/support/harness/collect-garbage.ts";
import { etcdCluster, PLAIN } from "#/test/support/operator/operator-objects.ts";
import { OperatorHarness } from "./operator-harness.ts";

/** Longer than any of the operator's caches keeps an entry. */
const EXPIRY_MS = 660_000;

interface Table {
  readonly map: WeakRef<Map<unknown, unknown>>;
  /** The place in the operator's code that stores the entries. */
  readonly place: string;
}

/** Collects the maps in which the operator stores a key that names cluster x or contains a UID. */
function recordTables(): readonly Table[] {
  const tables: Table[] = [];
  const seen = new WeakSet<object>();
  const set = Reflect.get(Map.prototype, "set");
  const recordingSet = function (this: Map<unknown, unknown>, key: unknown, value: unknown): unknown {
    if (typeof key === "string" && !seen.has(this) && /ns\/x\b|\w{8}-\w{4}-\w{4}/.test(key)) {
      seen.add(this);
      const place = new Error("stack").stack?.split("\n")[2]?.trim() ?? "";
      if (!place.includes("/test/")) tables.push({ map: new WeakRef(this), place });
    }
    return set.call(this, key, value);
  };
  Reflect.set(Map.prototype, "set", recordingSet);
  onTestFinished(() => void Reflect.set(Map.prototype, "set", set));
  return tables;
}

test("no table of the operator keeps an entry for a deleted cluster", async () => {
  const operator = await OperatorHarness.start();
  onTestFinished(() => operator.stop());
  const { objects } = operator;
  const uids = new Set<string>();
  const stopRecording = operator.kube.store.onChange(({ object }) => uids.add(object.metadata.uid));
  const tables = recordTables();
  objects.create("clusters", etcdCluster({ replicas: 3, ...PLAIN }));
  await operator.runUntil("the cluster is bootstrapped", () => operator.isHealthy);
  objects.delete("clusters", "x");
  await operator.runUntil("the cluster is gone", () => objects.list("clusters").length === 0);
  for (const { metadata } of objects.list("claims")) objects.delete("claims", metadata.name);
  await operator.advance(EXPIRY_MS);
  stopRecording();
  // Entries that have expired are dropped when the next one is stored.
  objects.create("clusters", etcdCluster({ replicas: 1, ...PLAIN }, "y"));
  await operator.runUntil("the next cluster has events", () => objects.list("events").some(isAboutY));

  const isOfX = (key: unknown): boolean =>
    /ns\/x\b/.test(String(key)) || [...uids].some((uid) => String(key).includes(uid));
  await collectGarbage();
  const lasting = tables.filter(({ map }) => map.deref());
  expect(lasting.length).toBeGreaterThan(10);
  const places = lasting.filter(({ map }) => map.deref()?.keys().some(isOfX)).map(({ place }) => place);
  // Each informer remembers a fixed number of deletions.
  expect(places.filter((place) => !place.includes("ObjectCache.remove"))).toEqual([]);
});

function isAboutY({ metadata }: { readonly metadata: { readonly name: string } }): boolean {
  return metadata.name.startsWith("y.");
}
