import { expect, test } from "vitest";
import { chooseHost, type Circumstances } from "../../../tools/demo/choose-host.ts";

const BOTH: Circumstances = { wanted: undefined, kindObstacle: undefined, isRootOnLinux: true, isTerminal: true };

test.each([
  [{}, "ask"],
  [{ isTerminal: false }, "kind"],
  [{ isRootOnLinux: false }, "kind"],
  [{ kindObstacle: "no kind" }, "machine"],
  [{ wanted: "kind" }, "kind"],
  [{ wanted: "machine" }, "machine"],
])("with kind, root and a terminal, but for %j, the choice is %s", (others, choice) => {
  expect(chooseHost({ ...BOTH, ...others })).toBe(choice);
});

test.each([
  [{ kindObstacle: "no kind", isRootOnLinux: false }, "Docker and kind (no kind), or Linux and root"],
  [{ wanted: "machine", isRootOnLinux: false }, "needs Linux and root"],
  [{ wanted: "cloud" }, "takes kind or machine"],
])("%j is refused", (others, words) => {
  expect(() => chooseHost({ ...BOTH, ...others })).toThrow(words);
});
