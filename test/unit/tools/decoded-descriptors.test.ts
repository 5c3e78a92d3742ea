import { readdirSync } from "node:fs";
import { join } from "node:path";
import { compileFunction } from "node:vm";
import { rolldown } from "rolldown";
import { expect, test } from "vitest";
import { DECODED_DESCRIPTORS } from "#/tools/build/decoded-descriptors.ts";
import { repositoryRoot } from "#/tools/repository-root.ts";

const FOLDER = join(repositoryRoot, "server/lib/proto/gen");

/**
 * Returns a comparable copy of the descriptors, without the protos that they are built from. An object that was already
 * visited is replaced by its position in the visit order.
 */
function comparableCopy(value: unknown, visited = new Map<unknown, number>()): unknown {
  if (typeof value === "function")
    return value.length === 0 ? comparableCopy(Reflect.apply(value, {}, []), visited) : "function";
  if (typeof value !== "object" || value === null) return value;
  if (visited.has(value)) return visited.get(value);
  visited.set(value, visited.size);
  const entries = Object.entries(value).filter(([key]) => key !== "proto" && key !== "toString");
  return Object.fromEntries(
    entries.toSorted(([a], [b]) => a.localeCompare(b)).map(([key, inner]) => [key, comparableCopy(inner, visited)]),
  );
}

test.each(readdirSync(FOLDER).filter((name) => name.endsWith(".js")))(
  "%s describes the same messages when it is bundled, without decoding anything",
  async (name) => {
    const input = join(FOLDER, name);
    await using built = await rolldown({ input, plugins: [DECODED_DESCRIPTORS] });
    const [{ code }] = (await built.generate({ format: "cjs" })).output;
    const bundled = {};
    (compileFunction(code, ["exports"]) as (exports: object) => void)(bundled);

    expect(code).not.toContain("function fromBinary");
    expect(comparableCopy(bundled)).toEqual(comparableCopy(await import(input)));
  },
);
