import { expect, test } from "vitest";
import { chooseHost, type HostChoiceInputs } from "#/tools/demo/choose-host.ts";

const ALL_AVAILABLE: HostChoiceInputs = {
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
])("with kind, root and a terminal available and the overrides %j, the choice is %s", (overrides, choice) => {
  expect(chooseHost({ ...ALL_AVAILABLE, ...overrides })).toBe(choice);
});

test.each([
  [{ kindUnavailableReason: "no kind", isRootOnLinux: false }, "Docker and kind (no kind), or Linux and root"],
  [{ requested: "machine", isRootOnLinux: false }, "needs Linux and root"],
  [{ requested: "cloud" }, "takes kind or machine"],
])("%j is refused", (overrides, message) => {
  expect(() => chooseHost({ ...ALL_AVAILABLE, ...overrides })).toThrow(message);
});
