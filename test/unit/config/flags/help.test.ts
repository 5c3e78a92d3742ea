import { readFileSync } from "node:fs";
import { describe, expect, test } from "vitest";
import { flagsReference } from "../../../../server/config/flags/flags-reference.ts";
import { helpText } from "../../../../server/config/flags/help.ts";
import { ALL_FLAGS, OPTION_GROUPS } from "../../../../server/config/flags/options.ts";

const listed = OPTION_GROUPS.flatMap(({ options }) => options);

describe("the --help output", () => {
  test("shows every flag with its default", () => {
    const text = helpText();
    for (const { name, default: defaultValue, defaultShown } of listed) {
      expect(text).toContain(`\n  --${name} '${defaultShown ?? defaultValue}'\n`);
    }
  });

  test("keeps the headings in order", () => {
    const text = helpText();
    const positions = OPTION_GROUPS.map(({ title }) => text.indexOf(`\n${title}:\n`));
    expect(positions).not.toContain(-1);
    expect(positions).toEqual(positions.toSorted((a, b) => a - b));
  });

  test("marks a flag that has no effect", () => {
    expect(helpText()).toMatch(/--max-wals '5'\n.*Accepted, but has no effect/);
  });
});

describe("the flag reference", () => {
  test("has a row for every flag, and names environment variables", () => {
    const text = flagsReference();
    for (const { name } of listed) expect(text).toContain(`| \`--${name}\``);
    expect(text).toContain("`ETCD_INITIAL_ADVERTISE_PEER_URLS`");
    expect(listed.length + 2).toBe(ALL_FLAGS.length);
  });

  test("matches the page in the documentation", () => {
    const page = new URL("../../../../docs/server/flags.md", import.meta.url);
    expect(readFileSync(page, "utf8")).toBe(flagsReference());
  });

  test("has aligned tables in which every row has as many cells as the header", () => {
    for (const block of flagsReference()
      .split("\n\n")
      .filter((part) => part.startsWith("|"))) {
      const lines = block.trimEnd().split("\n");
      expect(new Set(lines.map((line) => line.replaceAll("\\|", "").split("|").length)).size).toBe(1);
      expect(new Set(lines.map((line) => line.length)).size).toBe(1);
    }
  });
});
