import { readFileSync } from "node:fs";
import { join } from "node:path";
import { RELEASES } from "./releases.ts";

/**
 * The list of every interface that a release has had. Each line begins with its history, in which `+NAME` is a release
 * that added the interface, and `-NAME` one that removed it.
 */
export const PROMISED_INTERFACES_PATH = join(import.meta.dirname, "interfaces.txt");

/** The sorted interfaces of each release, by its name, oldest release first. */
export type InterfacesByRelease = ReadonlyMap<string, readonly string[]>;

/** Reads the committed list. */
export function promisedInterfaces(): InterfacesByRelease {
  const releases = RELEASES.map(({ name }) => name);
  return parseInterfaces(readFileSync(PROMISED_INTERFACES_PATH, "utf8"), releases);
}

/** Parses a list. A release that no line names has the interfaces of the release before it. */
export function parseInterfaces(text: string, releases: readonly string[]): InterfacesByRelease {
  const interfaces = new Map(releases.map((name) => [name, [] as string[]]));
  for (const row of text.trimEnd().split("\n")) {
    const [, history = "", line = ""] = /^((?:[+-]\w+)+) (.+)$/.exec(row) ?? [];
    const changes = new Map(history.split(/(?=[+-])/).map((change) => [change.slice(1), change.startsWith("+")]));
    if ([...changes.keys()].some((name) => !interfaces.has(name)))
      throw new Error(`this line does not begin with releases from releases.ts: ${row}`);
    let isPresent = false;
    for (const [name, lines] of interfaces) {
      isPresent = changes.get(name) ?? isPresent;
      if (isPresent) lines.push(line);
    }
  }
  return interfaces;
}

/** Returns the text of a list. */
export function formatInterfaces(interfaces: InterfacesByRelease): string {
  const histories = new Map<string, string>();
  let before = new Set<string>();
  for (const [name, lines] of interfaces) {
    const now = new Set(lines);
    for (const line of now.symmetricDifference(before))
      histories.set(line, `${histories.get(line) ?? ""}${now.has(line) ? "+" : "-"}${name}`);
    before = now;
  }
  return [...histories.keys()]
    .toSorted()
    .map((line) => `${String(histories.get(line))} ${line}\n`)
    .join("");
}
