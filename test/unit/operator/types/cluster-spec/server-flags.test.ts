import { expect, test } from "vitest";
import { EXTRA_ARGS } from "#/operator/types/cluster-spec/server-flags.ts";
import { OPTION_GROUPS } from "#/server/process/config/flags/options.ts";

/** All server flags. `config-file` is listed separately because it is read before the other options. */
const SERVER_FLAGS = ["config-file", ...OPTION_GROUPS.flatMap(({ options }) => options.map(({ name }) => name))];

test("every flag in the validation rules is a server flag", () => {
  const rules = EXTRA_ARGS.items["x-kubernetes-validations"].map(({ rule }) => rule).join(" ");
  const flagsInRules = Array.from(rules.matchAll(/'([a-z0-9-]*[a-z0-9])'/g), ([, name = ""]) => name);
  expect(flagsInRules.length).toBeGreaterThan(20);
  expect(flagsInRules.filter((name) => !SERVER_FLAGS.some((flag) => flag.startsWith(name)))).toEqual([]);
});
