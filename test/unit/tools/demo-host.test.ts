import { expect, test } from "vitest";
import { chooseHost, type HostChoiceInputs } from "../../../tools/demo/choose-host.ts";

const BOTH: HostChoiceInputs = {
  requested: undefined,
  kindUnavailableReason: undefined,
  isRootOnLinux: true,
  isTerminal: true,
};

test.each([
  [{}, "ask"],
  [{ isTerminal: false }, "kind"],
  [{ isRootOnLinux: false }, "kind"],
  [{ kindUnavailableReason: "no kind" }, "machine"],
  [{ requested: "kind" }, "kind"],
  [{ requested: "machine" }, "machine"],
])("with kind, root and a terminal, but for %j, the choice is %s", (others, choice) => {
  expect(chooseHost({ ...BOTH, ...others })).toBe(choice);
});

test.each([
  [{ kindUnavailableReason: "no kind", isRootOnLinux: false }, "Docker and kind (no kind), or Linux and root"],
  [{ requested: "machine", isRootOnLinux: false }, "needs Linux and root"],
  [{ requested: "cloud" }, "takes kind or machine"],
])("%j is refused", (others, words) => {
  expect(() => chooseHost({ ...BOTH, ...others })).toThrow(words);
});
