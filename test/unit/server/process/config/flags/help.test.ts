import { describe, expect, test } from "vitest";
import { FEATURE_GATES, STAGE_GATES } from "#/server/process/config/flags/feature-gates.ts";
import { helpText } from "#/server/process/config/flags/help.ts";
import { ALL_FLAGS, OPTION_GROUPS } from "#/server/process/config/flags/options.ts";

const listed = OPTION_GROUPS.flatMap(({ options }) => options);

describe("the --help output", () => {
  test("shows every flag with its default", () => {
    const text = helpText();
    for (const { name, default: defaultValue, defaultShown } of listed) {
      expect(text).toContain(`\n  --${name} '${defaultShown ?? defaultValue}'\n`);
    }
    expect(listed.length + 2, "the usage shows --config-file and --version").toBe(ALL_FLAGS.length);
  });

  test("shows every name that --feature-gates accepts", () => {
    const text = helpText();
    for (const [name, gate] of Object.entries(FEATURE_GATES))
      expect(text).toContain(`${name} (${gate.stage}, ${gate.default}): `);
    for (const name of Object.keys(STAGE_GATES)) expect(text).toContain(`${name}: `);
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
